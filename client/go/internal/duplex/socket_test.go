package duplex

import (
	"bytes"
	"crypto/rand"
	"errors"
	"io"
	"net"
	"os"
	"testing"
	"time"
)

func TestSocketHandlesDeadlinesPartialWritesAndTheEnd(t *testing.T) {
	listener, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	defer listener.Close()
	writer, err := Target{Address: listener.Addr().String()}.dial(t.Context())
	if err != nil {
		t.Fatal(err)
	}
	accepted, err := listener.Accept()
	if err != nil {
		t.Fatal(err)
	}
	reader := newSocket(accepted.(*net.TCPConn))
	defer reader.Close()

	reader.SetDeadline(time.Now().Add(10 * time.Millisecond))
	if _, err := reader.Read(make([]byte, 1)); !errors.Is(err, os.ErrDeadlineExceeded) {
		t.Errorf("a silent socket gave %v", err)
	}
	reader.SetDeadline(time.Now().Add(time.Minute))
	sent := make([]byte, 8<<20) // More than the kernel buffers.
	rand.Read(sent)
	go func() {
		writer.Write(sent)
		writer.Close()
	}()
	if got, err := io.ReadAll(reader); err != nil || !bytes.Equal(got, sent) {
		t.Errorf("got %d bytes, %v", len(got), err)
	}
}
