package holdfast

import (
	"context"
	"net/url"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"google.golang.org/grpc"
	"google.golang.org/grpc/backoff"
	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/credentials"
	"google.golang.org/grpc/credentials/insecure"
	"google.golang.org/grpc/keepalive"
	"google.golang.org/grpc/metadata"
	"google.golang.org/grpc/peer"

	pb "holdfast.example/holdfast/api/holdfastv1"
)

const (
	messageBytesMax = 128 << 20
	windowBytes     = 4 << 20
	pollsPerConn    = 5000
	pollConnsMax    = 20
	probeTimeout    = 3 * time.Second
)

// node holds the connections to one address. It is safe for concurrent use.
type node struct {
	address  string
	settings *settings
	hinted   bool // Another node named this address. It is not a configured endpoint.
	conn     *channel
	stream   enqueueStream
	level    atomic.Uint32 // The feature level that the node last reported. 0: unchecked.
	closing  atomic.Bool   // The client will soon close this hinted node.

	preferred atomic.Pointer[string] // The IP:PORT that an addressWatch has found, or nil.

	mu        sync.Mutex
	pollConns []*pollConn
	closed    bool
}

// A pollConn carries long polls, which would use up the calls of the main connection.
type pollConn struct {
	conn  *channel
	polls atomic.Int32
}

func newNode(address string, s *settings) (n *node, err error) {
	n = &node{address: address, settings: s}
	n.conn, err = newChannel(n)
	return n, err
}

func (n *node) target() string { return "passthrough:///" + url.PathEscape(n.address) }

func (n *node) dialOptions() []grpc.DialOption {
	security := insecure.NewCredentials()
	if n.settings.tls != nil {
		security = credentials.NewTLS(n.settings.tls)
	}
	pauses := backoff.Config{BaseDelay: pauseMin, MaxDelay: time.Second, Multiplier: 2, Jitter: 0.2}
	options := []grpc.DialOption{
		grpc.WithTransportCredentials(security),
		grpc.WithNoProxy(),
		grpc.WithDisableRetry(),
		grpc.WithConnectParams(grpc.ConnectParams{Backoff: pauses, MinConnectTimeout: attemptMax}),
		grpc.WithKeepaliveParams(keepalive.ClientParameters{
			Time: 10 * time.Second, Timeout: 4 * time.Second, PermitWithoutStream: true,
		}),
		// With dynamic windows, gRPC would send a ping after nearly every response.
		grpc.WithStaticStreamWindowSize(windowBytes),
		grpc.WithStaticConnWindowSize(windowBytes),
		grpc.WithDefaultCallOptions(grpc.MaxCallRecvMsgSize(messageBytesMax)),
	}
	if n.settings.token != nil {
		options = append(options, grpc.WithPerRPCCredentials(n.settings.token))
	}
	return options
}

// enterPollConn counts one more poll on a connection that has room. It returns nil if none has.
func (n *node) enterPollConn() *pollConn {
	n.mu.Lock()
	defer n.mu.Unlock()
	hasRoom := func(p *pollConn) bool { return p.polls.Load() < pollsPerConn }
	i := slices.IndexFunc(n.pollConns, hasRoom)
	if i < 0 {
		if n.closed || len(n.pollConns) == pollConnsMax {
			return nil
		}
		conn, err := newChannel(n)
		if err != nil {
			return nil
		}
		i, n.pollConns = len(n.pollConns), append(n.pollConns, &pollConn{conn: conn})
	}
	n.pollConns[i].polls.Add(1)
	return n.pollConns[i]
}

// send makes one attempt of a call, and returns the headers of the response.
func (n *node) send(ctx context.Context, call *call) (header metadata.MD, _ *Error) {
	conn := n.conn
	if call.wait > 0 {
		p := n.enterPollConn()
		if p == nil {
			return nil, &Error{Code: codes.Unavailable, Message: "too many waits", transient: true}
		}
		defer p.polls.Add(-1)
		conn = p.conn
	}
	var reached peer.Peer
	options := append(slices.Clip(call.options), grpc.Header(&header), grpc.Peer(&reached))
	failure := conn.outcome(conn.Invoke(ctx, call.method, call.request, call.response, options...))
	if failure != nil && reached.Addr == nil { // The request has not left this process.
		failure.OutcomeUnknown = false
	}
	return header, failure
}

// probe checks that the node answers, and returns its leader hint for a queue.
func (n *node) probe(
	ctx context.Context, queue string, limit time.Duration,
) (header metadata.MD, err error) {
	ctx, cancel := context.WithTimeout(askForHint(ctx, queue), limit)
	defer cancel()
	admin := pb.NewAdminClient(n.conn)
	info, err := admin.GetNodeInfo(ctx, &pb.GetNodeInfoRequest{}, grpc.Header(&header))
	if err != nil || info.Draining {
		return nil, err
	}
	return header, nil
}

func (n *node) close() {
	n.mu.Lock()
	defer n.mu.Unlock()
	n.closed = true
	n.conn.Close()
	for _, p := range n.pollConns {
		p.conn.Close()
	}
}
