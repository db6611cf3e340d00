package holdfast

import (
	"context"
)

// Queue is the name of a queue together with the type of its data, so that the compiler checks
// that producers and handlers agree:
//
//	const mails = holdfast.Queue[Mail]("mail")
type Queue[T any] string

// Enqueue calls [Client.Enqueue].
func (q Queue[T]) Enqueue(
	ctx context.Context, c *Client, data T, options ...JobOption,
) (Enqueued, error) {
	return c.Enqueue(ctx, string(q), data, options...)
}

// EnqueueMany calls [Client.EnqueueMany].
func (q Queue[T]) EnqueueMany(
	ctx context.Context, c *Client, data []T, options ...JobOption,
) ([]Enqueued, error) {
	return c.EnqueueMany(ctx, string(q), Items(data...), options...)
}

// Handle calls [Handle].
func (q Queue[T]) Handle(w *Worker, handler func(context.Context, *Job[T]) error) {
	Handle(w, string(q), handler)
}

// HandleJobs calls [HandleJobs].
func (q Queue[T]) HandleJobs(
	w *Worker, options *JobsOptions, handler func(context.Context, []*Job[T]) error,
) {
	HandleJobs(w, string(q), options, handler)
}
