package holdfast_test

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"google.golang.org/protobuf/types/known/durationpb"

	"holdfast.example/holdfast"
	pb "holdfast.example/holdfast/api/holdfastv1"
	"holdfast.example/holdfast/holdfasttest"
)

// scene is a subtest with a queue of the same name, on a node that it shares with other subtests.
type scene struct {
	fixture
	name string

	mu    sync.Mutex
	calls [][]int // The data of each call's jobs.
}

func runScenes(t *testing.T, scenes map[string]func(*scene)) {
	f := start(t)
	for name, run := range scenes {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			run(&scene{fixture: fixture{t, f.ctx, f.node, f.hf}, name: name})
		})
	}
}

func (s *scene) configure(queue *pb.Queue) {
	queue.Name = s.name
	must(s.hf.API().UpdateQueue(s.ctx, &pb.UpdateQueueRequest{Queue: queue}))
}

func (s *scene) counts() *pb.QueueCounts {
	return must(s.hf.API().GetQueue(s.ctx, &pb.GetQueueRequest{Name: s.name})).Counts
}

func (s *scene) await(condition func() bool) {
	s.Helper()
	for deadline := time.Now().Add(patience); !condition(); time.Sleep(10 * time.Millisecond) {
		if time.Now().After(deadline) {
			s.Fatalf("timed out with %v after the calls %v", s.counts(), s.seen())
		}
	}
}

func (s *scene) peek(id uint64) *pb.Job {
	request := &pb.PeekRequest{Target: &pb.PeekRequest_JobId{JobId: id}}
	return must(s.hf.API().Peek(s.ctx, request)).Job
}

// fill adds jobs with the data 0, 1 and so on.
func (s *scene) fill(count int, options ...holdfast.JobOption) []holdfast.Enqueued {
	data := make([]int, count)
	for i := range data {
		data[i] = i
	}
	return must(s.hf.EnqueueMany(s.ctx, s.name, holdfast.Items(data...), options...))
}

type jobsHandler = func(context.Context, []*intJob) error

// worker returns a worker that records its calls.
func (s *scene) worker(
	options holdfast.WorkerOptions, many holdfast.JobsOptions, handler jobsHandler,
) *holdfast.Worker {
	worker := holdfast.NewWorker(s.hf, &options)
	holdfast.HandleJobs(worker, s.name, &many, func(ctx context.Context, jobs []*intJob) error {
		s.mu.Lock()
		s.calls = append(s.calls, dataOf(jobs))
		s.mu.Unlock()
		return handler(ctx, jobs)
	})
	return worker
}

// work runs one call at a time, until the worker has ended the given number of attempts.
func (s *scene) work(attempts, maxJobs int, handler jobsHandler) map[holdfast.Outcome]uint64 {
	many := holdfast.JobsOptions{MaxJobs: maxJobs, MaxWait: 200 * time.Millisecond}
	return s.finish(s.worker(holdfast.WorkerOptions{Concurrency: 1}, many, handler), attempts)
}

func (s *scene) finish(worker *holdfast.Worker, attempts int) map[holdfast.Outcome]uint64 {
	holdfasttest.Work(s, worker)
	s.await(func() bool {
		left := attempts
		for _, count := range worker.Status().Outcomes {
			left -= int(count)
		}
		return left <= 0
	})
	return worker.Status().Outcomes
}

func (s *scene) seen() [][]int {
	s.mu.Lock()
	defer s.mu.Unlock()
	return slices.Clone(s.calls)
}

func dataOf(jobs []*intJob) (data []int) {
	for _, job := range jobs {
		data = append(data, job.Data)
	}
	return data
}

func acceptAll(context.Context, []*intJob) error { return nil }

func failFirst(_ context.Context, jobs []*intJob) error {
	jobs[0].Fail(errBadRow)
	return nil
}

