package holdfast_test

import (
	"context"
	"fmt"
	"runtime"
	"sync"
	"testing"
	"time"

	"google.golang.org/protobuf/types/known/durationpb"

	"holdfast.example/holdfast"
	pb "holdfast.example/holdfast/api/holdfastv1"
)

func TestStopGivesUnfinishedJobsBackWithoutAFailure(t *testing.T) {
	f := start(t)
	must(f.hf.EnqueueMany(f.ctx, "q", holdfast.Items(1, 2, 3, 4, 5)))
	ctx, stop := context.WithCancel(f.ctx)
	options := holdfast.WorkerOptions{Concurrency: 1, Prefetch: 2, StopTimeout: time.Millisecond}
	worker := f.worker(options, func(ctx context.Context, job *intJob) error {
		equal(t, job.Data, 1)
		f.await(func() bool { return f.queue().Counts.Reserved == 3 })
		stop()
		<-ctx.Done()
		is(t, context.Cause(ctx), holdfast.ErrStopping)
		return nil
	})
	is(t, worker.Run(ctx), nil)
	f.await(func() bool { return worker.Status().Outcomes[holdfast.Snoozed] == 3 })
	equal(t, f.queue().Counts.Ready, 5)
	equal(t, f.queue().Counts.TotalFailed, 0)
}

func TestHandlerGetsTypedAttributesAndTheEnvelope(t *testing.T) {
	f := start(t)
	f.add(1, holdfast.TypedAttribute("icon", "Binary", []byte("replaced")),
		holdfast.TypedAttribute("icon", "Binary.png", []byte{0, 255}),
		func(s *pb.JobSpec) error { s.Envelope = &pb.JobEnvelope{TraceHeader: "t"}; return nil })
	jobs := make(chan *intJob, 1)
	f.work(holdfast.WorkerOptions{}, func(_ context.Context, job *intJob) error {
		jobs <- job
		return nil
	})
	f.await(func() bool { return len(jobs) > 0 })
	job := <-jobs
	icon := job.TypedAttributes[0]
	equal(t, []string{icon.Name, icon.Type, string(icon.Value), job.Envelope.GetTraceHeader()},
		[]string{"icon", "Binary.png", "\x00\xff", "t"})
}

func TestCancelledJobEndsItsHandlerAndItsWait(t *testing.T) {
	f := start(t)
	var log logBuffer
	f.hf = f.node.Client(holdfast.WithLogger(log.logger()))
	worker := f.work(holdfast.WorkerOptions{}, func(ctx context.Context, job *intJob) error {
		is(t, f.hf.CancelJob(f.ctx, job.ID), nil)
		if job.Data == 1 { // The other job races with the notice of its cancellation.
			<-ctx.Done()
			is(t, context.Cause(ctx), holdfast.ErrJobCancelled)
			is(t, context.Cause(ctx), holdfast.ErrLeaseLost)
		}
		return nil
	})
	for n := range 2 {
		_, err := holdfast.EnqueueAndWait[any](f.ctx, f.hf, "q", n)
		is(t, err, holdfast.ErrJobFailed, "cancelled")
	}
	f.await(func() bool { return worker.Status().Outcomes[holdfast.Lost] == 2 })
	equal(t, log.count("job cancelled"), 2)
	equal(t, log.count("may run again"), 0)
}

func TestReleasedJobIsLostAndNotCancelled(t *testing.T) {
	f := start(t)
	var log logBuffer
	f.hf = f.node.Client(holdfast.WithLogger(log.logger()))
	f.add(1, holdfast.Lease(2*time.Second))
	worker := f.work(holdfast.WorkerOptions{}, func(ctx context.Context, job *intJob) error {
		must(f.hf.API().Release(f.ctx, &pb.ReleaseRequest{
			Leases: []*pb.Lease{{JobId: job.ID, Token: job.Token}}, Delay: durationpb.New(time.Hour),
		}))
		<-ctx.Done()
		equal(t, context.Cause(ctx), holdfast.ErrLeaseLost)
		return nil
	})
	f.await(func() bool { return worker.Status().Outcomes[holdfast.Lost] == 1 })
	equal(t, log.count("may run again"), 1)
}

