package holdfast_test

import (
	"context"
	"errors"
	"fmt"
	"sync"
	"sync/atomic"
	"testing"
	"testing/synctest"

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

func TestSkippedStepWarnsUnlessOnlyNewCodeExplainsIt(t *testing.T) {
	f := startFlows(t)
	on(f, "q", func(ctx context.Context, job *textJob) (int, error) {
		isFirst := f.count(job.Data) == 1
		step := func(name string) func() error {
			return func() error { return f.act(ctx, job, name, 0) }
		}
		switch job.Data {
		case "flipped", "joined":
			is(t, together(step("a"), step("b")), nil)
			isFirst = isFirst || job.Data == "joined"
		case "error":
			isFirst = f.act(ctx, job, "card", 9) == errDeclined
		}
		return 0, errors.Join(step("log")(), step(fmt.Sprint(isFirst))(), holdfast.Sleep(ctx, job, day))
	})
	for kind, warnings := range map[string]int{"flipped": 1, "error": 1, "joined": 0, "new code": 0} {
		log := f.logged()
		f.root(kind)
		equal(t, f.drain(), drained{Done: 1})
		equal(t, log.count("replay_may_differ"), warnings)
	}
}
