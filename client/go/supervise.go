package holdfast

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"time"

	"holdfast.example/holdfast/internal/lazy"
	"holdfast.example/holdfast/internal/warnings"
)

// Watching a quicker handler would cost more than many handlers do.
const watchAfter = 100 * time.Millisecond

var errGoexit error = &PanicError{Value: "the handler did not return: it called runtime.Goexit"}

// A task is one call of a handler, with one job or with many.
type task interface {
	run(ctx context.Context) error
	warn(message string, args ...any)
}

// A supervision follows one call of a handler.
type supervision struct {
	place   handlerPlace
	task    task
	timeout time.Duration
	then    func(Verdict)
	limited lazy.Context
	watch   lazy.Alarm
	ended   chan error // Gets the error of a handler that is watched.
}

// supervise runs a handler on this goroutine, which may therefore hang or end. It calls then once:
// here, or on the goroutine that watches a slow handler.
func (w *Worker) supervise(ctx context.Context, queue string, t task, then func(Verdict)) {
	s := &supervision{
		place: handlerPlace{w: w, queue: queue}, task: t, then: then, ended: make(chan error, 1),
		timeout: cmp.Or(w.options.QueueTimeouts[queue], w.options.Timeout),
	}
	if a, isSingle := t.(*attempt); isSingle {
		s.place.flow = &a.flow
	}
	s.limited.InitWithTimeout(ctx, s.timeout, ErrJobTimeout)
	w.watches.Start(&s.watch, s)
	err := errGoexit
	defer func() {
		if !w.watches.Stop(&s.watch) {
			s.ended <- err
			return
		}
		verdict := s.judge(err)
		err = nil // It may hold much memory.
		then(verdict)
	}()
	err = t.run(context.WithValue(&s.limited, handlerPlace{}, &s.place))
}

// Ring starts to watch a handler that is still running.
func (s *supervision) Ring() {
	go func() {
		var err error
		select {
		case err = <-s.ended:
		case <-s.limited.Done():
			err = s.place.w.awaitCancelled(&s.limited, s.task, s.ended)
		}
		s.then(s.judge(err))
	}()
}

// judge returns the verdict for a handler that has ended with err, and ends its context.
func (s *supervision) judge(err error) Verdict {
	limited, timeout := &s.limited, s.timeout
	defer limited.Release()
	switch verdict := verdictOf(err); {
	case limited.Err() == nil:
		return verdict
	case verdict.isExplicit():
		if verdict.outcome == Snoozed && errors.Is(context.Cause(limited), ErrJobTimeout) {
			s.place.w.client.warn(s.place.queue,
				newWarning(warnings.SnoozeAfterTimeout, "The timeout is %v.", timeout))
		}
		return verdict
	case errors.Is(context.Cause(limited), ErrJobTimeout):
		return Retry(fmt.Errorf("%w after %v", ErrJobTimeout, timeout))
	default:
		return Snooze(0)
	}
}

// awaitCancelled returns the handler's error, or abandons the handler after its grace.
func (w *Worker) awaitCancelled(limited context.Context, t task, ended <-chan error) error {
	cause := context.Cause(limited)
	if errors.Is(cause, ErrStopping) {
		return <-ended // The job stays leased, so that no second copy runs beside this one.
	}
	select {
	case err := <-ended:
		return err
	case <-time.After(w.options.Grace):
	}
	timeout, _ := limited.Deadline()
	if a, isSingle := t.(*attempt); isSingle && a.delaysCleanup(timeout) {
		t.warn("the job's cleanup waits for a step that ignores its context")
		for a.delaysCleanup(timeout) {
			time.Sleep(watchAfter)
		}
		return w.awaitCancelled(limited, t, ended)
	}
	t.warn("abandoned a handler that ignores its context", "cause", cause)
	if total := w.addAbandoned(1); total > max(abandonedMax, int(w.pools.slots.Load())) {
		w.fail(fmt.Errorf("%w: %d handlers ignore their contexts", ErrStuck, total))
	}
	go func() {
		<-ended
		w.addAbandoned(-1)
	}()
	return cause
}

// addAbandoned makes each feed report the new count.
func (w *Worker) addAbandoned(change int64) (total int) {
	total = int(w.pools.abandoned.Add(change))
	w.signalFeeds()
	return total
}