func TestRunKeepsItsOrderAcrossAFailure(t *testing.T) {
	f := start(t)
	f.configure(&pb.Queue{GroupRuns: true, GroupFailure: pb.GroupFailure_GROUP_FAILURE_WAIT})
	must(f.hf.EnqueueMany(f.ctx, "q", holdfast.Items(1, 2, 3, 4), holdfast.Group("g")))
	var order []int
	worker := f.work(holdfast.WorkerOptions{}, func(_ context.Context, job *intJob) error {
		order = append(order, job.Data)
		if job.Data == 2 && job.Failures == 0 {
			return fmt.Errorf("wrapped: %w", holdfast.Retry(nil).After(0))
		}
		return nil
	})
	f.await(func() bool { return worker.Status().Outcomes[holdfast.Done] == 4 })
	equal(t, order, []int{1, 2, 2, 3, 4})
}

func TestGroupWithoutRunsIsConcurrent(t *testing.T) {
	f := start(t)
	must(f.hf.EnqueueMany(f.ctx, "q", holdfast.Items(1, 2, 3), holdfast.Group("g")))
	worker := f.work(holdfast.WorkerOptions{}, func(context.Context, *intJob) error {
		<-t.Context().Done()
		return nil
	})
	f.await(func() bool { return worker.Status().Running == 3 })
}

func TestLowerOfTheWorkersAndTheQueuesLimitsApplies(t *testing.T) {
	f := start(t)
	attempts := func() uint32 {
		_, err := holdfast.EnqueueAndWait[any](f.ctx, f.hf, "q", "no number")
		is(t, err, holdfast.ErrJobFailed, "could not decode the body as int")
		return err.(*holdfast.WaitError).Job.Attempts
	}
	f.work(holdfast.WorkerOptions{
		MaxAttempts: 2,
		Backoff:     func(int) time.Duration { return 0 },
		OnOutcome:   func(*holdfast.RawJob, holdfast.Outcome, error) { panic("harmless") },
	}, func(context.Context, *intJob) error { return nil })
	equal(t, attempts(), 2)
	f.configure(&pb.Queue{RetryPolicy: &pb.RetryPolicy{MaxAttempts: 1}})
	equal(t, attempts(), 1)
}

func TestMiddlewareAndFollowUpsCannotLoseAJob(t *testing.T) {
	f := start(t)
	f.configure(&pb.Queue{RetryPolicy: &pb.RetryPolicy{MaxAttempts: 1}})
	middleware := func(
		ctx context.Context, job *holdfast.RawJob, next func(context.Context) error,
	) error {
		if job.Group == "skip" {
			return holdfast.Skip()
		}
		if job.Group != "forget" {
			var inner sync.WaitGroup
			inner.Go(func() { _ = next(ctx) })
			inner.Wait()
		}
		return nil
	}
	options := holdfast.WorkerOptions{Middleware: []holdfast.Middleware{middleware}}
	f.work(options, func(ctx context.Context, job *intJob) error {
		is(t, job.FollowUp(ctx, "next", make([]byte, 2<<20)), nil) // Too large for this server.
		if job.Group == "exit" {
			runtime.Goexit()
		}
		if job.Group == "rescue" {
			panic("this drops the follow-up")
		}
		return nil
	})
	run := func(group string) error {
		_, err := holdfast.EnqueueAndWait[any](f.ctx, f.hf, "q", 1, holdfast.Group(group))
		return err
	}
	is(t, run("skip"), nil)
	is(t, run("rescue"), nil)
	is(t, run("forget"), holdfast.ErrJobFailed, "without waiting for next")
	is(t, run("exit"), holdfast.ErrJobFailed, "without waiting for next")
	is(t, run("chain"), holdfast.ErrJobFailed, "refused the job's follow-ups")
}

func TestRunSaysWhyItCannotGoOn(t *testing.T) {
	f := start(t)
	hang := func(context.Context, *intJob) error { <-t.Context().Done(); return nil }
	is(t, f.worker(holdfast.WorkerOptions{Timeout: 30}, hang).Run(f.ctx), holdfast.ErrInvalid, "30ns")

	worker := f.worker(holdfast.WorkerOptions{}, hang)
	holdfast.Handle(worker, "bad name", hang)
	is(t, worker.Run(f.ctx), holdfast.ErrInvalid, "queues")

	must(holdfast.Queue[int]("q").EnqueueMany(f.ctx, f.hf, make([]int, 11)))
	timeouts := map[string]time.Duration{"q": time.Millisecond}
	worker = f.worker(holdfast.WorkerOptions{QueueTimeouts: timeouts, Grace: time.Millisecond}, hang)
	is(t, worker.Run(f.ctx), holdfast.ErrStuck)
	equal(t, worker.Status().Stuck, true)

	f.hf.Close()
	is(t, f.worker(holdfast.WorkerOptions{}, hang).Run(f.ctx), holdfast.ErrClosed)
}
