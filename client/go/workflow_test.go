package holdfast_test

import (
	"context"
	"errors"
	"fmt"
	"strings"
	"sync"
	"testing"
	"time"

	"holdfast.example/holdfast"
	pb "holdfast.example/holdfast/api/holdfastv1"
	"holdfast.example/holdfast/holdfasttest"
)

const day = 24 * time.Hour

type (
	textJob = holdfast.Job[string]
	drained = holdfasttest.DrainResult
)

func double(_ context.Context, job *intJob) (int, error) { return 2 * job.Data, nil }

func TestVideoPipelineNeedsOnlyOneSlot(t *testing.T) {
	f := startFlows(t)
	f.options.Concurrency = 1
	f.handlers = append(f.handlers, func(w *holdfast.Worker) { holdfast.Handle(w, "q", video) })
	on(f, "transcode", func(_ context.Context, job *textJob) (string, error) {
		return fmt.Sprintln(job.Data, job.StepName, job.ParentID, job.Group, job.Priority), nil
	})
	on(f, "publish", func(_ context.Context, job *holdfast.Job[[]string]) (string, error) {
		return strings.Join(job.Data, ""), nil
	})
	id := f.root("v", holdfast.Group("anna"), holdfast.Priority(7))
	equal(t, f.drain(), drained{Done: 4})
	hasResult(f, id, fmt.Sprintf("v1 transcode[0] %d anna 7\nv2 transcode[1] %[1]d anna 7\n", id))
	equal(t, len(must(f.hf.ListSteps(f.ctx, id))), 7)
}

func TestDiamondWakesForEachAwaitedBranch(t *testing.T) {
	f := startFlows(t)
	on(f, "double", double)
	on(f, "nested", func(ctx context.Context, job *intJob) (int, error) {
		return holdfast.Call[int](ctx, job, "double", job.Data+int(job.Priority)).Result()
	})
	on(f, "q", func(ctx context.Context, job *intJob) ([]int, error) {
		is(t, job.FollowUp(ctx, "next", 0), nil)
		dump, err := holdfast.Call[int](ctx, job, "double", job.Data).Result()
		if err != nil {
			return nil, err
		}
		left := holdfast.Call[int](ctx, job, "double", dump)
		right := holdfast.Call[int](ctx, job, "nested", dump, holdfast.Priority(10), holdfast.Delay(day))
		a, errLeft := left.Result()
		b, errRight := right.Result()
		if err := errors.Join(errLeft, errRight); err != nil {
			return nil, err
		}
		return holdfast.Map[int](ctx, job, "double", []int{a, b}).Result()
	})
	on(f, "next", double)
	id := f.root(1)
	equal(t, f.drain(), drained{Done: 8})
	hasResult(f, id, []int{8, 48})
	equal(t, f.runs, map[string]int{"q": 5, "double": 5, "nested": 2, "next": 1})
}

func TestApprovalIsAnsweredCancelledOrTimesOut(t *testing.T) {
	f := startFlows(t)
	on(f, "q", func(ctx context.Context, job *intJob) (string, error) {
		answer, err := holdfast.Call[string](ctx, job, "approvals", f.count("order"),
			holdfast.StepName("manager"), holdfast.TTL(3*day)).Result()
		if failed, ok := errors.AsType[*holdfast.ChildFailed](err); ok {
			return failed.Outcome, nil
		}
		return answer, err
	})
	key := func(id uint64) holdfast.ChildKey {
		return holdfast.ChildKey{Queue: "approvals", ParentID: id, Step: "manager"}
	}
	byKey, byID, cancelled, ignored := f.root(1), f.root(2), f.root(3), f.root(4)
	equal(t, f.drain(), drained{Left: 4})
	equal(t, f.queue().Counts.Suspended, 4)

	// A kicked parent sends its child again, which must not arrive twice.
	f.kick(byKey)
	equal(t, f.drain(), drained{Left: 4})
	equal(t, f.runs["q"], 5)
	equal(t, must(f.hf.API().GetQueue(f.ctx, &pb.GetQueueRequest{Name: "approvals"})).Counts.Ready, 4)

	is(t, f.hf.FinishChild(f.ctx, key(byKey), make(chan int)), holdfast.ErrInvalid)
	is(t, f.hf.FinishChild(f.ctx, key(byKey), "yes"), nil)
	is(t, f.hf.FinishChild(f.ctx, key(byKey), "again"), holdfast.ErrNotFound)
	is(t, f.hf.FinishJob(f.ctx, must(f.hf.GetChild(f.ctx, key(byID))).Id, "no"), nil)
	is(t, f.hf.CancelChild(f.ctx, key(cancelled)), nil)
	equal(t, f.drain(), drained{Done: 3, Left: 1})
	f.node.Advance(3 * day)
	equal(t, f.drain(), drained{Done: 1})
	for id, want := range map[uint64]string{
		byKey: "yes", byID: "no", cancelled: "cancelled", ignored: "expired",
	} {
		hasResult(f, id, want)
	}
}

