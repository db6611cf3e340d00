package holdfast

import (
	"cmp"
	"context"
	"crypto/tls"
	"crypto/x509"
	"io"
	"net"
	"os"
	"regexp"
	"strings"
	"sync/atomic"

	"holdfast.example/holdfast/internal/endpoint"
)

const (
	defaultEndpoint    = "127.0.0.1:7400"
	credentialBytesMax = 4 << 20
	jwtPrefix          = "eyJ"
)

// looksSecret matches a token or a PEM text, also in base64.
var looksSecret = regexp.MustCompile(`^["']?(Bearer |hf_|eyJ|---|LS0t)|\n`)

// FromEnvironment is like [Connect], with the variables that the holdfast command reads:
//
//   - HOLDFAST_ENDPOINT lists the nodes. Default: 127.0.0.1:7400.
//   - HOLDFAST_USE_TLS turns TLS on. So do HOLDFAST_CA, HOLDFAST_SERVER_NAME, and HOLDFAST_CERT
//     with HOLDFAST_KEY.
//   - HOLDFAST_TOKEN_FILE or else HOLDFAST_TOKEN gives the token. A file with a JWT is read again
//     for each call, so you can replace it before it expires.
//
// An empty variable counts as unset, and an invalid one gives [ErrInvalid]. The options override
// the variables. [WithTLS] replaces all TLS settings, and [WithCAFile] only the authorities.
func FromEnvironment(options ...ClientOption) (*Client, error) {
	endpoints := cmp.Or(variable("HOLDFAST_ENDPOINT"), defaultEndpoint)
	if _, err := endpoint.ParseList(endpoints); err != nil {
		return nil, invalid("HOLDFAST_ENDPOINT", "is invalid: %w", err)
	}
	variables := []ClientOption{tlsFromEnvironment, tokenFromEnvironment}
	return Connect(endpoints, append(variables, options...)...)
}

func variable(name string) string { return strings.TrimSpace(os.Getenv(name)) }

func tlsFromEnvironment(s *settings) error {
	switch value := variable("HOLDFAST_USE_TLS"); strings.ToLower(value) {
	case "true", "1", "yes", "on":
	case "false", "0", "no", "off", "":
		if cmp.Or(variable("HOLDFAST_CA"), variable("HOLDFAST_CERT"), variable("HOLDFAST_KEY"),
			variable("HOLDFAST_SERVER_NAME")) == "" {
			return nil
		}
	default:
		return invalid("HOLDFAST_USE_TLS", "is %.20q, but must be true or false", value)
	}
	s.tls = &tls.Config{}
	return cmp.Or(loadAuthorities(s.tls), loadCertificate(s.tls), loadServerName(s.tls))
}

func loadAuthorities(config *tls.Config) error {
	path := variable("HOLDFAST_CA")
	if path == "" {
		return nil
	}
	pem, err := readCredential("HOLDFAST_CA", path)
	if err != nil {
		return err
	}
	if config.RootCAs = x509.NewCertPool(); !config.RootCAs.AppendCertsFromPEM([]byte(pem)) {
		return invalid("HOLDFAST_CA", "%s has no PEM certificate", path)
	}
	return nil
}

func loadCertificate(config *tls.Config) error {
	certificatePath, keyPath := variable("HOLDFAST_CERT"), variable("HOLDFAST_KEY")
	if certificatePath == "" && keyPath == "" {
		return nil
	}
	if certificatePath == "" || keyPath == "" {
		return invalid("HOLDFAST_CERT", "and HOLDFAST_KEY work only together")
	}
	certificate, certificateErr := readCredential("HOLDFAST_CERT", certificatePath)
	key, keyErr := readCredential("HOLDFAST_KEY", keyPath)
	if err := cmp.Or(certificateErr, keyErr); err != nil {
		return err
	}
	pair, err := tls.X509KeyPair([]byte(certificate), []byte(key))
	if err != nil {
		return invalid("HOLDFAST_CERT", "and HOLDFAST_KEY are not a certificate and its key: %w", err)
	}
	config.Certificates = []tls.Certificate{pair}
	return nil
}

func loadServerName(config *tls.Config) error {
	name := variable("HOLDFAST_SERVER_NAME")
	if name == "" {
		return nil
	}
	address, err := endpoint.Parse(name)
	if err != nil {
		return invalid("HOLDFAST_SERVER_NAME", "is %.80q, but must be a host's name", name)
	}
	config.ServerName, _, err = net.SplitHostPort(address)
	return err
}

func tokenFromEnvironment(s *settings) error {
	path := variable("HOLDFAST_TOKEN_FILE")
	if path == "" {
		if err := WithToken(variable("HOLDFAST_TOKEN"))(s); err != nil {
			return invalid("HOLDFAST_TOKEN", "must be printable ASCII without spaces")
		}
		return nil
	}
	token, err := readToken(path)
	if err != nil {
		return err
	}
	file, err := os.Stat(path) // A pipe can be read only once.
	if err != nil || !file.Mode().IsRegular() || !strings.HasPrefix(token, jwtPrefix) {
		return WithToken(token)(s)
	}
	var current atomic.Pointer[string]
	current.Store(&token)
	s.token = func(context.Context) (string, error) {
		// While its file is being replaced, the previous token stays.
		if renewed, err := readToken(path); err == nil {
			current.Store(&renewed)
		}
		return *current.Load(), nil
	}
	return nil
}

func readToken(path string) (string, error) {
	text, err := readCredential("HOLDFAST_TOKEN_FILE", path)
	if err != nil {
		return "", err
	}
	token, err := cleanToken(text)
	if err != nil || token == "" {
		return "", invalid("HOLDFAST_TOKEN_FILE",
			"%s must hold one token, in printable ASCII without spaces", path)
	}
	return token, nil
}

// readCredential returns a file's text without a byte order mark. Its error shows no secret that
// was given in place of the path.
func readCredential(name, path string) (string, error) {
	file, err := os.Open(path)
	if err != nil && looksSecret.MatchString(path) {
		return "", invalid(name, "takes the name of a readable file, not its contents")
	} else if err != nil {
		return "", invalid(name, "cannot be read: %w", err)
	}
	defer file.Close()
	text, err := io.ReadAll(io.LimitReader(file, credentialBytesMax+1))
	if err != nil {
		return "", invalid(name, "cannot be read: %w", err)
	}
	if len(text) > credentialBytesMax {
		return "", invalid(name, "%s is larger than 4 MiB", path)
	}
	return strings.TrimPrefix(string(text), "\ufeff"), nil
}
