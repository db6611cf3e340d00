package workflows

import (
	"context"
	"fmt"
	"reflect"
	"strings"
	"sync"
	"testing"
	"time"

	"holdfast.example/holdfast"
	"holdfast.example/holdfast/holdfasttest"
)

type handler = func(App, context.Context, *holdfast.Job[string]) error

// trial is one workflow in its own queue.
type trial struct {
	*testing.T
	node    *holdfasttest.Node
	hf      *holdfast.Client
	handler handler
	id      uint64
	began   time.Time

	mu      sync.Mutex
	effects []string
}

func must[T any](value T, err error) T {
	if err != nil {
		panic(err)
	}
	return value
}

func (t *trial) do(_ context.Context, action string) (string, error) {
	t.mu.Lock()
	defer t.mu.Unlock()
	t.effects = append(t.effects, fmt.Sprintf("day %d: %s", t.node.Now().Sub(t.began)/day, action))
	if action == "book hotel" || action == "charge card" {
		return "", fmt.Errorf("%s: %w", action, ErrDeclined)
	}
	return action, nil
}

func (t *trial) drain(options *holdfasttest.DrainOptions) {
	app, worker := App{t.do}, holdfast.NewWorker(t.hf, nil)
	holdfast.Handle(worker, t.Name(), func(ctx context.Context, job *holdfast.Job[string]) error {
		return t.handler(app, ctx, job)
	})
	holdfast.Handle(worker, "carriers", func(ctx context.Context, job *holdfast.Job[string]) error {
		takes := map[string]time.Duration{"air": 2 * day, "sea": 5 * day}
		if err := holdfast.Sleep(ctx, job, takes[job.Data]); err != nil {
			return err
		}
		job.SetResult(must(t.do(ctx, job.Data)))
		return nil
	})
	t.node.Drain(worker, options)
}

func (t *trial) job() *holdfast.JobInfo { return must(t.hf.GetJob(t.Context(), t.id)) }

func (t *trial) send(name string) {
	must(t.hf.Send(t.Context(), holdfast.Message{JobID: t.id, Name: name, Data: "yes"}))
}

func (t *trial) equal(got, want any) {
	t.Helper()
	if !reflect.DeepEqual(got, want) {
		t.Errorf("got %q, want %q", got, want)
	}
}

func (t *trial) ends(result string, effects ...string) {
	t.Helper()
	t.drain(nil)
	var got string
	t.equal(t.job().DecodeResult(&got), nil)
	t.equal(got, result)
	t.equal(t.effects, effects)
}

func TestPatterns(t *testing.T) {
	node := holdfasttest.StartWithClock(t)
	hf := node.Client(holdfast.WithWarnings(holdfast.WarningsError))
	run := func(name string, h handler, check func(*trial)) {
		t.Run(name, func(t *testing.T) {
			id := must(hf.Enqueue(t.Context(), t.Name(), "anna", holdfast.KeepFinished(30*day))).ID
			check(&trial{T: t, node: node, hf: hf, handler: h, id: id, began: node.Now()})
		})
	}
	run("saga", App.Trip, func(t *trial) {
		t.drain(nil)
		t.equal(hf.KickJob(t.Context(), t.id), nil)
		t.drain(nil)
		t.equal(t.job().State, holdfast.StateBuried)
		t.equal(strings.HasSuffix(t.job().FailureRecords[1].Message, "--step hotel"), true)
		t.equal(t.effects, []string{"day 0: book flight", "day 0: book hotel", "day 0: cancel flight"})
	})
	run("fallback", App.Checkout, func(t *trial) {
		t.ends("charge wallet", "day 0: charge card", "day 0: charge wallet", "day 1: ship")
	})
	run("reminder", App.Expense, func(t *trial) {
		t.drain(nil)
		node.Advance(2 * day)
		t.send("answer")
		t.ends("yes", "day 1: remind")
	})
	run("early_answer", App.Expense, func(t *trial) {
		t.send("answer")
		t.ends("yes")
	})
	run("race", App.Quote, func(t *trial) { t.ends("air", "day 2: air", "day 2: accept air") })
	run("timers", App.Welcome, func(t *trial) {
		t.ends("", "day 1: mail 1", "day 3: mail 3", "day 7: mail 7")
	})
	run("status_page", App.Order, func(t *trial) {
		for i, state := range []string{"unpaid", "packing", "shipped"} {
			t.drain(&holdfasttest.DrainOptions{NoAdvance: true})
			t.equal(t.job().Progress.Text, state)
			t.send([]string{"paid", "packed", "ignored"}[i])
		}
		t.ends("")
	})
}
