package holdfast_test

import (
	"context"
	"errors"
	"fmt"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"holdfast.example/holdfast"
)

// logged replaces the client, because each shows a warning only once.
func (f *flows) logged() *logBuffer {
	log := &logBuffer{}
	f.hf = f.node.Client(holdfast.WithLogger(log.logger()), holdfast.WithTimeout(patience))
	return log
}

func TestSelectOfStepsWarnsInTheFirstRun(t *testing.T) {
	f := startFlows(t)
	log := f.logged()
	on(f, "q", func(ctx context.Context, job *intJob) (int, error) {
		began, over, ended := make(chan bool), make(chan bool), make(chan error, 2)
		defer close(over)
		go func() {
			_, err := holdfast.Step(ctx, job, "slow", func(context.Context) (bool, error) {
				close(began)
				return <-over, nil
			})
			ended <- err
		}()
		<-began
		go func() { ended <- f.act(ctx, job, "fast", 0) }()
		return 0, errors.Join(<-ended, f.act(ctx, job, "book", 0))
	})
	f.root(1)
	equal(t, f.drain(), drained{Done: 1})
	equal(t, log.count("only some of its goroutines"), 1)
}

// race reads two futures in goroutines whose ticks follow a fake clock, so that no stall of the
// machine can change the order. It returns the name of the first to end. Unless it joins both, the
// clock then stands still until resume is closed.
func race(
	t *testing.T, slow, fast *holdfast.Future[struct{}], joins bool, resume chan bool,
	bubbles *sync.WaitGroup,
) string {
	winner := make(chan string)
	bubbles.Go(func() {
		synctest.Test(t, func(*testing.T) {
			ended := make(chan string, 2)
			go func() { _, _ = slow.Result(); ended <- "slow" }()
			synctest.Wait() // The later result gets a head start.
			go func() { _, _ = fast.Result(); ended <- "fast" }()
			first := <-ended
			if joins {
				<-ended
			}
			winner <- first
			<-resume // A channel from outside the bubble stops its clock.
			if !joins {
				<-ended
			}
		})
	})
	return <-winner
}

func TestSelectOfEndedFuturesWarnsAndGetsTheEarliest(t *testing.T) {
	f := startFlows(t)
	var bubbles sync.WaitGroup
	defer bubbles.Wait()
	resume := make(chan bool)
	defer close(resume)
	var winner atomic.Value
	on(f, "q", func(ctx context.Context, job *textJob) (int, error) {
		slow, fast := holdfast.Timer(ctx, job, 2*day), holdfast.Timer(ctx, job, day)
		if err := holdfast.Sleep(ctx, job, 3*day); err != nil {
			return 0, err
		}
		winner.Store(race(t, slow, fast, job.Data == "join", resume, &bubbles))
		if job.Data == "return" {
			return 0, nil
		}
		return 0, f.act(ctx, job, "book", 0)
	})
	for kind, want := range map[string]string{"step": "fast1", "return": "fast1", "join": "fast0"} {
		log := f.logged()
		f.root(kind)
		equal(t, f.drain(), drained{Done: 1})
		equal(t, fmt.Sprint(winner.Load(), log.count("replay_may_differ")), want)
	}
}

func TestReplayWarnsOnlyIfAnotherStepReplacesAFinishedOne(t *testing.T) {
	f := startFlows(t)
	on(f, "q", func(ctx context.Context, job *holdfast.Job[[2]string]) (int, error) {
		path := job.Data[min(f.count(fmt.Sprint(job.ID)), 2)-1]
		for name := range strings.FieldsSeq(path) {
			if name == "sleep" {
				_ = holdfast.Sleep(ctx, job, day)
			} else {
				_ = f.act(ctx, job, name, 0)
			}
		}
		return 0, nil
	})
	for paths, warnings := range map[[2]string]int{
		{"a card sleep", "a wallet sleep"}: 1,
		{"a card sleep", "a wallet"}:       1,
		{"a card sleep", "a sleep b"}:      0,
		{"a card sleep", "a b card sleep"}: 0,
		{"a card sleep", "card a sleep"}:   0,
	} {
		log := f.logged()
		f.root(paths)
		equal(t, f.drain(), drained{Done: 1})
		equal(t, fmt.Sprint(paths, log.count("replay_left_path")), fmt.Sprint(paths, warnings))
	}
}

func TestBrokenProbeWarnsAndRepeatsNoHandledStep(t *testing.T) {
	f := startFlows(t)
	log := f.logged()
	f.options.Middleware = []holdfast.Middleware{holdfast.WithBrokenProbe}
	on(f, "q", func(ctx context.Context, job *intJob) (int, error) {
		suspended := make(chan struct{})
		return 0, together(func() error {
			defer close(suspended)
			is(t, f.act(ctx, job, "card", 9), errDeclined)
			return errors.Join(f.act(ctx, job, "wallet", 0), holdfast.SleepNamed(ctx, job, "a", 2*day))
		}, func() error {
			if f.count("late") == 1 {
				<-suspended
			}
			return holdfast.SleepNamed(ctx, job, "b", 3*day)
		})
	})
	begin := f.node.Now()
	f.root(1)
	equal(t, f.drain(), drained{Done: 1})
	equal(t, []int{f.runs["card"], f.runs["wallet"]}, []int{1, 1})
	equal(t, f.node.Now().Sub(begin).Round(time.Hour), 3*day)
	equal(t, log.count("runtime_probe_failed"), 1)
}

func nested(depth int, run func() error) error {
	if depth == 0 {
		return run()
	}
	return nested(depth-1, run)
}

func TestStepInsideAStepIsRejectedAtAnyDepth(t *testing.T) {
	f := startFlows(t)
	log := f.logged()
	f.options.MaxAttempts = 1
	on(f, "q", func(ctx context.Context, job *intJob) (int, error) {
		is(t, together(func() error { return f.act(ctx, job, "branch", 0) }), nil)
		return holdfast.Step(ctx, job, "outer", func(context.Context) (int, error) {
			return 0, nested(300, func() error { return f.act(ctx, job, "inner", 0) })
		})
	})
	f.root(1)
	equal(t, f.drain(), drained{Failed: 1, Buried: 1})
	equal(t, []int{f.runs["inner"], log.count("runtime_probe_failed")}, []int{0, 0})
}
