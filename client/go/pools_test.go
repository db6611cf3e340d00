package holdfast_test

import (
	"context"
	"testing"
	"time"

	"holdfast.example/holdfast"
	"holdfast.example/holdfast/holdfasttest"
)

func TestEachQueueKeepsToItsOwnSlots(t *testing.T) {
	f := start(t)
	worker := holdfast.NewWorker(f.hf, &holdfast.WorkerOptions{
		Concurrency: 2, Prefetch: 1, StopTimeout: time.Millisecond,
		QueueConcurrency: map[string]int{"one": 1, "three": 3, "many": 1, "quick": 1},
	})
	block := func(ctx context.Context, _ *intJob) error { <-ctx.Done(); return nil }
	for _, queue := range []string{"q", "one", "three"} {
		holdfast.Handle(worker, queue, block)
	}
	holdfast.HandleJobs(worker, "many", &holdfast.JobsOptions{MaxJobs: 2, MaxWait: time.Hour},
		func(ctx context.Context, _ []*intJob) error { return block(ctx, nil) })
	holdfast.Handle(worker, "quick", func(context.Context, *intJob) error { return nil })
	leasedMax := map[string]int{"q": 3, "one": 2, "three": 4, "many": 4}
	leased := func(queue string) int { return must(f.hf.GetQueue(f.ctx, queue)).Reserved }
	backlog := holdfast.Items(make([]int, 10)...)
	for queue := range leasedMax {
		must(f.hf.EnqueueMany(f.ctx, queue, backlog))
	}
	ctx, stop := context.WithCancel(f.ctx)
	ended := make(chan error)
	go func() { ended <- worker.Run(ctx) }()
	for queue, jobs := range leasedMax {
		f.await(func() bool { return leased(queue) >= jobs })
	}

	// All other slots are taken now.
	must(f.hf.EnqueueMany(f.ctx, "quick", backlog))
	f.await(func() bool {
		status := worker.Status()
		return status.Outcomes[holdfast.Done] == 10 && status.Running == 2+1+3+1
	})
	for queue, jobs := range leasedMax {
		equal(t, leased(queue), jobs)
	}
	stop()
	is(t, <-ended, nil)
	f.await(func() bool { return worker.Status().Outcomes[holdfast.Snoozed] == 3+2+4+4 })
}

func TestStopWaitsForAQueueWithItsOwnSlots(t *testing.T) {
	f := start(t)
	f.add(1)
	ctx, stop := context.WithCancel(f.ctx)
	var worker *holdfast.Worker
	options := holdfast.WorkerOptions{QueueConcurrency: map[string]int{"q": 1}, StopTimeout: patience}
	worker = f.worker(options, func(context.Context, *intJob) error {
		stop()
		f.await(func() bool { return worker.Status().Node == "" })
		return nil
	})
	is(t, worker.Run(ctx), nil)
	equal(t, worker.Status().Outcomes, map[holdfast.Outcome]uint64{holdfast.Done: 1})
}

func TestUnusedSharedSlotsDoNotHideAStuckWorker(t *testing.T) {
	f := start(t)
	f.add(1)
	worker := f.work(holdfast.WorkerOptions{
		QueueConcurrency: map[string]int{"q": 1}, Timeout: time.Millisecond, Grace: time.Millisecond,
	}, func(context.Context, *intJob) error { <-f.ctx.Done(); return nil })
	f.await(func() bool { return worker.Status().Stuck })
	equal(t, worker.Status().Abandoned < 10, true)
}

func TestDrainCoversAQueueWithItsOwnSlots(t *testing.T) {
	t.Parallel()
	node := holdfasttest.StartWithClock(t)
	hf := node.Client()
	worker := holdfast.NewWorker(hf, &holdfast.WorkerOptions{
		Concurrency:      20,
		QueueConcurrency: map[string]int{"reports": 2},
	})
	reports.Handle(worker, render)
	holdfast.Handle(worker, "mail", func(context.Context, *holdfast.Job[any]) error { return nil })
	must(reports.Enqueue(t.Context(), hf, Report{1}, holdfast.Delay(time.Hour)))
	equal(t, node.Drain(worker, nil), holdfasttest.DrainResult{Done: 2})
}

func TestWrongQueueConcurrencyIsRejected(t *testing.T) {
	f := start(t)
	for problem, numbers := range map[string]map[string]int{
		"is 0": {"q": 0}, "is -1": {"q": -1}, "is 10001": {"q": 10_001}, "without a handler": {"qq": 1},
	} {
		options := holdfast.WorkerOptions{QueueConcurrency: numbers}
		worker := f.worker(options, func(context.Context, *intJob) error { return nil })
		is(t, worker.Run(f.ctx), holdfast.ErrInvalid, "QueueConcurrency", problem)
	}
}