func TestSleepRunsBesidePendingCallsAndHappensOnce(t *testing.T) {
	f := startFlows(t)
	on(f, "double", double)
	on(f, "q", func(ctx context.Context, job *intJob) (int, error) {
		holdfast.Call[int](ctx, job, "double", 1, holdfast.Delay(day))
		return 1, errors.Join(
			holdfast.Sleep(ctx, job, 3*day), holdfast.Sleep(ctx, job, 2*day), holdfast.Sleep(ctx, job, 0))
	})
	begin := f.node.Now()
	f.root(1)
	equal(t, f.drain(), drained{Done: 2})
	equal(t, f.node.Now().Sub(begin).Round(time.Hour), 5*day)
	equal(t, f.runs["q"], 5)
}

// failOnce buries the first job with each odd number.
func (f *flows) failOnce(_ context.Context, job *intJob) (int, error) {
	if f.count(fmt.Sprint(job.Data)) == 1 && job.Data%2 == 1 {
		return 0, holdfast.Bury(errors.New("declined"))
	}
	return job.Data, nil
}

func TestKickRepeatsOnlyTheFailuresThatWereNotCaught(t *testing.T) {
	f := startFlows(t)
	f.options.Middleware = []holdfast.Middleware{release}
	on(f, "charge", f.failOnce)
	on(f, "q", func(ctx context.Context, job *intJob) ([]int, error) {
		caught := holdfast.Call[int](ctx, job, "charge", 1)
		holdfast.Call[int](ctx, job, "charge", 7) // Its result is never asked for.
		if _, err := caught.Result(); !errors.Is(err, holdfast.ErrSuspended) {
			failed, _ := errors.AsType[*holdfast.ChildFailed](err)
			equal(t, []string{failed.Step, failed.Queue, failed.Outcome, failed.Message},
				[]string{"charge", "charge", "failed", "declined"})
			undo := func(context.Context) (int, error) { return f.count("undo"), nil }
			equal(t, must(holdfast.Step(ctx, job, "undo", undo)), 1)
		}
		all, err := holdfast.Map[int](ctx, job, "charge", []int{2, 3, 5}).Result()
		if err != nil {
			return nil, fmt.Errorf("billing: %w", err)
		}
		return all, nil
	})
	id := f.root(1)
	equal(t, f.drain().Buried, 1)
	equal(t, f.lastFailure(id).Type, "ChildFailed")
	equal(t, f.lastFailure(id).Message, `billing: the step "charge#3[1]" in the queue "charge" `+
		"ended as failed (one of 2 failed items): declined")
	f.kick(id)
	equal(t, f.drain(), drained{Done: 4})
	hasResult(f, id, []int{2, 3, 5})
	for data, want := range map[string]int{"1": 1, "2": 1, "3": 2, "5": 2, "7": 2, "undo": 1} {
		equal(t, f.runs[data], want)
	}
}

func TestIgnoredFailureBuriesAndAnotherErrorResetsNothing(t *testing.T) {
	f := startFlows(t)
	f.options.MaxAttempts = 2
	on(f, "charge", f.failOnce)
	on(f, "q", func(ctx context.Context, job *intJob) (int, error) {
		child := holdfast.Call[int](ctx, job, "charge", job.Data)
		if job.Data == 1 {
			return 0, nil
		}
		_, err := child.Result()
		return 0, fmt.Errorf("reworded: %v", err)
	})
	ignored, reworded := f.root(1), f.root(3)
	equal(t, f.drain(), drained{Failed: 5, Buried: 2})
	equal(t, f.lastFailure(ignored).Type, "ChildFailed")
	f.kick(ignored)
	f.kick(reworded)
	equal(t, f.drain(), drained{Done: 2, Failed: 2, Buried: 1})
	equal(t, f.runs["3"], 1)
}

