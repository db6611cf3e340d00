package duplex_test

import (
	"bytes"
	"crypto/tls"
	"errors"
	"io"
	mathrand "math/rand/v2"
	"net/http"
	"net/http/httptest"
	"runtime"
	"testing"
	"time"

	"google.golang.org/protobuf/proto"

	pb "holdfast.example/holdfast/api/holdfastv1"
	"holdfast.example/holdfast/holdfasttest"
	"holdfast.example/holdfast/internal/duplex"
)

func open(t *testing.T, target duplex.Target) *duplex.Stream {
	target.Method, target.Lifetime = pb.Holdfast_EnqueueStream_FullMethodName, time.Minute
	stream, err := duplex.Open(t.Context(), target)
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(stream.Abort)
	stream.SetTimeout(time.Minute)
	return stream
}

func TestNodeAcknowledgesEachMessage(t *testing.T) {
	stream := open(t, duplex.Target{Address: holdfasttest.Start(t, "--shards", "1").Endpoint})
	response := &pb.EnqueueStreamResponse{}
	if err := stream.Receive(response); err != nil || response.Window == nil {
		t.Fatalf("got %v, %v", response, err)
	}
	for n := range uint64(20) {
		jobs := []*pb.JobSpec{{Body: make([]byte, 1<<n)}}
		request := &pb.EnqueueStreamRequest{Sequence: n, Queue: "q", Jobs: jobs}
		err := errors.Join(stream.Send(request), stream.Receive(response))
		if acks := response.Acknowledgements; err != nil || len(acks) != 1 || acks[0].Sequence != n {
			t.Fatalf("got %v, %v", response, err)
		}
	}
}

func TestIdleStreamNoticesItsEnd(t *testing.T) {
	if runtime.GOOS != "linux" {
		t.Skip("only Linux looks at an idle socket")
	}
	server := httptest.NewUnstartedServer(http.HandlerFunc(echo))
	server.EnableHTTP2 = true
	server.StartTLS()
	t.Cleanup(server.Close)
	stream := open(t, duplex.Target{
		Address:  server.Listener.Addr().String(),
		TLS:      server.Client().Transport.(*http.Transport).TLSClientConfig,
		Metadata: map[string]string{"authorization": "Bearer secret"},
	})
	for range 3 {
		stream.SetTimeout(time.Minute)
		err := errors.Join(stream.Send(&pb.JobSpec{}), stream.Receive(&pb.JobSpec{}))
		if err != nil || !stream.Alive() {
			t.Fatalf("the stream has ended early: %v", err)
		}
	}
	server.CloseClientConnections()
	for end := time.Now().Add(time.Minute); stream.Alive(); runtime.Gosched() {
		if time.Now().After(end) {
			t.Fatal("the stream is alive without its connection")
		}
	}
}

// echo returns the request in pieces of random size.
func echo(w http.ResponseWriter, r *http.Request) {
	random, buffer := mathrand.New(mathrand.NewPCG(1, 2)), make([]byte, 1<<15)
	for r.Header.Get("authorization") == "Bearer secret" {
		n, err := r.Body.Read(buffer[:1<<random.IntN(16)])
		if err != nil {
			return
		}
		w.Write(buffer[:n])
		w.(http.Flusher).Flush()
	}
}

func TestMessagesSurviveTLSAndSmallWindows(t *testing.T) {
	server := httptest.NewUnstartedServer(http.HandlerFunc(echo))
	server.EnableHTTP2 = true
	server.Config.HTTP2 = &http.HTTP2Config{MaxReceiveBufferPerStream: 20_000}
	server.StartTLS()
	t.Cleanup(server.Close)
	target := duplex.Target{Address: server.Listener.Addr().String(), TLS: &tls.Config{}}
	if _, err := duplex.Open(t.Context(), target); err == nil {
		t.Error("accepted an unknown certificate")
	}
	target.TLS = server.Client().Transport.(*http.Transport).TLSClientConfig
	if err := open(t, target).Receive(&pb.JobSpec{}); err != io.EOF {
		t.Errorf("a refused stream ended with %v", err)
	}
	target.Metadata = map[string]string{"authorization": "Bearer secret"}
	stream := open(t, target)
	for n := range 100 {
		sent, got := &pb.JobSpec{Body: bytes.Repeat([]byte{byte(n)}, 9*n*n)}, &pb.JobSpec{}
		err := errors.Join(stream.Send(sent), stream.Receive(got))
		if err != nil || !proto.Equal(sent, got) {
			t.Fatalf("message %d came back with %d bytes, %v", n, len(got.Body), err)
		}
	}
}
