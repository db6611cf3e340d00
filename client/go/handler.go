package holdfast

import (
	"context"
	"errors"
	"fmt"
	"runtime/debug"
	"slices"
	"sync/atomic"
)

// Middleware surrounds each handler. It calls next, perhaps with another context, and its return
// value decides the outcome. A panic of the handler reaches it as a [*PanicError].
//
// If it returns nil without having waited for next, the job fails. To delete a job without running
// its handler, return [Skip].
type Middleware func(ctx context.Context, job *RawJob, next func(context.Context) error) error

type rawHandler func(context.Context, *RawJob) error

// Handle sets the handler of a queue. It panics if the queue has one, or if the worker has started.
//
// If the handler returns nil, the job is done. An error or a panic fails it, and so does a body
// that cannot be decoded as a T. A [Verdict] chooses another outcome.
//
// When the handler should stop, its context ends with the cause [ErrJobTimeout], [ErrLeaseLost] or
// [ErrStopping]. From then on, returning nil no longer completes the job.
func Handle[T any](w *Worker, queue string, handler func(context.Context, *Job[T]) error) {
	if handler == nil || w.handlers[queue] != nil || w.started.Load() {
		panic(fmt.Sprintf("holdfast: the queue %q needs exactly one handler, set before Run", queue))
	}
	chain := guard(func(ctx context.Context, raw *RawJob) error {
		job := &Job[T]{RawJob: raw}
		if err := w.client.codec.Decode(raw.Body, &job.Data); err != nil {
			return fmt.Errorf("could not decode the body as %T: %w", job.Data, err)
		}
		return handler(ctx, job)
	})
	for _, middleware := range slices.Backward(w.options.Middleware) {
		chain = surround(chain, middleware)
	}
	for _, hooks := range slices.Backward(w.client.hooks) {
		chain = surround(chain, hooks.Work)
	}
	w.handlers[queue] = chain
}

func surround(inner rawHandler, middleware Middleware) rawHandler {
	if middleware == nil {
		return inner
	}
	return guard(func(ctx context.Context, job *RawJob) error {
		var begun, ended atomic.Int32
		err := middleware(ctx, job, func(ctx context.Context) error {
			begun.Add(1)
			err := inner(ctx, job)
			ended.Add(1) // Not deferred: a handler that ends its goroutine has not finished.
			return err
		})
		if err == nil && ended.Load() < max(begun.Load(), 1) {
			return errors.New("middleware returned nil without waiting for next; see holdfast.Skip")
		}
		return err
	})
}

// guard turns a panic into an error. It also drops what a failed run has produced, because outer
// middleware may hide the error or run the handler again.
func guard(inner rawHandler) rawHandler {
	return func(ctx context.Context, job *RawJob) error {
		rollBack := job.checkpoint()
		err := catch(func() error { return inner(ctx, job) })
		if OutcomeOf(err) != Done {
			rollBack()
		}
		return err
	}
}

// catch runs a user's code, and turns a panic into an error.
func catch(run func() error) (err error) {
	returned := false // With GODEBUG=panicnil=1, recover cannot tell.
	defer func() {
		if !returned {
			err = &PanicError{recover(), debug.Stack()}
		}
	}()
	err = run()
	returned = true
	return err
}