func TestParentWaitsForABuriedChildIfAsked(t *testing.T) {
	f := startFlows(t)
	on(f, "charge", f.failOnce)
	on(f, "q", func(ctx context.Context, job *intJob) (int, error) {
		return holdfast.Call[int](ctx, job, "charge", 3, holdfast.WaitOnFailure()).Result()
	})
	id := f.root(1)
	equal(t, f.drain(), drained{Failed: 1, Buried: 1, Left: 1})
	key := holdfast.ChildKey{Queue: "charge", ParentID: id, Step: "charge"}
	f.kick(must(f.hf.GetChild(f.ctx, key)).Id)
	equal(t, f.drain(), drained{Done: 2})
	hasResult(f, id, 3)
}

func TestLongMapRunsInRounds(t *testing.T) {
	f := startFlows(t)
	f.options.Prefetch = 200
	var items, want []int
	for i := range 1100 {
		items, want = append(items, i), append(want, 2*i)
	}
	on(f, "double", double)
	on(f, "q", func(ctx context.Context, job *intJob) ([]int, error) {
		equal(t, must(holdfast.Map[int](ctx, job, "double", []int{}).Result()), []int{})
		return holdfast.Map[int](ctx, job, "double", items).Result()
	})
	id := f.root(1)
	equal(t, f.drain(), drained{Done: 1101})
	hasResult(f, id, want)
	equal(t, f.runs["q"], 3)
}

func TestLargeChildrenRunInRounds(t *testing.T) {
	f := startFlows(t)
	on(f, "size", func(_ context.Context, job *holdfast.Job[[]byte]) (int, error) {
		return len(job.Data), nil
	})
	on(f, "q", func(ctx context.Context, job *intJob) (int, error) {
		for range 17 {
			holdfast.Call[int](ctx, job, "size", make([]byte, 1_000_000))
		}
		return 0, nil
	})
	f.root(1)
	equal(t, f.drain(), drained{Done: 18})
	equal(t, f.runs["q"], 3)
}

func TestMisuseFailsTheJobEvenIfItIsIgnored(t *testing.T) {
	f := startFlows(t)
	f.options.Middleware = []holdfast.Middleware{rescue}
	f.options.MaxAttempts = 1
	type action = func(context.Context, *textJob)
	call := func(options ...holdfast.CallOption) action {
		return func(ctx context.Context, job *textJob) {
			holdfast.Call[int](ctx, job, "double", f.count(job.Data), options...)
		}
	}
	inStep := func(inner action) action {
		return func(outer context.Context, job *textJob) {
			_, _ = holdfast.Step(outer, job, "s", func(ctx context.Context) (int, error) {
				var other sync.WaitGroup
				if strings.HasPrefix(job.Data, "Call") {
					other.Go(func() { inner(ctx, job) })
				} else {
					inner(outer, job)
				}
				other.Wait()
				return 1, nil
			})
		}
	}
	actions := map[string]action{ // By a part of the failure's message.
		`"double" has other data`:    call(),
		"dedup_key cannot be set":    call(holdfast.DedupKey("k")),
		"must have 1 to 200 bytes":   call(holdfast.StepName("a\n")),
		"Call cannot be used inside": inStep(call()),
		"Sleep cannot be used inside": inStep(func(ctx context.Context, job *textJob) {
			_ = holdfast.Sleep(ctx, job, day)
		}),
		"FollowUp cannot be used inside": inStep(func(ctx context.Context, job *textJob) {
			_ = job.FollowUp(ctx, "next", 1)
		}),
		"Step cannot be used inside": inStep(inStep(call())),
		"the server refused the job's suspension": func(ctx context.Context, job *textJob) {
			holdfast.Call[int](ctx, job, "double", make([]byte, 2<<20))
		},
		"Result cannot be used inside": func(ctx context.Context, job *textJob) {
			child := holdfast.Map[int](ctx, job, "double", []int{})
			inStep(func(context.Context, *textJob) { _, _ = child.Result() })(ctx, job)
		},
		"waits for nothing": func(_ context.Context, job *textJob) { job.Fail(holdfast.ErrSuspended) },
	}
	on(f, "double", double)
	on(f, "q", func(ctx context.Context, job *textJob) (int, error) {
		actions[job.Data](ctx, job)
		return 0, nil
	})
	ids := map[string]uint64{}
	for text := range actions {
		ids[text] = f.root(text)
	}
	equal(t, f.drain(), drained{Done: 1, Failed: len(ids), Buried: len(ids)})
	for text, id := range ids {
		if got := f.lastFailure(id).Message; !strings.Contains(got, text) {
			t.Errorf("got the failure %q, want %q", got, text)
		}
		equal(t, f.peek(id).StepCount > 0, strings.Contains(text, "other data"))
	}
}

