package holdfast_test

import (
	"context"
	"errors"
	"math"
	"slices"
	"strconv"
	"strings"
	"sync"
	"testing"
	"time"

	"holdfast.example/holdfast"
	pb "holdfast.example/holdfast/api/holdfastv1"
)

func TestOneBadJobFailsNoOtherCaller(t *testing.T) {
	f := start(t)
	var callers sync.WaitGroup
	var sent sync.Map
	for n := range 300 {
		callers.Go(func() {
			if n%50 == 25 { // Only the server knows this limit.
				_, err := f.hf.Enqueue(f.ctx, "q", n, holdfast.Group(strings.Repeat("x", 129)))
				is(t, err, holdfast.ErrInvalid, "group")
			} else {
				sent.Store(f.add(n), strconv.Itoa(n))
			}
		})
	}
	callers.Wait()
	request := &pb.ListJobsRequest{
		Queue: "q", State: pb.JobState_JOB_STATE_READY, View: pb.JobView_JOB_VIEW_FULL,
	}
	listed := 0
	for page, err := range holdfast.Pages(f.ctx, f.hf.API().ListJobs, request) {
		for _, job := range must(page, err).Jobs {
			body, _ := sent.Load(job.Id)
			equal[any](t, string(job.Body), body)
			listed++
		}
	}
	equal(t, listed, 294)
}

func TestBulkEnqueueSaysWhichItemsWereAdded(t *testing.T) {
	f := start(t)
	f.configure(&pb.Queue{MaxJobs: 1500})
	_, err := f.hf.EnqueueMany(f.ctx, "q", holdfast.Items(1, math.NaN()))
	is(t, err, holdfast.ErrInvalid, "item 1", "NaN")
	_, err = f.hf.EnqueueMany(f.ctx, "q", holdfast.Items(1, 2), holdfast.DedupKey("key"))
	is(t, err, holdfast.ErrInvalid, "dedup_key")
	results, err := holdfast.Queue[int]("q").EnqueueMany(f.ctx, f.hf, make([]int, 2001))
	is(t, err, holdfast.ErrQueueFull)
	equal(t, len(results), 2001)
	equal(t, slices.IndexFunc(results, func(r holdfast.Enqueued) bool { return r.Err != nil }), 1500)
}

func TestErrorsHaveTheirClasses(t *testing.T) {
	f := start(t)
	_, err := f.hf.Enqueue(f.ctx, "\xff", 1)
	is(t, err, holdfast.ErrInvalid, "UTF-8")
	_, err = f.hf.Enqueue(f.ctx, "q", struct{ to string }{"anna"})
	is(t, err, holdfast.ErrInvalid, "exported")
	_, err = f.hf.Enqueue(f.ctx, "q", 1, holdfast.RunAt(time.Time{}))
	is(t, err, holdfast.ErrInvalid, "run_at")
	_, err = f.hf.Enqueue(f.ctx, "q", 1, holdfast.TTL(3600))
	is(t, err, holdfast.ErrInvalid, "ttl", "time.Second")
	is(t, f.hf.CancelJob(f.ctx, 17), holdfast.ErrNotFound)
	cancelled, cancel := context.WithCancel(f.ctx)
	cancel()
	_, err = f.hf.Enqueue(cancelled, "q", 1)
	is(t, err, context.Canceled)
	f.hf.Close()
	_, err = f.hf.Enqueue(f.ctx, "q", 1)
	is(t, err, holdfast.ErrClosed)
	equal(t, errors.Is(err, holdfast.ErrOutcomeUnknown), false)
}

func TestEveryOversizedJobIsTooLarge(t *testing.T) {
	f := start(t)
	for _, mebibytes := range []int{2, 40, 130} {
		_, err := f.hf.Enqueue(f.ctx, "q", make([]byte, mebibytes<<20))
		is(t, err, holdfast.ErrTooLarge)
	}
	large := make([]byte, 2<<20)
	_, err := f.hf.Enqueue(f.ctx, "q", 1, holdfast.TypedAttribute("n", "Binary", large))
	is(t, err, holdfast.ErrTooLarge)
	onEnd := &holdfast.FollowUp{Queue: "q", Data: large}
	_, err = f.hf.OpenBatch(f.ctx, "q", "b", holdfast.BatchOptions{OnEnd: onEnd})
	is(t, err, holdfast.ErrTooLarge)
	_, err = f.hf.Enqueue(f.ctx, "q", 1, holdfast.Group(strings.Repeat("x", 129)))
	equal(t, errors.Is(err, holdfast.ErrTooLarge), false)
}

func TestRawRequestIsNewUnlessItHasAnID(t *testing.T) {
	f := start(t)
	request := &pb.EnqueueRequest{Queue: "q", Jobs: []*pb.JobSpec{{}}}
	for _, id := range []string{"", "mine"} {
		request.RequestId = id
		must(f.hf.API().Enqueue(f.ctx, request))
		equal(t, must(f.hf.API().Enqueue(f.ctx, request)).Replayed, id != "")
	}
}

func TestBatchStaysOpenAfterAFailedAdd(t *testing.T) {
	f := start(t)
	f.configure(&pb.Queue{MaxJobs: 1})
	batch := must(f.hf.OpenBatch(f.ctx, "q", "b", holdfast.BatchOptions{}))
	_, err := batch.Add(f.ctx, holdfast.Items(1, 2))
	is(t, err, holdfast.ErrQueueFull)
	is(t, batch.Close(f.ctx), holdfast.ErrBatchIncomplete)

	batch = must(f.hf.OpenBatch(f.ctx, "other", "b", holdfast.BatchOptions{}))
	is(t, batch.Close(f.ctx), nil)
	_, err = batch.Add(f.ctx, holdfast.Items(1))
	is(t, err, holdfast.ErrInvalid, "closed")
}

func TestMaxAttemptsAloneKeepsTheBackoff(t *testing.T) {
	f := start(t)
	is(t, f.hf.UpdateRetryPolicy(f.ctx, "q", func(p *pb.RetryPolicy) { p.MaxAttempts = 5 }), nil)
	policy := f.queue().RetryPolicy
	equal(t, policy.MaxAttempts, 5)
	equal(t, policy.BackoffMin.AsDuration(), time.Second)
}
