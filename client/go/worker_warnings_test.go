package holdfast_test

import (
	"context"
	"errors"
	"testing"
	"time"

	"google.golang.org/protobuf/types/known/durationpb"

	"holdfast.example/holdfast"
	pb "holdfast.example/holdfast/api/holdfastv1"
	"holdfast.example/holdfast/holdfasttest"
)

type workerOptions = holdfast.WorkerOptions

func attempts(limit uint32) *pb.RetryPolicy {
	return &pb.RetryPolicy{MaxAttempts: limit, BackoffMin: durationpb.New(time.Hour)}
}

func returning(err error) func(context.Context, *intJob) error {
	return func(context.Context, *intJob) error { return err }
}

// warningsOf runs one job with a new client and an empty queue, and counts a code in the log.
func (f fixture) warningsOf(
	code string, options workerOptions, handler func(context.Context, *intJob) error,
) int {
	f, log := f.logged()
	_, _ = f.outcome("q", 1, options, handler)
	must(f.hf.DeleteQueue(f.ctx, "q"))
	return log.count("[" + code + "]")
}

func TestLowerLimitAppliesAndMakesADeadLetter(t *testing.T) {
	f := start(t)
	for queues, workers := range map[uint32]int{7: 1, 1: 7} {
		f.configure(&pb.Queue{DeadLetterQueue: "dead", RetryPolicy: attempts(queues)})
		_, _ = f.outcome("q", 1, workerOptions{MaxAttempts: workers}, returning(errors.New("down")))
		letters := must(f.hf.Reserve(f.ctx, &holdfast.ReserveOptions{Wait: patience}, "dead"))
		equal(t, must(f.hf.GetJob(f.ctx, letters[0].ID)).Origin.Reason, "attempts")
	}
}

func TestLongerBackoffApplies(t *testing.T) {
	f := start(t)
	for queues, workers := range map[time.Duration]time.Duration{time.Hour: 0, 0: time.Hour} {
		policy := &pb.RetryPolicy{MaxAttempts: 7, BackoffMin: durationpb.New(queues)}
		f.configure(&pb.Queue{RetryPolicy: policy})
		options := workerOptions{Backoff: func(int) time.Duration { return workers }}
		var id uint64
		_, _ = f.outcome("q", 1, options, func(_ context.Context, job *intJob) error {
			id = job.ID
			return errors.New("down")
		})
		equal(t, time.Until(must(f.hf.GetJob(f.ctx, id)).ReadyAt) > 50*time.Minute, true)
	}
}

func TestMiddlewareThatSwallowsAnErrorWarns(t *testing.T) {
	f := start(t)
	warnings := func(afterError func(context.Context, nextFunc) error) int {
		middleware := func(ctx context.Context, _ *holdfast.RawJob, next nextFunc) error {
			_ = next(ctx)
			return afterError(ctx, next)
		}
		options, once := workerOptions{Middleware: []holdfast.Middleware{middleware}}, errors.New("x")
		return f.warningsOf("error_swallowed", options, func(context.Context, *intJob) (err error) {
			err, once = once, nil
			return err
		})
	}
	equal(t, warnings(func(context.Context, nextFunc) error { return nil }), 1)
	equal(t, warnings(func(context.Context, nextFunc) error { return holdfast.Skip() }), 0)
	equal(t, warnings(func(context.Context, nextFunc) error { return errors.New("other") }), 0)
	equal(t, warnings(func(ctx context.Context, next nextFunc) error { return next(ctx) }), 0)
}

func TestUseOfAJobThatIsDoneWarns(t *testing.T) {
	node := start(t)
	for _, use := range []func(*intJob){
		func(j *intJob) { j.Progress(0.5, "") },
		func(j *intJob) { j.SetResult(1) },
		func(j *intJob) { _ = j.FollowUp(t.Context(), "next", 1) },
	} {
		for want, end := range []error{holdfast.Bury(errors.New("no")), nil} {
			f, log := node.logged()
			var kept *intJob
			_, _ = f.outcome("q", 1, workerOptions{}, func(_ context.Context, j *intJob) error {
				kept = j
				use(j)
				return end
			})
			equal(t, log.count("[work_left_running]"), 0)
			use(kept)
			equal(t, log.count("[work_left_running]"), want)
		}
	}
}

func TestSnoozeWarnsOnlyAfterTheTimeout(t *testing.T) {
	const code = "snooze_after_timeout"
	f, snooze := start(t), holdfast.Snooze(time.Hour)
	for verdict, want := range map[holdfast.Verdict]int{snooze: 1, holdfast.Retry(nil): 0} {
		late := func(ctx context.Context, _ *intJob) error { <-ctx.Done(); return verdict }
		equal(t, f.warningsOf(code, workerOptions{Timeout: time.Millisecond}, late), want)
	}
	equal(t, f.warningsOf(code, workerOptions{}, returning(snooze)), 0)
}