func returnOne(context.Context) (int, error) { return 1, nil }

func TestSecondUseOfANameFailsEvenIfItIsIgnored(t *testing.T) {
	f := startFlows(t)
	f.options.MaxAttempts = 1
	on(f, "q", func(ctx context.Context, job *textJob) (int, error) {
		for use := range strings.FieldsSeq(job.Data) {
			switch use {
			case "call":
				holdfast.Call[int](ctx, job, "inbox", 1, holdfast.StepName("x"))
			case "map":
				holdfast.Map[int](ctx, job, "inbox", []int{1}, holdfast.StepName("x"))
			case "sleep":
				_ = holdfast.SleepNamed(ctx, job, "x", 0)
			case "unnamed":
				holdfast.Call[int](ctx, job, "x", 1)
			default:
				_, _ = holdfast.Step(ctx, job, use, returnOne)
			}
		}
		return 0, nil
	})
	var ids []uint64
	for _, uses := range []string{
		"x x", "call call", "map map", "sleep sleep", "unnamed x", "x[0] map",
	} {
		ids = append(ids, f.root(uses))
	}
	avoiding := f.root("x x#2 unnamed")
	equal(t, f.drain(), drained{Failed: len(ids), Buried: len(ids), Left: 1})
	for _, id := range ids {
		equal(t, strings.Contains(f.lastFailure(id).Message, "put the loop's index"), true)
	}
	equal(t, must(f.hf.ListSteps(f.ctx, avoiding))[2].Name, "x#3")
}

func TestMapThatCannotFitBuriesBeforeAnyChildIsSent(t *testing.T) {
	f := startFlows(t)
	on(f, "q", func(ctx context.Context, job *textJob) (int, error) {
		if job.Data != "fits" {
			_, _ = holdfast.Step(ctx, job, "one more row", returnOne)
		}
		all := holdfast.Map[int](ctx, job, "inbox", make([]int, 10_000))
		if job.Data != "returns" {
			_, _ = all.Result()
		}
		return 0, nil
	})
	ids := []uint64{f.root("ignores"), f.root("returns")}
	f.root("fits")
	equal(t, f.drain(), drained{Failed: 2, Buried: 2, Left: 1})
	for _, id := range ids {
		equal(t, strings.Contains(f.lastFailure(id).Message, "limit is 20000"), true)
		equal(t, f.peek(id).StepCount, 1)
	}
}

func TestWorkflowNeedsAHandlerOfSingleJobs(t *testing.T) {
	f := startFlows(t)
	is(t, video(f.ctx, holdfast.NewJob("v")), holdfast.ErrInvalid, "not modelled")
	f.options.MaxAttempts = 1
	f.handlers = append(f.handlers, func(w *holdfast.Worker) {
		holdfast.HandleJobs(w, "q", nil, func(ctx context.Context, jobs []*intJob) error {
			holdfast.Call[int](ctx, jobs[0], "double", 1)
			return nil
		})
	})
	id := f.root(1)
	equal(t, f.drain(), drained{Failed: 1, Buried: 1})
	equal(t, strings.Contains(f.lastFailure(id).Message, "HandleJobs cannot suspend"), true)
}

func TestStepIsStoredOnlyIfItSucceeds(t *testing.T) {
	f := startFlows(t)
	on(f, "q", func(ctx context.Context, job *intJob) (any, error) {
		value, err := holdfast.Step(ctx, job, "s", func(context.Context) (any, error) {
			if job.Data > 1 {
				return strings.Repeat("x", job.Data), nil
			} else if f.count("s") == 1 {
				return nil, errors.New("down")
			}
			return 5, nil
		})
		if job.Data > 1 {
			return nil, nil
		} else if err != nil {
			return nil, err
		}
		equal[any](t, value, 5.0) // As a replay will see it.
		return value, holdfast.Sleep(ctx, job, day)
	})
	small, large := f.root(1), f.root(256<<10+1)
	equal(t, f.drain(), drained{Done: 1, Failed: 2, Buried: 1})
	hasResult(f, small, 5)
	equal(t, f.runs["s"], 2)
	equal(t, strings.Contains(f.lastFailure(large).Message, `the step "s" has run, but`), true)
}

