package holdfast_test

import (
	"context"
	"errors"
	"fmt"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"google.golang.org/grpc"
	"google.golang.org/grpc/codes"

	"holdfast.example/holdfast"
	pb "holdfast.example/holdfast/api/holdfastv1"
)

// stubNode reports a version and a level, and counts its calls.
type stubNode struct {
	pb.UnimplementedAdminServer
	pb.UnimplementedHoldfastServer
	version       string
	level         atomic.Uint32
	checks, calls atomic.Int32
}

func (s *stubNode) GetNodeInfo(context.Context, *pb.GetNodeInfoRequest) (*pb.NodeInfo, error) {
	s.checks.Add(1)
	return &pb.NodeInfo{Version: s.version, FeatureLevel: s.level.Load()}, nil
}

func (s *stubNode) ResumeQueue(
	context.Context, *pb.ResumeQueueRequest,
) (*pb.ResumeQueueResponse, error) {
	s.calls.Add(1)
	return &pb.ResumeQueueResponse{}, nil
}

func (s *stubNode) Work(pb.Holdfast_WorkServer) error {
	s.calls.Add(1)
	return nil
}

func (s *stubNode) serve(
	t testing.TB, calls pb.HoldfastServer, options ...grpc.ServerOption,
) (endpoint string) {
	server := grpc.NewServer(options...)
	pb.RegisterAdminServer(server, s)
	pb.RegisterHoldfastServer(server, calls)
	return serveLocally(t, server)
}

// serveAsNode serves the calls as a node that passes the library's check.
func serveAsNode(t testing.TB, calls pb.HoldfastServer, options ...grpc.ServerOption) string {
	return (&stubNode{version: "0.5.0"}).serve(t, calls, options...)
}

func clientOf(t *testing.T, endpoints ...string) *holdfast.Client {
	hf := holdfast.MustConnect(strings.Join(endpoints, ","), quiet, holdfast.WithTimeout(patience))
	t.Cleanup(func() { hf.Close() })
	return hf
}

func isTooOld(t *testing.T, err error, texts ...string) {
	t.Helper()
	is(t, err, err, append(texts, "(SERVER_TOO_OLD)")...)
	equal(t, errors.Is(err, holdfast.ErrOutcomeUnknown), false)
}

func endHolds(ctx context.Context, hf *holdfast.Client) error {
	return errorOf(hf.API().ResumeQueue(ctx, &pb.ResumeQueueRequest{Queue: "q", OnlyHolds: true}))
}

func TestOldNodeGetsNoCallAndNoStream(t *testing.T) {
	t.Parallel()
	old := &stubNode{version: "0.4.10"}
	hf := clientOf(t, old.serve(t, old))
	texts := []string{"0.4.10", "0.5.0", "upgrade the servers first"}
	isTooOld(t, hf.ResumeQueue(t.Context(), "q"), texts...)
	isTooOld(t, errorOf(hf.API().Work(t.Context())), texts...)
	worker := holdfast.NewWorker(hf, nil)
	holdfast.Handle(worker, "q", succeedAtOnce)
	isTooOld(t, worker.Run(t.Context()), texts...)
	equal(t, old.calls.Load(), 0)
}

func TestNodeIsCheckedOnce(t *testing.T) {
	t.Parallel()
	for version, level := range map[string]uint32{"0.5.0": 0, "0.6.0": 7, "0.10.0-rc1": 10} {
		node := &stubNode{version: version}
		node.level.Store(level)
		hf := clientOf(t, node.serve(t, node))
		for range 3 {
			is(t, hf.ResumeQueue(t.Context(), "q"), nil)
		}
		equal(t, node.checks.Load(), 1)
	}
}

func TestFeatureOfLevel10WaitsForTheRaise(t *testing.T) {
	t.Parallel()
	node := &stubNode{version: "0.6.0"}
	hf := clientOf(t, node.serve(t, node))
	for _, level := range []uint32{0, 9} {
		node.level.Store(level)
		isTooOld(t, endHolds(t.Context(), hf), "feature level 10", "holdfast cluster upgrade")
	}
	equal(t, node.calls.Load(), 0)
	node.level.Store(10)
	is(t, endHolds(t.Context(), hf), nil)
	is(t, endHolds(t.Context(), hf), nil)
	equal(t, node.checks.Load(), 3)
}

