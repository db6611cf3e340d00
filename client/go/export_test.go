package holdfast

import (
	"context"
	"time"
)

// RenewPendingEvery must come before the client's first pending job.
func RenewPendingEvery(c *Client, interval time.Duration) (isRenewing func() bool) {
	c.renewals.interval = interval
	return func() bool {
		c.renewals.mu.Lock()
		defer c.renewals.mu.Unlock()
		return c.renewals.open != nil
	}
}

// WithBrokenProbe is a Middleware under which the stacks of all goroutines begin alike.
func WithBrokenProbe(ctx context.Context, job *RawJob, next func(context.Context) error) error {
	job.attempt.flow.branches.probe = newBranchProbe(func() branch { return "goroutine" })
	return next(ctx)
}
