package holdfast_test

import (
	"context"
	"slices"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"holdfast.example/holdfast"
)

func TestAsyncJobsKeepTheirOrderBesideBadOnes(t *testing.T) {
	f := start(t)
	results := make([]holdfast.Enqueued, 3000)
	for n := range results {
		group := "g"
		if n%500 == 250 { // Only the server knows this limit.
			group = strings.Repeat("x", 129)
		}
		f.hf.EnqueueAsync(f.ctx, "q", n, func(r holdfast.Enqueued) { results[n] = r },
			holdfast.Group(group))
	}
	f.hf.Close()
	var ids []uint64
	for n, result := range results {
		if n%500 == 250 {
			is(t, result.Err, holdfast.ErrInvalid, "group")
		} else {
			ids = append(ids, must(result.ID, result.Err))
		}
	}
	equal(t, ids[0] > 0 && slices.IsSorted(ids) && len(slices.Compact(ids)) == 2994, true)
}

func TestAsyncEnqueueWaitsForRoom(t *testing.T) {
	open := make(chan struct{})
	direct := start(t)
	f, _ := direct.guarded(1, func(context.Context, string) error {
		<-open
		return nil
	})
	var stored atomic.Int32
	for n := range 10_000 {
		f.hf.EnqueueAsync(f.ctx, "q", n, func(r holdfast.Enqueued) {
			must(r.ID, r.Err)
			stored.Add(1)
		})
	}
	ctx, cancel := context.WithTimeout(f.ctx, 50*time.Millisecond)
	defer cancel()
	var err error
	f.hf.EnqueueAsync(ctx, "q", 0, func(r holdfast.Enqueued) { err = r.Err })
	is(t, err, context.DeadlineExceeded)
	close(open)
	f.hf.Close()
	equal(t, stored.Load(), 10_000)
	equal(t, direct.queue().Counts.Ready, 10_000)
}

func TestEveryAsyncJobEndsDuringAnOutage(t *testing.T) {
	hf := holdfast.MustConnect("127.0.0.1:1", quiet, holdfast.WithTimeout(200*time.Millisecond))
	defer hf.Close()
	errs := make(chan error, 5000)
	for n := range cap(errs) {
		hf.EnqueueAsync(t.Context(), "q", n, func(r holdfast.Enqueued) { errs <- r.Err })
	}
	for range cap(errs) {
		is(t, <-errs, holdfast.ErrUnavailable)
	}
}

func TestAsyncEnqueueInAHandlerWaits(t *testing.T) {
	f := start(t)
	f.add(1)
	f.work(holdfast.WorkerOptions{}, func(ctx context.Context, _ *intJob) error {
		var id uint64
		f.hf.EnqueueAsync(ctx, "next", 2, func(r holdfast.Enqueued) { id = r.ID })
		equal(t, id > 0, true)
		return nil
	})
	f.await(func() bool { return f.queue().Counts.TotalDeleted == 1 })
}
