package holdfast

import (
	"context"
	"errors"
	"sync"
	"time"

	"google.golang.org/grpc"
	"google.golang.org/protobuf/proto"

	pb "holdfast.example/holdfast/api/holdfastv1"
)

const (
	// A node executes what has arrived on a cancelled stream, but not after the stream's deadline.
	// So the deadline is shorter than the lifetime of any request id.
	streamDeadline = 25 * time.Second
	streamAgeMax   = 20 * time.Second
	streamSilence  = 500 * time.Millisecond
	streamRest     = 5 * time.Second
	streamBytesMax = 64 << 10
	admitFor       = time.Second
)

// enqueueStream sends an Enqueue request as a message of an EnqueueStream, which costs less than a
// call. It is only a shortcut: unless it brings the results, the request is repeated as a call
// with the same id. One goroutine uses it at a time, and the others make calls.
type enqueueStream struct {
	mu        sync.Mutex
	admitted  map[string]time.Time // By queue: when the node last answered a call.
	restUntil time.Time
	stream    pb.Holdfast_EnqueueStreamClient // Nil while none is open.
	cancel    context.CancelFunc
}

// admit lets a queue use the stream for a second. The next call then brings a new leader hint.
func (s *enqueueStream) admit(queue string) {
	if !s.mu.TryLock() {
		return
	}
	defer s.mu.Unlock()
	if s.admitted == nil || len(s.admitted) >= routeKeysMax {
		s.admitted = map[string]time.Time{}
	}
	s.admitted[queue] = time.Now()
}

// try reports whether it has filled in the call's response.
func (s *enqueueStream) try(ctx context.Context, conn *grpc.ClientConn, call *call) bool {
	if !s.mu.TryLock() {
		return false
	}
	defer s.mu.Unlock()
	request, now := call.request.(*pb.EnqueueRequest), time.Now()
	if now.Sub(s.admitted[request.Queue]) > admitFor || now.Before(s.restUntil) ||
		proto.Size(request) > streamBytesMax {
		return false
	}
	ctx, cancel := context.WithTimeout(ctx, streamSilence)
	defer cancel()
	if s.stream == nil && !s.open(ctx, conn) {
		return false
	}
	defer context.AfterFunc(ctx, s.cancel)()
	answer, err := s.exchange(request)
	if err != nil {
		s.cancel()
		s.stream, s.restUntil, call.unsure = nil, now.Add(streamRest), true
		return false
	}
	if answer.Error != nil {
		call.unsure = call.unsure || errors.Is(ErrorOf(answer.Error), ErrOutcomeUnknown)
		delete(s.admitted, request.Queue)
		return false
	}
	call.response.(*pb.EnqueueResponse).Results = answer.Results
	return true
}

func (s *enqueueStream) open(ctx context.Context, conn *grpc.ClientConn) bool {
	life, cancel := context.WithTimeout(context.Background(), streamDeadline)
	defer context.AfterFunc(ctx, cancel)()
	stream, err := pb.NewHoldfastClient(conn).EnqueueStream(life)
	if err != nil {
		cancel()
		return false
	}
	s.stream, s.cancel = stream, cancel
	time.AfterFunc(streamAgeMax, func() {
		defer cancel()
		s.retire(stream)
	})
	return true
}

// retire ends a stream in good order, so that the server does not count an error.
func (s *enqueueStream) retire(stream pb.Holdfast_EnqueueStreamClient) {
	s.mu.Lock()
	if s.stream == stream {
		s.stream = nil
	}
	s.mu.Unlock()
	for err := stream.CloseSend(); err == nil; {
		_, err = stream.Recv()
	}
}

func (s *enqueueStream) exchange(r *pb.EnqueueRequest) (*pb.EnqueueAcknowledgement, error) {
	err := s.stream.Send(&pb.EnqueueStreamRequest{
		Queue: r.Queue, Jobs: r.Jobs, RequestId: r.RequestId, RequestIdLifetime: r.RequestIdLifetime,
	})
	for err == nil {
		var response *pb.EnqueueStreamResponse
		if response, err = s.stream.Recv(); len(response.GetAcknowledgements()) > 0 {
			return response.Acknowledgements[0], nil
		}
	}
	return nil, err
}
