package holdfast_test

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"strings"
	"sync"
	"testing"
	"time"

	"holdfast.example/holdfast"
	pb "holdfast.example/holdfast/api/holdfastv1"
	"holdfast.example/holdfast/holdfasttest"
)

var errDeclined = errors.New("declined")

// act runs a step whose first runs fail.
func (f *flows) act(ctx context.Context, job holdfast.AnyJob, name string, failures int) error {
	_, err := holdfast.Step(ctx, job, name, func(context.Context) (int, error) {
		if f.count(name) <= failures {
			return 0, errDeclined
		}
		return 1, nil
	})
	return err
}

func (f *flows) drainNow() drained {
	return f.drainWith(&holdfasttest.DrainOptions{NoAdvance: true})
}

func together(branches ...func() error) error {
	errs := make([]error, len(branches))
	var all sync.WaitGroup
	for i, branch := range branches {
		all.Go(func() { errs[i] = branch() })
	}
	all.Wait()
	return errors.Join(errs...)
}

type bankError struct {
	Code      int
	AuthToken string
	Err       error
}

func (e *bankError) Error() string { return fmt.Sprint(e.Code, ": ", e.Err) }
func (e *bankError) Unwrap() error { return e.Err }

func TestReplayedErrorMatchesByTypeAndText(t *testing.T) {
	f := startFlows(t)
	_, missing := os.Open(t.TempDir() + "/missing")
	original := &bankError{402, "hunter2", missing}
	on(f, "q", func(ctx context.Context, job *intJob) (string, error) {
		_, err := holdfast.Step(ctx, job, "card", func(context.Context) (int, error) {
			return f.count("card"), fmt.Errorf("paying: %w", original)
		})
		is(t, err, fs.ErrNotExist, "paying: 402")
		equal(t, errors.Is(err, errDeclined), false)
		bank, _ := errors.AsType[*bankError](err)
		return bank.Error() + bank.AuthToken, holdfast.Sleep(ctx, job, day)
	})
	id := f.root(1)
	equal(t, f.drain(), drained{Done: 1})
	hasResult(f, id, original.Error())
	equal(t, f.runs["card"], 1)
}

func TestHandledFailureRepeatsOnlyOnRequestOrWithNothingToUndo(t *testing.T) {
	f := startFlows(t)
	on(f, "charge", f.failOnce)
	on(f, "q", func(ctx context.Context, job *textJob) (_ int, err error) {
		act := func(name string, failures int) func() error {
			return func() error { return f.act(ctx, job, job.Data+name, failures) }
		}
		if job.Data != "alert" {
			is(t, act(" flight", 0)(), nil)
		}
		switch job.Data {
		case "sibling":
			return 0, together(act("", 1), act(" other", 0))
		case "joined":
			err = together(act("", 1))
		case "child":
			_, err = holdfast.Call[int](ctx, job, "charge", 1, holdfast.StepName("child")).Result()
		default:
			err = act("", 1)()
		}
		if err == nil {
			return 0, nil
		} else if _ = act(" undo", 0)(); job.Data == "retry" {
			return 0, holdfast.Retry(err)
		}
		return 0, fmt.Errorf("undone: %w", err)
	})
	for _, kind := range []string{"alert", "sibling", "retry"} {
		f.root(kind)
	}
	equal(t, f.drain(), drained{Done: 3, Failed: 3})
	for _, kind := range []string{"step", "joined", "child"} {
		id := f.root(kind)
		f.drain()
		f.kick(id)
		equal(t, f.drain(), drained{Failed: 1, Buried: 1})
		is(t, f.hf.KickStep(f.ctx, id, kind), nil)
		f.drain()
		hasResult(f, id, 0)
		equal(t, f.runs[kind+" undo"], 1)
	}
}