// rejectOne returns err for each call that has the job with the data 1.
func rejectOne(err error) jobsHandler {
	return func(_ context.Context, jobs []*intJob) error {
		if slices.Contains(dataOf(jobs), 1) {
			return err
		}
		return nil
	}
}

type outcomes = map[holdfast.Outcome]uint64

var (
	errBadRow   = errors.New("bad row")
	untilFull   = holdfast.JobsOptions{MaxWait: time.Hour}
	oneAttempt  = &pb.RetryPolicy{MaxAttempts: 1}
	fewRetries  = &pb.RetryPolicy{MaxAttempts: 3, BackoffMin: durationpb.New(time.Hour)}
	slowRetries = &pb.RetryPolicy{BackoffMin: durationpb.New(time.Hour)}
)

func TestJobsAreCollected(t *testing.T) {
	runScenes(t, map[string]func(*scene){
		"backlog_gives_full_calls": func(s *scene) {
			s.fill(1500)
			s.finish(s.worker(holdfast.WorkerOptions{Prefetch: 7}, untilFull, acceptAll), 1500)
			equal(s, len(s.seen()), 15)
			equal(s, s.counts().TotalDeleted, 1500)
		},
		"rest_runs_after_the_wait": func(s *scene) {
			s.fill(5)
			s.work(5, 3, acceptAll)
			equal(s, s.seen(), [][]int{{0, 1, 2}, {3, 4}})
		},
		"no_wait": func(s *scene) {
			s.fill(1)
			many := holdfast.JobsOptions{MaxWait: holdfast.NoWait}
			equal(s, s.finish(s.worker(holdfast.WorkerOptions{}, many, acceptAll), 1)[holdfast.Done], 1)
		},
		"leases_are_renewed_and_ended_jobs_dropped": func(s *scene) {
			jobs := s.fill(2, holdfast.Lease(3*time.Second))
			many := holdfast.JobsOptions{MaxJobs: 3, MaxWait: time.Hour}
			worker := s.worker(holdfast.WorkerOptions{}, many, acceptAll)
			holdfasttest.Work(s, worker)
			s.await(func() bool { return s.counts().Reserved == 2 })
			first := s.peek(jobs[1].ID).LeaseExpireTime.AsTime()
			s.await(func() bool {
				return s.peek(jobs[1].ID).LeaseExpireTime.AsTime().Sub(first) > 100*time.Millisecond
			})
			is(s, s.hf.CancelJob(s.ctx, jobs[0].ID), nil)
			s.await(func() bool { return worker.Status().Outcomes[holdfast.Lost] == 1 })
			must(s.hf.EnqueueMany(s.ctx, s.name, holdfast.Items(2, 3)))
			s.await(func() bool { return worker.Status().Outcomes[holdfast.Done] == 3 })
			equal(s, s.seen(), [][]int{{1, 2, 3}})
		},
		"other_queues_run_and_are_not_hoarded": func(s *scene) {
			other := &scene{fixture: s.fixture, name: "other"}
			s.fill(50)
			worker := s.worker(holdfast.WorkerOptions{Concurrency: 1}, untilFull, acceptAll)
			holdfast.Handle(worker, "other", func(context.Context, *intJob) error {
				// One job runs, and a few more may be settling.
				equal(s, other.counts().Reserved <= 3, true)
				return nil
			})
			equal(s, worker.Queues(), []string{"other", s.name})
			holdfasttest.Work(s, worker)
			s.await(func() bool { return s.counts().Reserved == 50 })
			other.fill(20)
			s.await(func() bool { return worker.Status().Outcomes[holdfast.Done] == 20 })
			equal(s, len(s.seen()), 0)
		},
		"stop_returns_collected_jobs_and_waits_for_calls": func(s *scene) {
			s.fill(5)
			ctx, stop := context.WithCancel(s.ctx)
			many := holdfast.JobsOptions{MaxJobs: 3, MaxWait: time.Hour}
			worker := s.worker(holdfast.WorkerOptions{}, many, func(context.Context, []*intJob) error {
				s.await(func() bool { return s.counts().Reserved == 5 })
				stop()
				s.await(func() bool { return s.counts().Ready == 2 })
				return nil
			})
			is(s, worker.Run(ctx), nil)
			ended := worker.Status().Outcomes
			// A returned job may arrive again before the node has stopped pushing.
			equal(s, ended, outcomes{holdfast.Done: 3, holdfast.Snoozed: max(ended[holdfast.Snoozed], 2)})
			equal(s, s.counts().Ready, 2)
			equal(s, s.counts().TotalFailed, 0)
		},
	})
}

