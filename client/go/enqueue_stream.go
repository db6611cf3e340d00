package holdfast

import (
	"context"
	"errors"
	"maps"
	"sync"
	"time"

	"google.golang.org/protobuf/proto"

	pb "holdfast.example/holdfast/api/holdfastv1"
	"holdfast.example/holdfast/internal/duplex"
)

const (
	// A node executes what has arrived on a cancelled stream, but not after the stream's deadline.
	// So the deadline is shorter than the lifetime of any request id.
	streamDeadline = 25 * time.Second
	streamAgeMax   = 20 * time.Second
	streamSilence  = 500 * time.Millisecond
	streamRest     = 5 * time.Second // Between two attempts to open a stream.
	streamBytesMax = 64 << 10
	streamFreshFor = 100 * time.Millisecond // After a message. Then it is checked before the next.
	enqueuesToOpen = 10                     // In a row, each within enqueueGapMax of the last.
	enqueueGapMax  = 2 * time.Second
	admitFor       = time.Second
	admitMessages  = 10
)

// enqueueStream sends an Enqueue request as a message of an EnqueueStream, which costs less than a
// call. It is only a shortcut: unless it brings the results, the request is repeated as a call
// with the same id. One goroutine uses it at a time, and the others make calls.
type enqueueStream struct {
	mu          sync.Mutex
	admitted    map[string]*admission // By queue.
	enqueues    int                   // In a row.
	lastEnqueue time.Time
	freshUntil  time.Time
	restUntil   time.Time
	stream      *duplex.Stream // Nil while none is open.
}

// An admission ends when both its time and its messages are used up.
type admission struct {
	until    time.Time
	messages int
}

// admit lets a queue use the stream for a while. The next call then brings a new leader hint.
// For frequent enqueues, it opens a stream in the background, which ends with ctx at the latest.
func (s *enqueueStream) admit(ctx context.Context, n *node, queue string) {
	if !s.mu.TryLock() {
		return
	}
	defer s.mu.Unlock()
	if s.admitted == nil || len(s.admitted) >= routeKeysMax {
		s.admitted = map[string]*admission{}
	}
	now := time.Now()
	s.admitted[queue] = &admission{now.Add(admitFor), admitMessages}
	if s.stream == nil && s.enqueues >= enqueuesToOpen && now.After(s.restUntil) {
		s.restUntil = now.Add(streamRest)
		go s.keepOpen(ctx, n)
	}
}

func (s *enqueueStream) keepOpen(ctx context.Context, n *node) {
	ctx, cancel := context.WithTimeout(ctx, streamAgeMax)
	defer cancel()
	stream, err := openEnqueueStream(ctx, n)
	if err != nil {
		n.settings.log().Debug("holdfast: no stream for enqueues", "node", n.address, "error", err)
		return
	}
	s.swap(nil, stream)
	<-ctx.Done()
	s.swap(stream, nil)
	stream.Close(streamSilence)
}

func (s *enqueueStream) swap(from, to *duplex.Stream) {
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.stream == from {
		s.stream = to
	}
}

func openEnqueueStream(ctx context.Context, n *node) (_ *duplex.Stream, err error) {
	ctx, cancel := context.WithTimeout(ctx, probeTimeout)
	defer cancel()
	target := duplex.Target{
		Address: n.address, TLS: n.settings.tls, Metadata: map[string]string{},
		Method: pb.Holdfast_EnqueueStream_FullMethodName, Lifetime: streamDeadline, Dial: n.connect,
	}
	if n.settings.token != nil {
		if target.Metadata, err = n.settings.token.GetRequestMetadata(ctx); err != nil {
			return nil, err
		}
	}
	maps.Copy(target.Metadata, n.settings.policy.Headers())
	stream, err := duplex.Open(ctx, target)
	if err != nil {
		return nil, err
	}
	// The first message proves that the stream's deadline is running at the node.
	stream.SetTimeout(probeTimeout)
	if err := stream.Receive(&pb.EnqueueStreamResponse{}); err != nil {
		stream.Abort()
		return nil, err
	}
	return stream, nil
}

// takes counts an enqueue, and reports whether it may travel on the stream.
func (s *enqueueStream) takes(request *pb.EnqueueRequest, now time.Time) bool {
	if now.Sub(s.lastEnqueue) > enqueueGapMax {
		s.enqueues = 0
	}
	s.enqueues, s.lastEnqueue = min(s.enqueues+1, enqueuesToOpen), now
	queue := s.admitted[request.Queue]
	if s.stream == nil || queue == nil || queue.messages == 0 && now.After(queue.until) ||
		proto.Size(request) > streamBytesMax {
		return false
	}
	// A job for a node that has left must keep a known outcome.
	if now.After(s.freshUntil) && !s.stream.Alive() {
		s.stream.Abort()
		s.stream = nil
		return false
	}
	queue.messages, s.freshUntil = max(queue.messages-1, 0), now.Add(streamFreshFor)
	return true
}

// streamPatience is how long to wait for the stream's response. It leaves at least half of the
// enqueue's time for a call.
func streamPatience(ctx context.Context, timeout time.Duration) time.Duration {
	if deadline, ok := ctx.Deadline(); ok {
		timeout = min(timeout, time.Until(deadline))
	}
	return min(streamSilence, timeout/2)
}

// try reports whether it has filled in the call's response.
func (s *enqueueStream) try(ctx context.Context, call *call, patience time.Duration) bool {
	if !s.mu.TryLock() {
		return false
	}
	defer s.mu.Unlock()
	request := call.request.(*pb.EnqueueRequest)
	if !s.takes(request, time.Now()) {
		return false
	}
	if ctx.Done() != nil {
		stop := context.AfterFunc(ctx, s.stream.Abort)
		defer func() {
			if !stop() { // It is aborted, even if the answer came first.
				s.stream = nil
			}
		}()
	}
	s.stream.SetTimeout(patience)
	answer, err := s.exchange(request)
	if err != nil {
		s.stream.Abort()
		s.stream, call.unsure = nil, true
		return false
	}
	if answer.Error != nil {
		call.unsure = call.unsure || errors.Is(ErrorOf(answer.Error), ErrOutcomeUnknown)
		delete(s.admitted, request.Queue)
		return false
	}
	response := call.response.(*pb.EnqueueResponse)
	response.Results, response.Warnings = answer.Results, answer.Warnings
	return true
}

func (s *enqueueStream) exchange(r *pb.EnqueueRequest) (*pb.EnqueueAcknowledgement, error) {
	err := s.stream.Send(&pb.EnqueueStreamRequest{
		Queue: r.Queue, Jobs: r.Jobs, RequestId: r.RequestId, RequestIdLifetime: r.RequestIdLifetime,
		RequestIdInSlot: r.RequestIdInSlot,
	})
	for response := (&pb.EnqueueStreamResponse{}); err == nil; {
		if err = s.stream.Receive(response); err == nil && len(response.Acknowledgements) > 0 {
			return response.Acknowledgements[0], nil
		}
	}
	return nil, err
}
