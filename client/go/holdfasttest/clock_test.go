package holdfasttest

import (
	"context"
	"errors"
	"slices"
	"strings"
	"testing"
	"time"

	"holdfast.example/holdfast"
)

type job = holdfast.Job[int]

var errGateway = errors.New("the gateway is down")

func enqueue(t *testing.T, hf *holdfast.Client, delay time.Duration) {
	t.Helper()
	if _, err := hf.Enqueue(t.Context(), "q", 0, holdfast.Delay(delay)); err != nil {
		t.Fatal(err)
	}
}

// newWorker waits for an hour after each failure.
func newWorker(hf *holdfast.Client, handler func() error) *holdfast.Worker {
	worker := holdfast.NewWorker(hf, &holdfast.WorkerOptions{
		MaxAttempts: 1 << 30, Backoff: func(int) time.Duration { return time.Hour },
	})
	holdfast.Handle(worker, "q", func(context.Context, *job) error { return handler() })
	return worker
}

// failureOf returns the message with which f fails the test.
func failureOf(node *Node, f func(*Node)) string {
	r := recorder{node.t, make(chan string, 1)}
	go func() {
		defer close(r.message)
		f(&Node{t: r, clock: node.clock})
	}()
	return <-r.message
}

func TestDelayOfADayAndThreeRetries(t *testing.T) {
	node := StartWithClock(t)
	hf := node.Client()
	began, first := time.Now(), node.Now()
	enqueue(t, hf, 24*time.Hour)
	var hours []int
	result := node.Drain(newWorker(hf, func() error {
		if hours = append(hours, int(node.Now().Sub(first).Hours())); len(hours) <= 3 {
			return errGateway
		}
		return nil
	}), &DrainOptions{Timeout: time.Minute})
	t.Logf("a day and three retries took %v", time.Since(began))
	if result != (DrainResult{Done: 1, Failed: 3}) || !slices.Equal(hours, []int{24, 25, 26, 27}) {
		t.Errorf("got %+v after %v hours", result, hours)
	}
}

func TestWithoutAdvanceOnlyReadyJobsRun(t *testing.T) {
	node := StartWithClock(t)
	hf := node.Client()
	enqueue(t, hf, time.Hour)
	enqueue(t, hf, 2*time.Hour)
	node.Advance(time.Hour)
	worker := newWorker(hf, func() error { return holdfast.Bury(errGateway) })
	result := node.Drain(worker, &DrainOptions{NoAdvance: true, Timeout: time.Minute})
	if result != (DrainResult{Failed: 1, Buried: 1, Left: 1}) {
		t.Errorf("got %+v", result)
	}
}

func TestDrainRejectsAnInvalidQueueName(t *testing.T) {
	node := StartWithClock(t)
	worker := holdfast.NewWorker(node.Client(), nil)
	holdfast.Handle(worker, "a b", func(context.Context, *job) error { return nil })
	got := failureOf(node, func(n *Node) { n.Drain(worker, nil) })
	if !strings.Contains(got, `"a b" must have`) {
		t.Errorf("Drain failed with %q", got)
	}
}

func TestDrainNamesAHungHandlerAndDoesNotWaitForIt(t *testing.T) {
	node := StartWithClock(t)
	hf := node.Client()
	enqueue(t, hf, 0)
	worker := holdfast.NewWorker(hf, &holdfast.WorkerOptions{StopTimeout: time.Hour})
	node.clock.mutex.Lock() // The drain's first step waits for the handler.
	holdfast.Handle(worker, "q", func(ctx context.Context, _ *job) error {
		node.clock.mutex.Unlock()
		<-ctx.Done()
		return nil
	})
	got := failureOf(node, func(n *Node) { n.Drain(worker, &DrainOptions{Timeout: 1}) })
	if !strings.Contains(got, "a handler is still running") {
		t.Errorf("Drain failed with %q", got)
	}
}

func TestDrainFailsAtALimit(t *testing.T) {
	node := StartWithClock(t)
	hf := node.Client()
	enqueue(t, hf, 0)
	for want, options := range map[string]*DrainOptions{
		"more than 5 attempts": {MaxFailures: 5, Timeout: time.Minute},
		"still have work":      {Timeout: time.Millisecond}, // before the 25th failure buries it
	} {
		worker := newWorker(hf, func() error { return errGateway })
		got := failureOf(node, func(n *Node) { n.Drain(worker, options) })
		if !strings.Contains(got, want) {
			t.Errorf("Drain failed with %q, want %q", got, want)
		}
	}
	got := failureOf(&Node{t: t}, func(n *Node) { n.Advance(time.Hour) })
	if !strings.Contains(got, "no test clock") {
		t.Errorf("Advance failed with %q", got)
	}
}
