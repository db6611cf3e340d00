package holdfast

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"time"

	"holdfast.example/holdfast/internal/warnings"
)

// A task is one call of a handler, with one job or with many.
type task interface {
	run(ctx context.Context) error
	warn(message string, args ...any)
}

// supervise runs a handler on this goroutine, which may therefore hang or end. It calls then once:
// here, or on another goroutine if the handler's context has ended first.
func (w *Worker) supervise(ctx context.Context, queue string, t task, then func(Verdict)) {
	timeout := cmp.Or(w.options.QueueTimeouts[queue], w.options.Timeout)
	place := handlerPlace{w: w, queue: queue}
	if a, isSingle := t.(*attempt); isSingle {
		place.flow = &a.flow
	}
	ctx = context.WithValue(ctx, handlerPlace{}, place)
	limited, cancel := context.WithTimeoutCause(ctx, timeout, ErrJobTimeout)
	ended := make(chan error, 1)
	stopWatching := context.AfterFunc(limited, func() {
		then(w.judge(limited, queue, timeout, w.awaitCancelled(t, context.Cause(limited), ended)))
	})
	var err error = &PanicError{Value: "the handler did not return: it called runtime.Goexit"}
	defer func() {
		if !stopWatching() {
			ended <- err
			return
		}
		verdict := w.judge(limited, queue, timeout, err)
		err = nil // It may hold much memory.
		cancel()
		then(verdict)
	}()
	err = t.run(limited)
}

// judge returns the verdict for a handler that has ended with err.
func (w *Worker) judge(
	limited context.Context, queue string, timeout time.Duration, err error,
) Verdict {
	switch verdict := verdictOf(err); {
	case limited.Err() == nil:
		return verdict
	case verdict.isExplicit():
		if verdict.outcome == Snoozed && errors.Is(context.Cause(limited), ErrJobTimeout) {
			w.client.warn(queue, newWarning(warnings.SnoozeAfterTimeout, "The timeout is %v.", timeout))
		}
		return verdict
	case errors.Is(context.Cause(limited), ErrJobTimeout):
		return Retry(fmt.Errorf("%w after %v", ErrJobTimeout, timeout))
	default:
		return Snooze(0)
	}
}

// awaitCancelled returns the handler's error, or abandons the handler after its grace.
func (w *Worker) awaitCancelled(t task, cause error, ended <-chan error) error {
	if errors.Is(cause, ErrStopping) {
		return <-ended // The job stays leased, so that no second copy runs beside this one.
	}
	select {
	case err := <-ended:
		return err
	case <-time.After(w.options.Grace):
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