func TestOneBadJobCannotBuryTheOthers(t *testing.T) {
	// The jobs run again under their first leases, so there are only three attempts.
	runsAgain := func(policy *pb.RetryPolicy, err error, want outcomes) func(*scene) {
		return func(s *scene) {
			s.configure(&pb.Queue{RetryPolicy: policy})
			s.fill(3)
			equal(s, s.work(3, 3, rejectOne(err)), want)
			equal(s, s.seen(), [][]int{{0, 1, 2}, {0}, {1}, {2}})
		}
	}
	countsAFailure := func(err error, want outcomes) func(*scene) {
		return func(s *scene) {
			s.configure(&pb.Queue{RetryPolicy: fewRetries})
			s.fill(5)
			equal(s, s.work(10, 5, rejectOne(err)), want)
			equal(s, len(s.seen()), 6)
		}
	}
	oneBuried := outcomes{holdfast.Done: 2, holdfast.Buried: 1}
	oneFailed := outcomes{holdfast.Done: 2, holdfast.Failed: 1}
	runScenes(t, map[string]func(*scene){
		"bury": runsAgain(slowRetries, holdfast.Bury(errBadRow), oneBuried),
		"skip": runsAgain(slowRetries, holdfast.Skip(), outcomes{holdfast.Done: 3}),
		"bury_with_a_limit": countsAFailure(holdfast.Bury(errBadRow),
			outcomes{holdfast.Failed: 5, holdfast.Done: 4, holdfast.Buried: 1}),
		"skip_with_a_limit": countsAFailure(holdfast.Skip(),
			outcomes{holdfast.Failed: 5, holdfast.Done: 5}),
		"one_attempt": func(s *scene) {
			var log *logBuffer
			s.fixture, log = s.logged()
			s.configure(&pb.Queue{RetryPolicy: oneAttempt})
			s.fill(3)
			equal(s, s.work(3, 3, rejectOne(errBadRow)), oneFailed)
			equal(s, s.seen(), [][]int{{0}, {1}, {2}})
			equal(s, log.count("[bulk_runs_alone]"), 1)
		},
		"one_attempt_in_the_worker": func(s *scene) {
			s.fill(3)
			worker := s.worker(holdfast.WorkerOptions{MaxAttempts: 1}, untilFull, rejectOne(errBadRow))
			equal(s, s.finish(worker, 3), oneBuried)
			equal(s, len(slices.Concat(s.seen()...)), 3)
		},
		"calls_grow_after_an_outage": func(s *scene) {
			s.configure(&pb.Queue{RetryPolicy: fewRetries})
			s.fill(31)
			for _, job := range must(s.hf.API().Reserve(s.ctx,
				&pb.ReserveRequest{Queues: []string{s.name}, MaxJobs: 31})).Jobs {
				must(s.hf.API().Release(s.ctx, &pb.ReleaseRequest{
					Leases: []*pb.Lease{job.Lease}, Delay: durationpb.New(0),
					Mode: pb.ReleaseMode_RELEASE_MODE_FAIL,
				}))
			}
			many := holdfast.JobsOptions{MaxJobs: 8, MaxWait: time.Hour}
			options := holdfast.WorkerOptions{Concurrency: 1}
			s.finish(s.worker(options, many, func(_ context.Context, jobs []*intJob) error {
				if jobs[0].Data == 15 {
					return errBadRow
				}
				return nil
			}), 30)
			var sizes []int
			for _, call := range s.seen() {
				sizes = append(sizes, len(call))
			}
			equal(s, sizes, []int{1, 2, 4, 8, 8, 1, 2, 4})
		},
		"ttl_before_the_retry": func(s *scene) {
			s.configure(&pb.Queue{RetryPolicy: slowRetries})
			s.fill(3, holdfast.TTL(10*time.Minute))
			equal(s, s.work(3, 3, rejectOne(errBadRow)), oneFailed)
		},
		"timeout_after_the_policy_became_stricter": func(s *scene) {
			s.fill(3)
			options := holdfast.WorkerOptions{Timeout: 2 * time.Second}
			many := holdfast.JobsOptions{MaxJobs: 3, MaxWait: time.Hour}
			worker := s.worker(options, many, func(ctx context.Context, jobs []*intJob) error {
				if len(jobs) > 1 {
					is(s, jobs[0].FollowUp(ctx, s.name, 9), nil) // The failed call drops it.
					s.configure(&pb.Queue{RetryPolicy: oneAttempt})
					<-ctx.Done()
					jobs[2].Fail(ctx.Err())
				}
				return nil
			})
			equal(s, s.finish(worker, 3), outcomes{holdfast.Done: 3})
			equal(s, s.counts().TotalEnqueued, 3)
		},
		"error_fails_all_and_last_attempts_run_alone": func(s *scene) {
			atOnce := &pb.RetryPolicy{MaxAttempts: 2, BackoffMin: durationpb.New(0)}
			s.configure(&pb.Queue{RetryPolicy: atOnce})
			s.fill(3)
			equal(s, s.work(6, 3, rejectOne(errBadRow)), outcomes{holdfast.Done: 2, holdfast.Failed: 4})
			equal(s, len(s.seen()), 4)
			equal(s, s.counts().Buried, 1)
		},
		"snooze_returns_all": func(s *scene) {
			s.fill(3)
			equal(s, s.work(3, 3, rejectOne(holdfast.Snooze(time.Hour))), outcomes{holdfast.Snoozed: 3})
			equal(s, len(s.seen()), 1)
		},
		"undecodable_job_fails_alone": func(s *scene) {
			s.configure(&pb.Queue{RetryPolicy: slowRetries})
			must(s.hf.EnqueueMany(s.ctx, s.name, holdfast.Items[any](0, "one", 2)))
			equal(s, s.work(3, 3, acceptAll), oneFailed)
			equal(s, s.seen(), [][]int{{0, 2}})
		},
	})
}