func TestSuspensionSurvivesPanicsAndMiddleware(t *testing.T) {
	f := startFlows(t)
	repeat := func(ctx context.Context, _ *holdfast.RawJob, next nextFunc) error {
		if next(ctx) == nil {
			return nil
		}
		return next(ctx)
	}
	f.options.Middleware = []holdfast.Middleware{rescue, repeat}
	f.options.OnOutcome = func(job *holdfast.RawJob, outcome holdfast.Outcome, _ error) {
		f.count(job.Queue + " " + string(outcome))
	}
	on(f, "double", double)
	on(f, "q", func(ctx context.Context, job *intJob) (int, error) {
		child := holdfast.Call[*int](ctx, job, "double", job.Data)
		if f.count("try")%2 == 1 {
			return 0, errors.New("down") // The repeat must get the same names.
		}
		result, _ := child.Result()
		return *result, nil
	})
	id := f.root(4)
	equal(t, f.drain(), drained{Done: 2})
	hasResult(f, id, 8)
	equal(t, f.runs, map[string]int{
		"q": 4, "try": 4, "q suspended": 1, "q done": 1, "double": 1, "double done": 1,
	})
}

func TestStepsAndCallsRunOnManyGoroutines(t *testing.T) {
	f := startFlows(t)
	on(f, "double", double)
	on(f, "q", func(ctx context.Context, job *intJob) ([]int, error) {
		results, errs := make([]int, 20), make([]error, 20)
		var all sync.WaitGroup
		for i := range results {
			all.Go(func() {
				name := fmt.Sprint("step ", i)
				n, _ := holdfast.Step(ctx, job, name, func(context.Context) (int, error) {
					return i * f.count(name), nil
				})
				results[i], errs[i] = holdfast.Call[int](ctx, job, "double", n,
					holdfast.StepName(fmt.Sprint("call ", i))).Result()
			})
		}
		all.Wait()
		return results, errors.Join(errs...)
	})
	id := f.root(1)
	equal(t, f.drain(), drained{Done: 21})
	for i, got := range must(holdfast.Wait[[]int](f.ctx, f.hf, id, nil)) {
		equal(t, got, 2*i)
		equal(t, f.runs[fmt.Sprint("step ", i)], 1)
	}
}

func TestSuspensionWaitsForARunningStep(t *testing.T) {
	f := startFlows(t)
	returned := make(chan struct{})
	on(f, "q", func(ctx context.Context, job *intJob) (int, error) {
		defer close(returned)
		began := make(chan struct{})
		go holdfast.Step(ctx, job, "slow", func(ctx context.Context) (int, error) {
			close(began)
			<-returned
			return 1, f.hf.FinishJob(ctx, must(f.hf.Enqueue(ctx, "other", 1)).ID, nil) // Takes time.
		})
		<-began
		return holdfast.Call[int](ctx, job, "nobody", 1).Result()
	})
	id := f.root(1)
	equal(t, f.drain(), drained{Left: 1})
	equal(t, must(f.hf.ListSteps(f.ctx, id))[0].Name, "slow")
}

func TestServerBuriesAWorkflowThatIsTooDeep(t *testing.T) {
	f := startFlows(t)
	on(f, "q", func(ctx context.Context, job *intJob) (int, error) {
		return holdfast.Call[int](ctx, job, "q", job.Data+1).Result()
	})
	f.options.OnOutcome = func(job *holdfast.RawJob, outcome holdfast.Outcome, err error) {
		if failure, ok := errors.AsType[*holdfast.Error](err); ok {
			f.count(fmt.Sprint(string(job.Body), " ", outcome, " ", failure.Reason))
		}
	}
	id := f.root(0)
	equal(t, f.drain(), drained{Failed: 16, Buried: 1})
	equal(t, f.runs["15 buried TOO_MANY_STEPS"], 1)
	equal(t, f.lastFailure(id).Type, "ChildFailed")
}
