package holdfast_test

import (
	"context"
	"crypto/ed25519"
	"crypto/rand"
	"crypto/tls"
	"crypto/x509"
	"encoding/pem"
	"fmt"
	"net"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"google.golang.org/grpc"
	"google.golang.org/grpc/credentials"
	"google.golang.org/grpc/metadata"

	"holdfast.example/holdfast"
	pb "holdfast.example/holdfast/api/holdfastv1"
)

type variables = map[string]string

// setVariables takes names without HOLDFAST_, and empties the others.
func setVariables(t *testing.T, values variables) {
	for name := range strings.FieldsSeq("ENDPOINT USE_TLS CA CERT KEY SERVER_NAME TOKEN TOKEN_FILE") {
		t.Setenv("HOLDFAST_"+name, values[name])
	}
}

func fileWith(t *testing.T, text string) string {
	path := filepath.Join(t.TempDir(), "file")
	is(t, os.WriteFile(path, []byte(text), 0o600), nil)
	return path
}

// tokenMirror returns the caller's token as the name of a queue.
type tokenMirror struct{ pb.UnimplementedHoldfastServer }

func (tokenMirror) GetQueue(ctx context.Context, _ *pb.GetQueueRequest) (*pb.Queue, error) {
	header := strings.Join(metadata.ValueFromIncomingContext(ctx, "authorization"), ",")
	return &pb.Queue{Name: strings.TrimPrefix(header, "Bearer ")}, nil
}

func serveLocally(t testing.TB, server *grpc.Server) (endpoint string) {
	listener := must(net.Listen("tcp", "127.0.0.1:0"))
	go server.Serve(listener)
	t.Cleanup(server.Stop)
	return listener.Addr().String()
}

func startMirror(t *testing.T, options ...grpc.ServerOption) (endpoint string) {
	return serveAsNode(t, tokenMirror{}, options...)
}

// tokenOf returns a function that reports which token the client sends.
func tokenOf(t *testing.T, values variables, options ...holdfast.ClientOption) func() string {
	setVariables(t, values)
	hf := must(holdfast.FromEnvironment(options...))
	t.Cleanup(func() { hf.Close() })
	return func() string { return must(hf.GetQueue(t.Context(), "q")).Name }
}

func TestOptionWinsOverTokenFileAndThatOverToken(t *testing.T) {
	values := variables{"ENDPOINT": " " + startMirror(t) + "\n", "USE_TLS": " Off", "TOKEN_FILE": " "}
	equal(t, tokenOf(t, values)(), "")
	values["TOKEN"] = " variable\r\n"
	equal(t, tokenOf(t, values)(), "variable")
	values["TOKEN_FILE"] = fileWith(t, "\ufefffile\r\n")
	equal(t, tokenOf(t, values)(), "file")
	equal(t, tokenOf(t, values, holdfast.WithToken("option"))(), "option")

	plain := holdfast.MustConnect(values["ENDPOINT"])
	defer plain.Close()
	equal(t, must(plain.GetQueue(t.Context(), "q")).Name, "")
}

func TestReplacedJWTIsSentAndAMissingOneStays(t *testing.T) {
	path := fileWith(t, "eyJ1")
	token := tokenOf(t, variables{"ENDPOINT": startMirror(t), "TOKEN_FILE": path})
	equal(t, token(), "eyJ1")
	for _, text := range []string{"eyJ2\n", ""} {
		is(t, os.WriteFile(path, []byte(text), 0o600), nil)
		equal(t, token(), "eyJ2")
	}
	is(t, os.Remove(path), nil)
	equal(t, token(), "eyJ2")
}

func TestVariablesSetUpMutualTLS(t *testing.T) {
	key := ed25519.NewKeyFromSeed([]byte(rand.Text() + rand.Text())[:ed25519.SeedSize])
	template := &x509.Certificate{
		DNSNames: []string{"node.test"}, NotAfter: time.Now().Add(time.Hour),
	}
	der := must(x509.CreateCertificate(rand.Reader, template, template, key.Public(), key))
	pemFile := func(kind string, der []byte) string {
		return fileWith(t, "\ufeff"+string(pem.EncodeToMemory(&pem.Block{Type: kind, Bytes: der})))
	}
	endpoint := startMirror(t, grpc.Creds(credentials.NewTLS(&tls.Config{
		Certificates: []tls.Certificate{{Certificate: [][]byte{der}, PrivateKey: key}},
		ClientAuth:   tls.RequireAnyClientCert,
	})))
	certificate := pemFile("CERTIFICATE", der)
	equal(t, tokenOf(t, variables{
		"ENDPOINT": endpoint, "CA": certificate, "SERVER_NAME": "node.test", "TOKEN": "t",
		"CERT": certificate, "KEY": pemFile("PRIVATE KEY", must(x509.MarshalPKCS8PrivateKey(key))),
	})(), "t")
}

func TestInvalidVariableIsNamedWithoutItsSecret(t *testing.T) {
	text := fileWith(t, "hf_secret and more")
	for _, c := range []struct {
		problem string
		values  variables
	}{
		{"HOLDFAST_ENDPOINT is invalid", variables{"ENDPOINT": "http://127.0.0.1"}},
		{"HOLDFAST_USE_TLS is", variables{"USE_TLS": "maybe"}},
		{"HOLDFAST_SERVER_NAME is", variables{"SERVER_NAME": "a/b"}},
		{"has no PEM certificate", variables{"CA": text}},
		{"HOLDFAST_CA cannot be read", variables{"CA": t.TempDir()}},
		{"work only together", variables{"KEY": text}},
		{"not a certificate and its key", variables{"CERT": text, "KEY": text}},
		{"HOLDFAST_KEY takes the name", variables{"CERT": text, "KEY": "-----BEGIN\nsecret"}},
		{"HOLDFAST_TOKEN must be", variables{"TOKEN": "hf_secret more"}},
		{"HOLDFAST_TOKEN_FILE takes the name", variables{"TOKEN_FILE": "hf_secret"}},
		{"must hold one token", variables{"TOKEN_FILE": text}},
		{"must hold one token", variables{"TOKEN_FILE": fileWith(t, "\n")}},
		{"larger than 4 MiB", variables{"TOKEN_FILE": fileWith(t, strings.Repeat("x", 4<<20+1))}},
	} {
		setVariables(t, c.values)
		_, err := holdfast.FromEnvironment()
		is(t, err, holdfast.ErrInvalid, c.problem)
		equal(t, strings.Contains(fmt.Sprint(err), "secret"), false)
	}
}