func TestEachJobOfACallHasItsOwnEnd(t *testing.T) {
	runScenes(t, map[string]func(*scene){
		"fail_and_results": func(s *scene) {
			s.configure(&pb.Queue{RetryPolicy: slowRetries})
			added := s.fill(4, holdfast.KeepFinished(time.Hour))
			equal(s, s.work(4, 4, func(ctx context.Context, jobs []*intJob) error {
				jobs[0].Fail(nil)
				jobs[0].SetResult("zero")
				jobs[1].Fail(holdfast.Skip())
				jobs[1].Fail(errBadRow)
				jobs[1].Log("row 1")
				jobs[2].Fail(holdfast.Bury(errBadRow))
				jobs[3].Fail(holdfast.Snooze(time.Hour))
				return nil
			}), outcomes{holdfast.Done: 1, holdfast.Failed: 1, holdfast.Buried: 1, holdfast.Snoozed: 1})
			equal(s, must(holdfast.Wait[string](s.ctx, s.hf, added[0].ID, nil)), "zero")
			record := s.peek(added[1].ID).FailureRecords[0]
			equal(s, []string{record.Message, record.Stack}, []string{"bad row", "Log:\nrow 1"})
		},
		"fail_in_a_single_handler": func(s *scene) {
			handler := func(_ context.Context, job *intJob) error {
				job.Fail(holdfast.Bury(errBadRow))
				return nil
			}
			options := holdfast.WorkerOptions{Middleware: []holdfast.Middleware{rescue}}
			outcome, cause := s.outcome(s.name, 1, options, handler)
			equal(s, outcome, holdfast.Buried)
			is(s, cause, errBadRow)
		},
		"cancelled_job_is_marked": func(s *scene) {
			s.fill(2)
			equal(s, s.work(2, 2, func(ctx context.Context, jobs []*intJob) error {
				is(s, s.hf.CancelJob(ctx, jobs[0].ID), nil)
				s.await(func() bool { return jobs[0].Err() != nil })
				is(s, jobs[0].Err(), holdfast.ErrJobCancelled)
				return errors.Join(ctx.Err(), jobs[1].Err())
			}), outcomes{holdfast.Done: 1, holdfast.Lost: 1})
		},
		"context_ends_with_the_last_job": func(s *scene) {
			s.fill(2)
			equal(s, s.work(2, 2, func(ctx context.Context, jobs []*intJob) error {
				for _, job := range jobs {
					is(s, s.hf.CancelJob(s.ctx, job.ID), nil)
				}
				<-ctx.Done()
				is(s, context.Cause(ctx), holdfast.ErrJobCancelled)
				return nil
			}), outcomes{holdfast.Lost: 2})
		},
	})
}

