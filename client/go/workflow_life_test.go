package holdfast_test

import (
	"cmp"
	"context"
	"errors"
	"strings"
	"testing"
	"time"

	"holdfast.example/holdfast"
)

func (f *flows) mail(data, id string) uint64 {
	first := &holdfast.Item{Data: 0, Options: []holdfast.JobOption{holdfast.KeepFinished(day)}}
	return must(f.hf.Send(f.ctx, holdfast.Message{
		Queue: "q", DedupKey: "key", Name: "m", Data: data, ID: id, OrEnqueue: first,
	})).JobID
}

func TestSuccessorIsAFreshJobThatSkipsReceivedIDs(t *testing.T) {
	f := startFlows(t)
	log := f.logged()
	var got []string
	on(f, "q", func(ctx context.Context, job *intJob) (int, error) {
		equal(t, must(holdfast.Patched(ctx, job, "new")), true)
		data, err := holdfast.Receive[string](ctx, job, "m").Result()
		if err != nil {
			return 0, err
		} else if got = append(got, data); data == "b" {
			return 0, holdfast.Restart(ctx, job, 1)
		}
		return 0, nil
	})
	f.mail("a", "a")
	f.mail("b", "b")
	equal(t, f.drainNow(), drained{Done: 1, Left: 1})
	for _, data := range []string{"a", "b", "c"} {
		f.mail(data, data)
	}
	equal(t, f.drainNow(), drained{Done: 1})
	equal(t, got, []string{"a", "b", "c"})
	equal(t, log.count("messages_unread"), 0)
}

func TestRestartCarriesALargeBacklog(t *testing.T) {
	f := startFlows(t)
	on(f, "q", func(ctx context.Context, job *intJob) (int, error) {
		if _, err := holdfast.Receive[string](ctx, job, "m").Result(); err != nil || job.Data == 7 {
			return job.Data, err
		}
		return 0, holdfast.Restart(ctx, job, job.Data+1)
	})
	var id uint64
	for range 8 {
		id = f.mail(strings.Repeat("x", 200<<10), "")
	}
	equal(t, f.drain(), drained{Done: 1})
	hasResult(f, id, 7)
}

func TestSendOutsideAStepWarnsUnlessItHasAnID(t *testing.T) {
	f := startFlows(t)
	to := must(f.hf.Enqueue(f.ctx, "accounts", 1)).ID
	on(f, "q", func(ctx context.Context, job *textJob) (int, error) {
		message := holdfast.Message{JobID: to, Name: "credit"}
		send := func(ctx context.Context) (holdfast.Sent, error) { return f.hf.Send(ctx, message) }
		if job.Data == "id" {
			message.ID = "1"
		}
		if job.Data == "step" {
			must(holdfast.Step(ctx, job, "send", send))
		} else if must(send(ctx)); job.Data == "no wait" {
			return 0, nil
		}
		return 0, holdfast.Sleep(ctx, job, day)
	})
	for how, warnings := range map[string]int{"outside": 1, "id": 0, "step": 0, "no wait": 0} {
		log := f.logged()
		f.root(how)
		equal(t, f.drain(), drained{Done: 1})
		equal(t, log.count("send_outside_step"), warnings)
	}
}

func TestWaitForThePastEndsAtOnce(t *testing.T) {
	f := startFlows(t)
	on(f, "q", func(ctx context.Context, job *intJob) (int, error) {
		_ = holdfast.Sleep(ctx, job, -day)
		_, _ = holdfast.Timer(ctx, job, -day).Result()
		_, _ = holdfast.TimerAt(ctx, job, time.Time{}).Result()
		_, err := holdfast.TimerAt(ctx, job, time.Now().AddDate(-20, 0, 0)).Result()
		return 0, err
	})
	f.root(1)
	equal(t, f.drainNow(), drained{Done: 1})
}

func TestNothingStartsAfterARestart(t *testing.T) {
	f := startFlows(t)
	on(f, "broken", func(context.Context, *intJob) (int, error) {
		return 0, holdfast.Bury(errDeclined)
	})
	on(f, "q", func(ctx context.Context, job *textJob) (string, error) {
		if job.Data == "again" {
			return job.Data, nil
		} else if job.Data == "failed call" {
			holdfast.Call[int](ctx, job, "broken", 1)
		}
		var failed *holdfast.ChildFailed
		if err := holdfast.Restart(ctx, job, "again"); errors.As(err, &failed) {
			return "", cmp.Or(f.act(ctx, job, "undo", 0), err) // The job has not restarted.
		}
		holdfast.Call[int](ctx, job, "broken", 2)
		return "", errors.Join(f.act(ctx, job, "close", 0), errDeclined)
	})
	id := f.root("plain")
	f.root("failed call")
	equal(t, f.drain().Buried, 1)
	hasResult(f, id, "again")
	equal(t, []int{f.runs["close"], f.runs["broken"], f.runs["undo"]}, []int{0, 1, 1})
}

func TestCleanupWaitsForAStepBeyondTheGrace(t *testing.T) {
	f := startFlows(t)
	log := f.logged()
	f.options.Grace = time.Millisecond
	on(f, "clean", func(context.Context, *intJob) (int, error) {
		equal(t, f.count("order"), 2)
		return 0, nil
	})
	on(f, "q", func(ctx context.Context, job *intJob) (int, error) {
		is(t, holdfast.OnAbort(ctx, job, "clean", 1), nil)
		return holdfast.Step(ctx, job, "create", func(context.Context) (int, error) {
			is(t, f.hf.CancelJob(f.ctx, job.ID), nil)
			f.await(func() bool { return log.count("ignores its context") > 0 })
			equal(t, log.count("abandoned"), 0)
			return f.count("order"), nil
		})
	})
	f.root(1)
	f.drain()
	equal(t, f.runs["clean"], 1)
}

// A step that hung once kept its slot and its lease forever, and the cleanup never ran.
func TestCleanupWaitsForAStepOnlyUntilTheTimeout(t *testing.T) {
	f := startFlows(t)
	log := f.logged()
	f.options.Grace, f.options.Timeout = time.Millisecond, 2*time.Second
	on(f, "clean", func(context.Context, *intJob) (int, error) { return 0, nil })
	on(f, "q", func(ctx context.Context, job *intJob) (int, error) {
		is(t, holdfast.OnAbort(ctx, job, "clean", 1), nil)
		return holdfast.Step(ctx, job, "create", func(context.Context) (int, error) {
			is(t, f.hf.CancelJob(f.ctx, job.ID), nil)
			<-f.ctx.Done()
			return 0, nil
		})
	})
	f.root(1)
	f.drain()
	equal(t, []int{f.runs["clean"], log.count("abandoned a handler")}, []int{1, 1})
}
