package holdfast

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"sync"

	"holdfast.example/holdfast/internal/warnings"
)

// Middleware surrounds each handler. It calls next, perhaps with another context, and its return
// value decides the outcome. A panic of the handler reaches it as a [*PanicError]. If middleware
// ends the handler's context and the handler then returns nil, next returns an error.
//
// By returning nil, middleware forgives an ordinary error of the handler, with the warning
// error_swallowed. It cannot forgive a [Verdict], a cancellation, or a handler that has not run to
// its end. To delete a job on purpose, return [Skip]. When a workflow is suspended, next returns
// [ErrSuspended], which nothing can override.
type Middleware func(ctx context.Context, job *RawJob, next func(context.Context) error) error

// A layer is a handler, or middleware with everything inside it.
type layer func(context.Context, *RawJob) ending

// ending is how a layer has ended.
type ending struct {
	err error
	// unforgivable takes the place of nil from outer middleware. It travels beside err, because
	// middleware in between may replace an error without wrapping it.
	unforgivable error
}

var errNextUnfinished = errors.New(
	"middleware returned nil without waiting for next; see holdfast.Skip")

func surround(inner layer, middleware Middleware) layer {
	if middleware == nil {
		return inner
	}
	return func(ctx context.Context, job *RawJob) ending {
		calls := nextCalls{last: ending{unforgivable: errNextUnfinished}}
		next := func(ctx context.Context) error {
			calls.begin()
			end := inner(ctx, job)
			calls.end(end) // Not deferred: a handler that ends its goroutine has not finished.
			return end.err
		}
		point := job.checkpoint()
		err := catch(func() error { return middleware(ctx, job, next) })
		last := calls.outcome()
		end := conclude(ctx, job, ending{err, last.unforgivable}, point)
		if end.err == nil && last.err != nil && job.supervised.Err() == nil {
			job.client.warn(job.Queue, newWarning(warnings.ErrorSwallowed,
				"Job %d had the error %.200q.", job.ID, fmt.Sprint(last.err)))
		}
		return end
	}
}

// conclude applies the rules for endings as soon as a layer has returned, which is before outer
// middleware can release ctx. It drops what a failed run has produced, because that middleware may
// hide the error or run the handler again.
func conclude(ctx context.Context, job *RawJob, end ending, point checkpoint) ending {
	end.err = cmp.Or(job.takeFailure(), end.err, end.unforgivable)
	end.err = job.attempt.flow.conclude(ctx, end.err, point.flow)
	verdict, hasError := verdictIn(end.err)
	switch {
	case verdict.isExplicit() && (!hasError || verdict.outcome != Done):
		end.unforgivable = verdict
	case ctx.Err() != nil && job.supervised.Err() == nil: // The worker sees its own cancellations.
		end.unforgivable = errCancelled(ctx)
		end.err = cmp.Or(end.err, end.unforgivable)
	case end.err != nil: // A workflow that was stopped has not run to its end.
		end.unforgivable = cmp.Or(end.unforgivable, job.attempt.flow.point().refusal)
	}
	if OutcomeOf(end.err) != Done {
		job.rollBack(point)
	}
	return end
}

func errCancelled(ctx context.Context) error {
	cause := context.Cause(ctx)
	if OutcomeOf(cause) == Done { // A Skip counts only if it is returned.
		cause = ctx.Err()
	}
	return fmt.Errorf("the handler's context ended before it returned: %w", cause)
}

// nextCalls follows the calls that one run of middleware makes, on any goroutine.
type nextCalls struct {
	mu      sync.Mutex
	running int
	last    ending // Of the call that ended last.
}

func (c *nextCalls) begin() {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.running++
}

func (c *nextCalls) end(end ending) {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.running--
	c.last = end
}

// outcome has no unforgivable error if the middleware may report success.
func (c *nextCalls) outcome() ending {
	c.mu.Lock()
	defer c.mu.Unlock()
	if c.running > 0 {
		return ending{unforgivable: errNextUnfinished}
	}
	return c.last
}