func TestCallKeepsTheOrderOfARun(t *testing.T) {
	configure := func(s *scene) {
		s.configure(&pb.Queue{
			GroupRuns: true, GroupFailure: pb.GroupFailure_GROUP_FAILURE_WAIT, RetryPolicy: slowRetries,
		})
	}
	runScenes(t, map[string]func(*scene){
		"failed_job_returns_the_later_ones": func(s *scene) {
			configure(s)
			s.fill(5, holdfast.Group("g"))
			must(s.hf.Enqueue(s.ctx, s.name, 9, holdfast.Group("h")))
			equal(s, s.work(6, 6, func(_ context.Context, jobs []*intJob) error {
				jobs[slices.Index(dataOf(jobs), 2)].Fail(errBadRow)
				return nil
			}), outcomes{holdfast.Done: 3, holdfast.Failed: 1, holdfast.Snoozed: 2})
			equal(s, s.counts().Ready, 2)
		},
		"shared_error_delays_the_whole_run": func(s *scene) {
			configure(s)
			s.fill(4, holdfast.Group("g"))
			many := holdfast.JobsOptions{MaxJobs: 4, MaxWait: time.Hour}
			equal(s, s.finish(s.worker(holdfast.WorkerOptions{}, many, rejectOne(errBadRow)), 4),
				outcomes{holdfast.Failed: 4})
			equal(s, s.counts().Delayed, 4)
		},
		"shared_error_counts_for_the_whole_run": func(s *scene) {
			twice := &pb.RetryPolicy{MaxAttempts: 2, BackoffMin: slowRetries.BackoffMin}
			const next = pb.GroupFailure_GROUP_FAILURE_NEXT
			s.configure(&pb.Queue{GroupRuns: true, GroupFailure: next, RetryPolicy: twice})
			s.fill(4, holdfast.Group("g"))
			many := holdfast.JobsOptions{MaxJobs: 4, MaxWait: time.Hour}
			holdfasttest.Work(s, s.worker(holdfast.WorkerOptions{}, many, rejectOne(errBadRow)))
			s.await(func() bool { return s.counts().TotalDeleted == 3 })
			equal(s, s.seen(), [][]int{{0, 1, 2, 3}, {0}, {1}, {2}, {3}})
			equal(s, s.counts().Buried, 1)
		},
		"undecodable_job_hides_the_later_ones": func(s *scene) {
			configure(s)
			must(s.hf.EnqueueMany(s.ctx, s.name, holdfast.Items[any](0, "one", 2), holdfast.Group("g")))
			s.work(3, 3, acceptAll)
			equal(s, s.seen(), [][]int{{0}})
		},
		"long_run_spans_calls_and_a_retry": func(s *scene) {
			configure(s)
			s.fill(12, holdfast.Group("g"))
			var done []int
			many := holdfast.JobsOptions{MaxJobs: 3, MaxWait: holdfast.NoWait}
			handler := func(_ context.Context, jobs []*intJob) error {
				s.mu.Lock()
				defer s.mu.Unlock()
				for _, job := range jobs {
					if job.Data == 4 && job.Failures == 0 {
						job.Fail(holdfast.Retry(errBadRow).After(0))
						break
					}
					done = append(done, job.Data)
				}
				return nil
			}
			worker := s.worker(holdfast.WorkerOptions{Prefetch: 9}, many, handler)
			holdfasttest.Work(s, worker)
			s.await(func() bool { return worker.Status().Outcomes[holdfast.Done] == 12 })
			equal(s, done, []int{0, 1, 2, 3, 4, 5, 6, 7, 8, 9, 10, 11})
		},
		// A job that was dropped between two runs of a group once made them independent.
		"failed_job_returns_a_later_run_in_its_call": func(s *scene) {
			configure(s)
			first := s.fill(2, holdfast.Group("g"), holdfast.Priority(5))
			many := holdfast.JobsOptions{MaxJobs: 3, MaxWait: time.Hour}
			worker := s.worker(holdfast.WorkerOptions{}, many, failFirst)
			holdfasttest.Work(s, worker)
			s.await(func() bool { return s.counts().Reserved == 2 })
			is(s, s.hf.CancelJob(s.ctx, first[1].ID), nil)
			s.await(func() bool { return worker.Status().Outcomes[holdfast.Lost] == 1 })
			s.fill(1, holdfast.Group("g"), holdfast.Priority(1))
			s.fill(1) // Fills the call.
			s.await(func() bool {
				ended := worker.Status().Outcomes
				return ended[holdfast.Done]+ended[holdfast.Snoozed] == 2
			})
			equal(s, worker.Status().Outcomes[holdfast.Done], 1)
		},
		"group_without_runs_has_no_order": func(s *scene) {
			s.configure(&pb.Queue{RetryPolicy: slowRetries})
			s.fill(3, holdfast.Group("g"))
			equal(s, s.work(3, 3, failFirst), outcomes{holdfast.Done: 2, holdfast.Failed: 1})
		},
	})
}