func TestReceiveTimeoutBuriesAndAKickWaitsAgain(t *testing.T) {
	f := startFlows(t)
	on(f, "q", func(ctx context.Context, job *textJob) (int, error) {
		is(t, f.act(ctx, job, "ask", 0), nil)
		answer := holdfast.Receive[int](ctx, job, "m", holdfast.Timeout(day))
		if job.Data == "race" {
			other := holdfast.Receive[int](ctx, job, "other")
			if winner, err := holdfast.First(ctx, job, "", answer, other); err != nil {
				return 0, err
			} else if winner == other {
				return other.Result()
			}
		}
		if _, err := answer.Result(); errors.Is(err, holdfast.ErrReceiveTimeout) {
			if job.Data == "acted" {
				is(t, f.act(ctx, job, "undo", 0), nil)
			} else if job.Data == "retry" && f.count("retry") == 1 {
				return 0, holdfast.Retry(err)
			}
		}
		return answer.Result()
	})
	for kind, name := range map[string]string{"plain": "m", "race": "other", "acted": "m"} {
		id := f.root(kind)
		equal(t, f.drain(), drained{Failed: 1, Buried: 1})
		equal(t, strings.Contains(f.lastFailure(id).Message, "To wait again"), kind != "acted")
		f.kick(id)
		must(f.hf.Send(f.ctx, holdfast.Message{JobID: id, Name: name, Data: 7}))
		if end := f.drain(); kind == "acted" {
			equal(t, end, drained{Failed: 1, Buried: 1})
			is(t, f.hf.CancelJob(f.ctx, id), nil)
		} else {
			hasResult(f, id, 7)
		}
	}
	begin := f.node.Now()
	f.root("retry")
	equal(t, f.drain(), drained{Failed: 2, Buried: 1})
	equal(t, f.node.Now().Sub(begin).Round(time.Hour), 2*day)
}

func TestEachStepHasItsOwnAttempts(t *testing.T) {
	f := startFlows(t)
	f.options.MaxAttempts = 3
	on(f, "q", func(ctx context.Context, job *intJob) (int, error) {
		for page := range 4 {
			if err := f.act(ctx, job, fmt.Sprint(page), 2); err != nil {
				return 0, err
			}
		}
		_, err := holdfast.StepWithAttempts(ctx, job, "card", 5, func(context.Context) (int, error) {
			return f.count("card"), errDeclined
		})
		is(t, err, errDeclined)
		return 0, f.act(ctx, job, fmt.Sprint("wallet after ", f.runs["card"]), 0)
	})
	f.root(1)
	equal(t, f.drain(), drained{Done: 1, Failed: 10})
	equal(t, f.runs["wallet after 3"], 1) // The job's limit is lower than the step's.
}

func TestNamedMapNoticesAnotherList(t *testing.T) {
	f := startFlows(t)
	f.options.MaxAttempts = 1
	later := map[string][]int{"empty": {}, "swapped": {2, 1}, "edited": {1, 3}, "keyed": {3, 1}}
	on(f, "double", double)
	on(f, "q", func(ctx context.Context, job *textJob) ([]int, error) {
		items, options := later[job.Data], []holdfast.CallOption{holdfast.StepName("m")}
		if f.count(job.Data) == 1 {
			items = []int{1, 2}
		}
		if job.Data == "keyed" {
			options = append(options, holdfast.ItemKey(func(n int) string { return fmt.Sprint(n) }))
		}
		return holdfast.Map[int](ctx, job, "double", items, options...).Result()
	})
	empty, swapped := f.root("empty"), f.root("swapped")
	edited, keyed := f.root("edited"), f.root("keyed")
	f.drain()
	for _, id := range []uint64{empty, swapped} {
		equal(t, strings.Contains(f.lastFailure(id).Message, "another length or order"), true)
	}
	hasResult(f, edited, []int{2, 4})
	hasResult(f, keyed, []int{6, 2})
}

func TestLateGoroutineSleepsBesideTheHandler(t *testing.T) {
	f := startFlows(t)
	on(f, "q", func(ctx context.Context, job *intJob) (int, error) {
		suspended, other := make(chan struct{}), make(chan error)
		go func() {
			if f.count("other") == 1 {
				<-suspended
			}
			other <- holdfast.SleepNamed(ctx, job, "long", 3*day)
		}()
		err := holdfast.SleepNamed(ctx, job, "short", 2*day)
		close(suspended)
		return 0, errors.Join(err, <-other)
	})
	begin := f.node.Now()
	f.root(1)
	equal(t, f.drain(), drained{Done: 1})
	equal(t, f.node.Now().Sub(begin).Round(time.Hour), 3*day)
}

