// Package lazy has contexts and timers that cost almost nothing if their job ends quickly.
package lazy

import (
	"context"
	"sync"
	"sync/atomic"
	"time"
)

// Context behaves like the result of [context.WithCancelCause] or [context.WithDeadlineCause]. It
// registers with its parent and starts a timer only when someone uses Done or Value, or when it
// ends early. It is safe for concurrent use after Init, and must not be copied.
type Context struct {
	parent   context.Context
	deadline time.Time // Zero: none.
	overdue  error     // The cause at the deadline.

	isUsed atomic.Bool // Set before built or released, so that Err needs no lock until then.

	mu       sync.Mutex
	built    context.Context
	cancel   context.CancelCauseFunc
	released bool
}

// Init sets the parent.
func (c *Context) Init(parent context.Context) { c.parent = parent }

// InitWithTimeout also makes the context end with cause after the timeout.
func (c *Context) InitWithTimeout(parent context.Context, timeout time.Duration, cause error) {
	c.parent, c.deadline, c.overdue = parent, time.Now().Add(timeout), cause
}

// Deadline implements [context.Context].
func (c *Context) Deadline() (time.Time, bool) {
	deadline, ok := c.parent.Deadline()
	if c.deadline.IsZero() || ok && deadline.Before(c.deadline) {
		return deadline, ok
	}
	return c.deadline, true
}

// Done implements [context.Context].
func (c *Context) Done() <-chan struct{} { return c.build().Done() }

// Value implements [context.Context].
func (c *Context) Value(key any) any { return c.build().Value(key) }

// Err implements [context.Context].
func (c *Context) Err() error {
	if !c.isUsed.Load() && c.parent.Err() == nil &&
		(c.deadline.IsZero() || time.Until(c.deadline) > 0) {
		return nil
	}
	return c.build().Err()
}

// Cancel ends the context, unless it has ended already. A context with a timeout ignores cause.
func (c *Context) Cancel(cause error) {
	c.build()
	c.cancel(cause)
}

// Release is like Cancel(nil), except that it may hide an earlier end that nobody has seen.
func (c *Context) Release() {
	c.mu.Lock()
	c.isUsed.Store(true)
	cancel := c.cancel
	c.released = true
	c.mu.Unlock()
	if cancel != nil {
		cancel(nil)
	}
}

func (c *Context) build() context.Context {
	c.mu.Lock()
	defer c.mu.Unlock()
	if c.built != nil {
		return c.built
	}
	c.isUsed.Store(true)
	switch {
	case c.released:
		c.built, c.cancel = context.WithCancelCause(context.WithoutCancel(c.parent))
		c.cancel(nil)
	case c.deadline.IsZero():
		c.built, c.cancel = context.WithCancelCause(c.parent)
	default:
		limited, stop := context.WithDeadlineCause(c.parent, c.deadline, c.overdue)
		c.built, c.cancel = limited, func(error) { stop() }
	}
	return c.built
}
