// Package drain marks the context of a worker that a test runs until its queues are empty.
package drain

import "context"

type key struct{}

// Mark returns a context for which [IsMarked] is true.
func Mark(ctx context.Context) context.Context { return context.WithValue(ctx, key{}, true) }

// IsMarked reports whether the worker should not wait for further jobs.
func IsMarked(ctx context.Context) bool { return ctx.Value(key{}) != nil }
