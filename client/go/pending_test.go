package holdfast_test

import (
	"context"
	"runtime"
	"sync/atomic"
	"testing"
	"time"

	"google.golang.org/grpc/codes"

	"holdfast.example/holdfast"
	pb "holdfast.example/holdfast/api/holdfastv1"
)

func (f fixture) pending(options ...holdfast.JobOption) *holdfast.PendingJob {
	return must(f.hf.EnqueuePending(f.ctx, "q", 1, options...))
}

func TestFirstDecisionCountsEvenAfterItsContextHasEnded(t *testing.T) {
	f := start(t)
	key := holdfast.DedupKey("k")
	cancelled, first, second, unknown := f.pending(key), f.pending(key), f.pending(key), f.pending()
	equal(t, f.queue().Counts.Pending, 4)
	ended, end := context.WithCancel(f.ctx)
	end()
	equal(t, cancelled.Cancel(ended), true)
	late, released := cancelled.Release(f.ctx)
	equal(t, released || late.Err == nil, false)
	for _, job := range []*holdfast.PendingJob{first, second} {
		result, confirmed := job.Release(ended)
		equal(t, result, holdfast.Enqueued{ID: first.ID, Duplicate: job == second})
		equal(t, confirmed, true)
	}
	unknown.Abandon()
	equal(t, first.Cancel(f.ctx) || unknown.Cancel(f.ctx), false)
	equal(t, f.queue().Counts.Ready, 1)
	equal(t, f.queue().Counts.Pending, 1)
}

func TestPendingJobIsRenewedWhileItIsReachable(t *testing.T) {
	f, log := start(t).logged()
	isRenewing := holdfast.RenewPendingEvery(f.hf, 20*time.Millisecond)
	for range 2 { // The second job must start the goroutine again.
		job := f.pending()
		request := &pb.PeekRequest{Target: &pb.PeekRequest_JobId{JobId: job.ID}}
		until := func() time.Time {
			return must(f.hf.API().Peek(f.ctx, request)).Job.PendingUntil.AsTime()
		}
		for range 2 {
			before := until()
			f.await(func() bool { return until().Sub(before) > 100*time.Millisecond })
		}
		runtime.KeepAlive(job)
		f.await(func() bool { runtime.GC(); return !isRenewing() })
	}
	f.await(func() bool { return log.count("[pending_undecided]") == 1 })
}

func TestCloseWarnsOnlyOfAPendingJobWithoutADecision(t *testing.T) {
	node := start(t)
	for want := range 2 {
		f, log := node.logged()
		f.pending().Release(f.ctx)
		f.pending().Cancel(f.ctx)
		job := f.pending()
		if want == 0 {
			job.Abandon()
		}
		is(t, f.hf.Close(), nil)
		equal(t, log.count("[pending_undecided]"), want)
	}
}

func TestInterruptedEnqueueCancelsItsJobThroughFailures(t *testing.T) {
	f := start(t)
	ctx, interrupt := context.WithCancel(f.ctx)
	defer interrupt()
	returned := make(chan struct{})
	var settles atomic.Int32
	proxied, _ := f.guarded(1, func(_ context.Context, method string) error {
		if method == "EnqueuePending" {
			interrupt()
			<-returned
		} else if method == "SettlePending" && settles.Add(1) == 1 {
			return fromNode(codes.PermissionDenied, "NOT_PERMITTED")
		}
		return nil
	})
	_, err := proxied.hf.EnqueuePending(ctx, "q", 1)
	close(returned)
	is(t, err, context.Canceled)
	is(t, proxied.hf.Close(), nil)
	f.await(func() bool { return settles.Load() > 1 && f.queue().Counts.Pending == 0 })
	equal(t, f.queue().Counts.Ready, 0)
}
