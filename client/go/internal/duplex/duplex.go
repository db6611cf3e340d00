// Package duplex runs one gRPC stream on its own connection, without goroutines.
//
// grpc-go passes each message through a writer goroutine and a reader goroutine. For a caller that
// waits for each answer, those two wake-ups are a large part of the client's time. This package
// does not decode a stream's status, so its user must get the details of an error elsewhere.
package duplex

import (
	"bufio"
	"bytes"
	"cmp"
	"context"
	"crypto/tls"
	"encoding/binary"
	"errors"
	"fmt"
	"io"
	"net"
	"time"

	"golang.org/x/net/http2"
	"golang.org/x/net/http2/hpack"
	"google.golang.org/protobuf/proto"
)

const (
	streamID        = 1
	prefixBytes     = 5 // A flag for compression, and the length of the message.
	frameBytesMax   = 16 << 10
	defaultWindow   = 65535
	receiveWindow   = 1 << 30 // For the whole life of the stream.
	pendingBytesMax = 4 << 20
	unreadFramesMax = 16
	unreadTimeout   = 10 * time.Millisecond // For the rest of a frame that has begun to arrive.
)

// Target describes the stream to open.
type Target struct {
	Address  string
	TLS      *tls.Config // Nil: plain text.
	Method   string
	Metadata map[string]string
	Lifetime time.Duration // The stream's deadline at the server.

	// Dial must return a *net.TCPConn. Nil: the default dialer.
	Dial func(ctx context.Context, address string) (net.Conn, error)
}

// Stream is for one goroutine at a time, except for Abort. After an error, only Abort is valid.
type Stream struct {
	conn    net.Conn
	in      *bufio.Reader
	out     *bufio.Writer
	framer  *http2.Framer
	pending bytes.Buffer // Received data that is not yet decoded.
	scratch []byte

	// The stream may send min(connectionWindow, initialWindow+streamCredit) bytes.
	connectionWindow, initialWindow, streamCredit int64
}

// Open connects and starts the stream. ctx limits only the dial and the TLS handshake.
func Open(ctx context.Context, target Target) (*Stream, error) {
	conn, err := target.dial(ctx)
	if err != nil {
		return nil, err
	}
	s := &Stream{
		conn: conn, in: bufio.NewReader(conn), out: bufio.NewWriterSize(conn, 2*frameBytesMax),
		connectionWindow: defaultWindow, initialWindow: defaultWindow,
	}
	s.framer = http2.NewFramer(s.out, s.in)
	s.framer.SetMaxReadFrameSize(frameBytesMax)
	s.framer.SetReuseFrames()
	_, err = s.out.WriteString(http2.ClientPreface)
	err = errors.Join(err,
		s.framer.WriteSettings(http2.Setting{ID: http2.SettingInitialWindowSize, Val: receiveWindow}),
		s.framer.WriteWindowUpdate(0, receiveWindow),
		s.framer.WriteHeaders(http2.HeadersFrameParam{
			StreamID: streamID, BlockFragment: target.headers(), EndHeaders: true,
		}))
	if err != nil {
		s.Abort()
		return nil, err
	}
	return s, nil
}

func (t Target) dial(ctx context.Context) (conn net.Conn, err error) {
	if t.Dial != nil {
		conn, err = t.Dial(ctx, t.Address)
	} else {
		conn, err = (&net.Dialer{}).DialContext(ctx, "tcp", t.Address)
	}
	if err != nil {
		return nil, err
	}
	if conn = newSocket(conn.(*net.TCPConn)); t.TLS == nil {
		return conn, nil
	}
	host, _, _ := net.SplitHostPort(t.Address)
	config := t.TLS.Clone()
	config.ServerName, config.NextProtos = cmp.Or(config.ServerName, host), []string{"h2"}
	secure := tls.Client(conn, config)
	if err := secure.HandshakeContext(ctx); err != nil {
		conn.Close()
		return nil, err
	}
	return secure, nil
}

func (t Target) headers() []byte {
	scheme, authority := "http", t.Address
	if t.TLS != nil {
		scheme, authority = "https", cmp.Or(t.TLS.ServerName, t.Address)
	}
	fields := [][2]string{
		{":method", "POST"}, {":scheme", scheme}, {":path", t.Method}, {":authority", authority},
		{"content-type", "application/grpc"}, {"te", "trailers"},
		{"grpc-timeout", fmt.Sprintf("%dm", t.Lifetime.Milliseconds())},
	}
	for name, value := range t.Metadata {
		fields = append(fields, [2]string{name, value})
	}
	var block bytes.Buffer
	encoder := hpack.NewEncoder(&block)
	for _, field := range fields {
		_ = encoder.WriteField(hpack.HeaderField{Name: field[0], Value: field[1]}) // Only to memory.
	}
	return block.Bytes()
}