func TestOldNodeIsPassedForANewerOne(t *testing.T) {
	f := start(t)
	old := &stubNode{version: "0.4.0"}
	endpoint := old.serve(t, old)
	// Each client tries its endpoints in a random order.
	f.await(func() bool {
		must(clientOf(t, endpoint, f.node.Endpoint).Enqueue(f.ctx, "other", 1))
		return old.checks.Load() > 0
	})
	old.checks.Store(0)
	f.await(func() bool {
		f.add(1)
		ctx, stop := context.WithCancel(f.ctx)
		defer stop()
		worker := holdfast.NewWorker(clientOf(t, endpoint, f.node.Endpoint), nil)
		holdfast.Handle(worker, "q", func(context.Context, *intJob) error { stop(); return nil })
		is(t, worker.Run(ctx), nil)
		return old.checks.Load() > 0
	})
	equal(t, old.calls.Load(), 0)
}

func TestFrozenFirstNodeBlocksNoFirstCall(t *testing.T) {
	var first freezable
	f, _ := start(t).guarded(2, func(ctx context.Context, _ string) error {
		first.frozen.CompareAndSwap(nil, addressOf(ctx))
		return first.hold(ctx)
	})
	var callers sync.WaitGroup
	for n := range 4 {
		callers.Go(func() { is(t, errorOf(f.hf.Enqueue(f.ctx, fmt.Sprint("q", n), 1)), nil) })
	}
	callers.Wait()
}

func TestCallWhoseCheckTimesOutWasNotExecuted(t *testing.T) {
	f, _ := start(t).guarded(1, func(ctx context.Context, method string) error {
		equal(t, method, "GetNodeInfo")
		<-ctx.Done()
		return ctx.Err()
	})
	ctx, cancel := context.WithTimeout(f.ctx, time.Second/2)
	defer cancel()
	err := f.hf.ResumeQueue(ctx, "q")
	is(t, err, holdfast.ErrUnavailable)
	equal(t, errors.Is(err, holdfast.ErrOutcomeUnknown), false)
}

func TestWorkerKeepsAJobThatNeedsAnUpgrade(t *testing.T) {
	direct := start(t)
	node := &stubNode{version: "0.5.0"}
	other := clientOf(t, node.serve(t, node))
	var wentOn atomic.Bool
	succeed := func(context.Context) (int, error) { return 1, nil }
	goOn := func(context.Context) (bool, error) { return wentOn.Swap(true), nil }
	handlers := []func(context.Context, *intJob) error{
		func(ctx context.Context, _ *intJob) error {
			return fmt.Errorf("could not resume: %w", endHolds(ctx, other))
		},
		func(ctx context.Context, job *intJob) error {
			_, _ = holdfast.StepWithAttempts(ctx, job, "resume", 2,
				func(ctx context.Context) (int, error) { return 0, endHolds(ctx, other) })
			_, _ = holdfast.Step(ctx, job, "undo", goOn)
			return holdfast.Bury(errBadRow)
		},
		func(ctx context.Context, job *intJob) error {
			_, err := holdfast.Step(ctx, job, "cannot be stored", succeed)
			return errors.New(err.Error())
		},
		func(ctx context.Context, job *intJob) error { return job.FollowUp(ctx, "next", 1) },
		func(ctx context.Context, job *intJob) error { return holdfast.Sleep(ctx, job, day) },
	}
	f, log := direct.guarded(1, func(_ context.Context, method string) error {
		if method == "AddSteps" || method == "Complete" {
			return fromNode(codes.FailedPrecondition, "FEATURE_LEVEL_TOO_LOW")
		}
		return nil
	})
	var ids []uint64
	for n := range handlers {
		ids = append(ids, f.add(n))
	}
	var runs atomic.Int32
	ctx, stop := context.WithCancel(f.ctx)
	defer stop()
	options := holdfast.WorkerOptions{MaxAttempts: 1}
	options.OnOutcome = func(_ *holdfast.RawJob, outcome holdfast.Outcome, _ error) {
		if equal(t, outcome, holdfast.Snoozed); int(runs.Add(1)) == len(handlers) {
			stop()
		}
	}
	is(t, f.worker(options, func(ctx context.Context, job *intJob) error {
		return handlers[job.Data](ctx, job)
	}).Run(ctx), nil)
	for _, id := range ids {
		job := must(f.hf.API().Peek(f.ctx, &pb.PeekRequest{Target: &pb.PeekRequest_JobId{JobId: id}})).Job
		equal(t, []uint32{job.Failures, job.StepCount}, []uint32{0, 0})
	}
	equal(t, wentOn.Load(), false)
	equal(t, log.count("the server needs an upgrade"), len(handlers))
	equal(t, log.count("level=WARN"), len(handlers))
}
