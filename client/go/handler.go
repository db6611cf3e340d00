package holdfast

import (
	"context"
	"fmt"
	"runtime/debug"
	"slices"
)

// Handle sets the handler of a queue. It panics if the queue has one, or if the worker has started.
//
// If the handler returns nil, the job is done. An error or a panic fails it, and so does a body
// that cannot be decoded as a T. A [Verdict] chooses another outcome. After an error with the
// reason SERVER_TOO_OLD or FEATURE_LEVEL_TOO_LOW, the job goes back without a failure.
//
// When the handler should stop, its context ends with the cause [ErrJobTimeout], [ErrJobCancelled],
// [ErrLeaseLost] or [ErrStopping], or with one from middleware. From then on, returning nil no
// longer completes the job.
//
// Wait for your goroutines before you return. An errgroup reports only its first error, so a [Skip]
// inside one can hide a failure. Use [errors.Join] instead.
func Handle[T any](w *Worker, queue string, handler func(context.Context, *Job[T]) error) {
	w.checkNewHandler(queue, handler == nil)
	chain := layerOf(w.client.codec, handler)
	for _, middleware := range slices.Backward(w.options.Middleware) {
		chain = surround(chain, middleware)
	}
	for _, hooks := range slices.Backward(w.client.hooks) {
		chain = surround(chain, hooks.Work)
	}
	w.handlers[queue] = chain
}

func (w *Worker) handles(queue string) bool {
	return w.handlers[queue] != nil || w.collectors[queue] != nil
}

func (w *Worker) checkNewHandler(queue string, isNil bool) {
	if isNil || w.handles(queue) || w.started.Load() {
		panic(fmt.Sprintf("holdfast: the queue %q needs exactly one handler, set before Run", queue))
	}
}

func decodeJob[T any](codec Codec, raw *RawJob) (*Job[T], error) {
	job := &Job[T]{RawJob: raw}
	if err := catch(func() error { return codec.Decode(raw.Body, &job.Data) }); err != nil {
		return nil, fmt.Errorf("could not decode the body as %T: %w", job.Data, err)
	}
	return job, nil
}

func layerOf[T any](codec Codec, handler func(context.Context, *Job[T]) error) layer {
	return func(ctx context.Context, raw *RawJob) ending {
		if mark := raw.attempt.flow.beginRun(); mark != nil { // Middleware has called next again.
			return ending{err: mark}
		}
		job, err := decodeJob[T](codec, raw)
		if err != nil {
			return ending{err: err, unforgivable: err}
		}
		point := raw.checkpoint()
		err = runHandler(func() error { return handler(ctx, job) })
		raw.attempt.flow.endRun(err)
		return conclude(ctx, raw, ending{err: err}, point)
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