func TestSuspensionOfAGoroutineStartsNoUndo(t *testing.T) {
	f := startFlows(t)
	on(f, "undo", double)
	on(f, "q", func(ctx context.Context, job *intJob) (int, error) {
		if together(func() error { return holdfast.Sleep(ctx, job, day) }) != nil {
			return holdfast.Call[int](ctx, job, "undo", 1).Result()
		}
		return 0, nil
	})
	f.root(1)
	equal(t, f.drain(), drained{Done: 1})
	equal(t, f.runs, map[string]int{"q": 3})
}

func TestStraightCodeWritesOnlyReleasedRows(t *testing.T) {
	f := startFlows(t)
	on(f, "echo", func(_ context.Context, job *textJob) (string, error) { return job.Data, nil })
	on(f, "q", func(ctx context.Context, job *intJob) (text string, err error) {
		for i := 0; i < 12 && err == nil; i++ { // Its rows outgrow a hand-out, so the cache serves.
			text, err = holdfast.Call[string](ctx, job, "echo", text+strings.Repeat("x", 300)).Result()
		}
		if err := cmp.Or(err, f.act(ctx, job, "flaky", 1)); err != nil {
			return "", err
		}
		_ = holdfast.Sleep(ctx, job, day)
		return holdfast.Call[string](ctx, job, "inbox", len(text)).Result()
	})
	id := f.root(1)
	equal(t, f.drain(), drained{Done: 12, Failed: 1, Left: 1})
	equal(t, f.peek(id).NeedsWaits, false)
	key := holdfast.ChildKey{Queue: "inbox", ParentID: id, Step: "inbox"}
	equal(t, string(must(f.hf.GetChild(f.ctx, key)).Body), "3600")
	for _, row := range must(f.hf.ListSteps(f.ctx, id)) {
		equal(t, row.Kind <= pb.StepKind_STEP_KIND_RESET, true)
	}
}

func TestCallCanBeAnsweredDuringTheNextStep(t *testing.T) {
	f := startFlows(t)
	on(f, "q", func(ctx context.Context, job *intJob) (string, error) {
		paid := holdfast.Call[string](ctx, job, "paid", 1)
		must(holdfast.Step(ctx, job, "pay", func(ctx context.Context) (int, error) {
			key := holdfast.ChildKey{Queue: "paid", ParentID: job.ID, Step: "paid"}
			return 0, f.hf.FinishChild(ctx, key, "yes")
		}))
		return paid.Result()
	})
	id := f.root(1)
	equal(t, f.drain(), drained{Done: 1})
	hasResult(f, id, "yes")
}

func TestRestartKeepsUnreadMessagesAndChangesStepKeys(t *testing.T) {
	f := startFlows(t)
	keep := []holdfast.JobOption{holdfast.KeepFinished(30 * day)} // The successor runs for a day.
	send := func(item string) holdfast.Sent {
		return must(f.hf.Send(f.ctx, holdfast.Message{
			Queue: "q", DedupKey: "cart", Name: "item", Data: item, ID: item,
			OrEnqueue: &holdfast.Item{Data: "", Options: keep},
		}))
	}
	on(f, "key", func(_ context.Context, job *textJob) (string, error) {
		equal(t, len(job.Attributes), 0)
		return job.StepKey(job.Data), nil
	})
	on(f, "q", func(ctx context.Context, job *textJob) (string, error) {
		item, err := holdfast.Receive[string](ctx, job, "item", holdfast.Timeout(day)).Result()
		if errors.Is(err, holdfast.ErrReceiveTimeout) {
			is(t, f.act(ctx, job, "close", 0), nil)
			if f.count("end") == 1 {
				send("too late")
			}
			return job.Data, nil
		}
		key, _ := holdfast.Call[string](ctx, job, "key", item).Result()
		return "", holdfast.Restart(ctx, job, job.Data+key+" ")
	})
	first := send("a")
	equal(t, []bool{first.Enqueued, send("b/c").Enqueued}, []bool{true, false})
	f.drainNow()
	send("a")
	equal(t, f.drain(), drained{Done: 3})
	hasResult(f, first.JobID, fmt.Sprintf("%d/key/a %[1]d@1/key/b%%2Fc ", first.JobID))
	equal(t, f.runs["key"], 3) // A successor has got the late message.
}