// SetTimeout limits all following calls together.
func (s *Stream) SetTimeout(d time.Duration) { _ = s.conn.SetDeadline(time.Now().Add(d)) }

// Send buffers a message. The next Receive writes it out.
func (s *Stream) Send(message proto.Message) (err error) {
	prefix := append(s.scratch[:0], make([]byte, prefixBytes)...)
	s.scratch, err = proto.MarshalOptions{}.MarshalAppend(prefix, message)
	if err != nil {
		return err
	}
	binary.BigEndian.PutUint32(s.scratch[1:], uint32(len(s.scratch)-prefixBytes))
	for rest := s.scratch; len(rest) > 0 && err == nil; {
		size := min(int64(len(rest)), frameBytesMax, s.connectionWindow, s.initialWindow+s.streamCredit)
		if size <= 0 {
			err = s.readFrame()
			continue
		}
		err, rest = s.framer.WriteData(streamID, false, rest[:size]), rest[size:]
		s.connectionWindow -= size
		s.streamCredit -= size
	}
	return err
}

// Receive waits for the next message. It returns io.EOF if the stream has ended, with any status.
func (s *Stream) Receive(message proto.Message) error {
	for {
		if data := s.pending.Bytes(); len(data) >= prefixBytes {
			size := binary.BigEndian.Uint32(data[1:])
			if data[0] != 0 || size > pendingBytesMax {
				return errors.New("the message is compressed, too large or not gRPC")
			}
			if end := prefixBytes + int(size); len(data) >= end {
				return proto.Unmarshal(s.pending.Next(end)[prefixBytes:], message)
			}
		}
		if err := s.readFrame(); err != nil {
			return err
		}
	}
}

// Alive handles the frames that have arrived, and reports whether the stream goes on. It replaces
// the timeout. After false, only Abort is valid.
func (s *Stream) Alive() bool {
	for range unreadFramesMax {
		if s.in.Buffered() == 0 && !readable(s.socket()) {
			return true
		}
		if s.SetTimeout(unreadTimeout); s.readFrame() != nil {
			return false
		}
	}
	return false
}

func (s *Stream) readFrame() error {
	if err := s.out.Flush(); err != nil {
		return err
	}
	frame, err := s.framer.ReadFrame()
	if err != nil {
		return err
	}
	switch frame := frame.(type) {
	case *http2.DataFrame:
		if s.pending.Write(frame.Data()); frame.StreamEnded() || s.pending.Len() > pendingBytesMax {
			return io.ErrUnexpectedEOF
		}
	case *http2.HeadersFrame:
		if frame.StreamEnded() {
			return io.EOF
		}
	case *http2.RSTStreamFrame, *http2.GoAwayFrame:
		return io.EOF
	case *http2.WindowUpdateFrame:
		if frame.StreamID == 0 {
			s.connectionWindow += int64(frame.Increment)
		} else {
			s.streamCredit += int64(frame.Increment)
		}
	case *http2.SettingsFrame:
		if window, ok := frame.Value(http2.SettingInitialWindowSize); ok {
			s.initialWindow = int64(window)
		}
		if !frame.IsAck() {
			return s.framer.WriteSettingsAck()
		}
	case *http2.PingFrame:
		if !frame.IsAck() {
			return s.framer.WritePing(true, frame.Data)
		}
	}
	return nil
}

// Close half-closes the stream and waits for its end, so that the server does not count an error.
func (s *Stream) Close(timeout time.Duration) {
	s.SetTimeout(timeout)
	for err := s.framer.WriteData(streamID, true, nil); err == nil; {
		err = s.readFrame()
	}
	s.Abort()
}

// Abort closes the connection, which also ends a blocked call.
func (s *Stream) Abort() {
	s.socket().Close() // Closing TLS would wait up to 5 s for a node that does not read.
}

func (s *Stream) socket() net.Conn {
	if secure, ok := s.conn.(*tls.Conn); ok {
		return secure.NetConn()
	}
	return s.conn
}
