package holdfast_test

import (
	"context"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"google.golang.org/grpc"
	"google.golang.org/grpc/peer"

	"holdfast.example/holdfast"
	pb "holdfast.example/holdfast/api/holdfastv1"
)

// freezable is a guard under which one address can fall silent.
type freezable struct{ frozen atomic.Pointer[string] }

func addressOf(ctx context.Context) *string {
	from, _ := peer.FromContext(ctx)
	return new(from.LocalAddr.String())
}

func (z *freezable) hold(ctx context.Context) error {
	if frozen := z.frozen.Load(); frozen != nil && *frozen == *addressOf(ctx) {
		<-ctx.Done()
	}
	return ctx.Err()
}

func TestSilentEnqueueStaysOpenBesideItsCopy(t *testing.T) {
	var z freezable
	var open, overlapped atomic.Int32
	f, _ := start(t).guarded(2, func(ctx context.Context, method string) error {
		if method != "Enqueue" {
			return nil
		}
		z.frozen.CompareAndSwap(nil, addressOf(ctx))
		defer open.Add(-1)
		if open.Add(1) == 2 {
			overlapped.Add(1)
		}
		return z.hold(ctx)
	})
	f.add(1)
	f.await(func() bool { return open.Load() == 0 }) // The loser is cancelled.
	f.add(2)                                         // This one avoids the silent address.
	equal(t, overlapped.Load(), 1)
	equal(t, f.queue().Counts.Ready, 2)
}

// The rejection of one copy says nothing about the other.
func TestRejectionBesideAnOpenCopyHasAnUnknownOutcome(t *testing.T) {
	var calls atomic.Int32
	copied := make(chan struct{})
	f, _ := start(t).guarded(2, func(ctx context.Context, method string) error {
		if method != "Enqueue" {
			return nil
		} else if calls.Add(1) == 1 {
			<-copied
			return fromNode(7, "NOT_PERMITTED")
		}
		close(copied)
		<-ctx.Done()
		return ctx.Err()
	})
	_, err := f.hf.Enqueue(f.ctx, "q", 1)
	is(t, err, holdfast.ErrDenied)
	is(t, err, holdfast.ErrOutcomeUnknown)
}

func TestSlowLargeEnqueueGetsNoCopy(t *testing.T) {
	var calls atomic.Int32
	f, _ := start(t).guarded(2, func(_ context.Context, method string) error {
		if method == "Enqueue" {
			calls.Add(1)
			time.Sleep(time.Second)
		}
		return nil
	})
	_, err := f.hf.Enqueue(f.ctx, "q", make([]byte, 1<<20))
	is(t, err, nil)
	equal(t, calls.Load(), 1)
}

func TestSlowClusterGetsFewCopies(t *testing.T) {
	var calls atomic.Int32
	f, _ := start(t).guarded(3, func(_ context.Context, method string) error {
		if method == "Enqueue" {
			calls.Add(1)
		}
		time.Sleep(700 * time.Millisecond)
		return nil
	})
	for n := range 5 {
		f.add(n)
	}
	equal(t, calls.Load(), 6)
}

// swallowing is a proxy whose first Work stream passes one job, and then freezes its address.
type swallowing struct {
	freezable
	direct *holdfast.Client
}

func (s *swallowing) forward(_ any, client grpc.ServerStream) error {
	ctx := client.Context()
	if err := s.hold(ctx); err != nil {
		return err
	}
	method, _ := grpc.MethodFromServerStream(client)
	// The node must not notice that the client has left, or it would give the jobs back itself.
	node, err := s.direct.NewStream(context.WithoutCancel(ctx),
		&grpc.StreamDesc{ClientStreams: true, ServerStreams: true}, method)
	if err != nil {
		return err
	}
	go func() {
		if copyMessages(client.RecvMsg, node.SendMsg) == nil {
			_ = node.CloseSend()
		}
	}()
	for strings.HasSuffix(method, "/Work") && s.frozen.Load() == nil {
		response := &pb.WorkResponse{}
		if err := node.RecvMsg(response); err != nil {
			return err
		}
		if len(response.Jobs) > 0 {
			response.Jobs = response.Jobs[:1]
			s.frozen.Store(addressOf(ctx))
		}
		if err := client.SendMsg(response); err != nil {
			return err
		}
	}
	if err := s.hold(ctx); err != nil {
		return err
	}
	return copyMessages(node.RecvMsg, client.SendMsg)
}

func TestJobsThatNeverArrivedReturnWithoutAnAttempt(t *testing.T) {
	f := start(t)
	for n := range 4 {
		f.add(n, holdfast.Lease(time.Hour))
	}
	server := grpc.NewServer(grpc.UnknownServiceHandler((&swallowing{direct: f.hf}).forward))
	direct := f
	f.hf = holdfast.MustConnect(serveLocally(f, server)+","+serveLocally(f, server), quiet)
	t.Cleanup(func() { f.hf.Close() })
	var runs atomic.Int32
	othersRan := make(chan struct{})
	f.work(holdfast.WorkerOptions{Concurrency: 8}, func(ctx context.Context, job *intJob) error {
		equal(t, job.Attempt, 1)
		if runs.Add(1) == 4 {
			close(othersRan)
		}
		select {
		case <-othersRan:
		case <-ctx.Done():
		}
		return ctx.Err()
	})
	direct.await(func() bool { return direct.queue().Counts.TotalDeleted == 4 })
	equal(t, runs.Load(), 4)
}