func TestPatchSparesOlderJobsAndAbortCleansUp(t *testing.T) {
	f := startFlows(t)
	deployed, due := false, f.node.Now().Add(day)
	on(f, "clean", double)
	on(f, "q", func(ctx context.Context, job *intJob) (bool, error) {
		is(t, holdfast.OnAbort(ctx, job, "clean", 1), nil)
		isNew := deployed && must(holdfast.Patched(ctx, job, "v2"))
		_, err := holdfast.TimerAt(ctx, job, due).Result()
		return isNew, err
	})
	older, cancelled := f.root(1), f.root(2)
	f.drainNow()
	deployed = true
	newer := f.root(3)
	is(t, f.hf.CancelJob(f.ctx, cancelled), nil)
	f.drain()
	hasResult(f, older, false)
	hasResult(f, newer, true)
	equal(t, f.runs["clean"], 1)
	equal(t, f.node.Now().Sub(due).Round(time.Hour), 0)
}

func TestKickedChildWithNewDataStartsOverWithAWarning(t *testing.T) {
	f := startFlows(t)
	log, address := f.logged(), "old"
	on(f, "order", func(ctx context.Context, job *textJob) (string, error) {
		read := func(context.Context) (string, error) { return job.Data, nil }
		stored, err := holdfast.Step(ctx, job, "address", read)
		if stored == "old" {
			err = holdfast.Bury(errors.New("no such street"))
		}
		return stored, err
	})
	on(f, "q", func(ctx context.Context, job *intJob) (string, error) {
		return holdfast.Call[string](ctx, job, "order", address, holdfast.StepName("o")).Result()
	})
	id := f.root(1)
	f.drain()
	address = "new"
	f.kick(id)
	f.drain()
	hasResult(f, id, "new")
	equal(t, log.count("child_starts_over"), 1)
}

func TestPatchIsFalseBetweenTwoReceivesOfOneName(t *testing.T) {
	f := startFlows(t)
	deployed := false
	on(f, "q", func(ctx context.Context, job *intJob) (answers []bool, _ error) {
		for _, patch := range []string{"between", "end"} {
			if _, err := holdfast.Receive[int](ctx, job, "m").Result(); err != nil {
				return nil, err
			}
			answers = append(answers, deployed && must(holdfast.Patched(ctx, job, patch)))
		}
		return answers, nil
	})
	id := f.root(1)
	for range 2 {
		must(f.hf.Send(f.ctx, holdfast.Message{JobID: id, Name: "m", Data: 1}))
		f.drainNow()
		deployed = true
	}
	hasResult(f, id, []bool{false, true})
}

func TestPatchIsFalseBeforeTheReceiveInWhichAJobWaits(t *testing.T) {
	f := startFlows(t)
	deployed := false
	on(f, "q", func(ctx context.Context, job *intJob) (answers []bool, _ error) {
		for _, name := range []string{"a", "b"} {
			answers = append(answers, deployed && must(holdfast.Patched(ctx, job, name)))
			if _, err := holdfast.Receive[int](ctx, job, name).Result(); err != nil {
				return nil, err
			}
		}
		return append(answers, must(holdfast.Patched(ctx, job, "end"))), nil
	})
	id := f.root(1)
	for _, name := range []string{"a", "b"} {
		must(f.hf.Send(f.ctx, holdfast.Message{JobID: id, Name: name, Data: 1}))
		f.drainNow()
		deployed = true
	}
	hasResult(f, id, []bool{false, false, true})
}

func TestUnreadMessagesAndAReplacedAbortAreLogged(t *testing.T) {
	f := startFlows(t)
	var log logBuffer
	f.hf = f.node.Client(holdfast.WithLogger(log.logger()), holdfast.WithTimeout(patience))
	on(f, "q", func(ctx context.Context, job *intJob) (int, error) {
		for i := range job.Data {
			is(t, holdfast.OnAbort(ctx, job, "clean", i), nil)
		}
		return holdfast.Receive[int](ctx, job, "m").Result()
	})
	for warnings, count := range []int{1, 3} {
		id := f.root(count)
		f.drainNow()
		for range count {
			must(f.hf.Send(f.ctx, holdfast.Message{JobID: id, Name: "m", Data: 1}))
		}
		f.drain()
		equal(t, log.count("messages_unread"), warnings)
		equal(t, log.count("on_abort_replaced"), warnings)
	}
}