func TestHandleJobsRejectsWhatCannotWork(t *testing.T) {
	plain := holdfast.MustConnect("127.0.0.1:1")
	defer plain.Close()
	hooked := holdfast.MustConnect("127.0.0.1:1", holdfast.WithHooks(holdfast.Hooks{Work: rescue}))
	defer hooked.Close()
	taken := holdfast.NewWorker(plain, nil)
	holdfast.HandleJobs(taken, "q", nil, acceptAll)
	wrapped := &holdfast.WorkerOptions{Middleware: []holdfast.Middleware{rescue}}
	for want, c := range map[string]struct {
		worker  *holdfast.Worker
		options holdfast.JobsOptions
	}{
		"MaxJobs is 1001":     {holdfast.NewWorker(plain, nil), holdfast.JobsOptions{MaxJobs: 1001}},
		"MaxWait is 5ns":      {holdfast.NewWorker(plain, nil), holdfast.JobsOptions{MaxWait: 5}},
		"Middleware":          {worker: holdfast.NewWorker(plain, wrapped)},
		"WithJobsHook":        {worker: holdfast.NewWorker(hooked, nil)},
		"exactly one handler": {worker: taken},
	} {
		func() {
			defer func() {
				if got := fmt.Sprint(recover()); !strings.Contains(got, want) {
					t.Errorf("got the panic %q, want %q", got, want)
				}
			}()
			holdfast.HandleJobs(c.worker, "q", &c.options, acceptAll)
		}()
	}
}