func TestResultThatCannotBeStoredWarns(t *testing.T) {
	f := start(t)
	for size, want := range map[int]int{256 << 10: 0, 256<<10 + 1: 1} {
		f.configure(&pb.Queue{KeepFinished: durationpb.New(time.Hour)})
		handler := func(_ context.Context, j *intJob) error {
			j.SetResult(make([]byte, size))
			return nil
		}
		equal(t, f.warningsOf("result_lost", workerOptions{}, handler), want)
	}
}

func TestPrefetchWarnsOnlyForAQueueWithARate(t *testing.T) {
	f, log := start(t).logged()
	limited := &pb.Queue{MaxRate: &pb.RateLimit{Jobs: 10}}
	f.configure(limited)
	equal(t, f.warningsOf("prefetch_with_rate", workerOptions{}, returning(nil)), 0)
	f.configure(limited)
	must(f.hf.Enqueue(f.ctx, "checked.first", 1))
	worker := f.worker(workerOptions{Prefetch: 5}, returning(nil))
	holdfast.Handle(worker, "checked.first", returning(nil))
	holdfasttest.Work(t, worker)
	f.await(func() bool { return log.count("queue q: The worker's Prefetch is 5.") > 0 })
	equal(t, log.count("[prefetch_with_rate]"), 1)
}

func TestWorkerThatNothingCanStopWarns(t *testing.T) {
	f, log := start(t).logged()
	equal(t, f.warningsOf("no_signal_handler", workerOptions{}, returning(nil)), 0)
	f.hf.Close()
	is(t, f.worker(workerOptions{}, returning(nil)).Run(context.Background()), holdfast.ErrClosed)
	equal(t, log.count("[no_signal_handler]"), 1)
}

func TestWaitWarnsOnlyIfItsHandlerSharesTheSlots(t *testing.T) {
	f, log := start(t).logged()
	options := workerOptions{QueueConcurrency: map[string]int{"apart": 1}}
	worker := f.worker(options, func(ctx context.Context, job *intJob) error {
		queue := []string{"apart", "shared", "keyed"}[job.Data]
		if queue != "keyed" {
			_, err := holdfast.EnqueueAndWait[any](ctx, f.hf, queue, 1)
			return err
		}
		must(f.hf.Enqueue(ctx, queue, 1, holdfast.DedupKey("key"), holdfast.KeepFinished(time.Hour)))
		_, err := holdfast.WaitByKey[any](ctx, f.hf, queue, "key", nil)
		return err
	})
	holdfast.Handle(worker, "apart", returning(nil))
	holdfast.Handle(worker, "shared", returning(nil))
	holdfast.Handle(worker, "keyed", func(context.Context, *intJob) error {
		if log.count("queue keyed: ") == 0 {
			return holdfast.Snooze(10 * time.Millisecond)
		}
		return nil
	})
	holdfasttest.Work(t, worker)
	for n := range 3 {
		must(holdfast.EnqueueAndWait[any](f.ctx, f.hf, "q", n))
		equal(t, log.count("[wait_for_own_worker]"), n)
	}
}

func TestEnqueueWarnsOnlyIfAReplayRepeatsIt(t *testing.T) {
	f := start(t)
	for how, want := range map[string]int{
		"one": 1, "many": 1, "key": 1,
		"window": 0, "step": 0, "step with the handler's context": 0, "no wait": 0,
	} {
		f, log := f.logged()
		add := func(ctx context.Context, options ...holdfast.JobOption) (uint64, error) {
			job, err := f.hf.Enqueue(ctx, "mail", 1, options...)
			return job.ID, err
		}
		_, _ = f.outcome("q", 1, workerOptions{}, func(ctx context.Context, job *intJob) error {
			switch how {
			case "one":
				must(add(ctx))
			case "many":
				must(f.hf.EnqueueMany(ctx, "mail", holdfast.Items(1, 2)))
			case "key":
				must(add(ctx, holdfast.DedupKey("key")))
			case "window":
				must(add(ctx, holdfast.DedupKey("lasting"), holdfast.DedupWindow(2*time.Hour)))
			case "no wait":
				must(add(ctx))
				return nil
			default:
				must(holdfast.Step(ctx, job, "add", func(own context.Context) (uint64, error) {
					if how == "step" {
						return add(own)
					}
					return add(ctx)
				}))
			}
			return holdfast.Sleep(ctx, job, time.Hour)
		})
		must(f.hf.DeleteQueue(f.ctx, "q"))
		if got := log.count("[enqueue_outside_step]"); got != want {
			t.Errorf("%s: got %d warnings, want %d", how, got, want)
		}
	}
}
