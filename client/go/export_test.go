package holdfast

import (
	"context"
	"time"
)

// AtLevel7 is a Middleware that makes each job look like one from a cluster below feature level 8.
func AtLevel7(ctx context.Context, job *RawJob, next func(context.Context) error) error {
	job.attempt.flow.allowsWaits = false
	return next(ctx)
}

// RenewPendingEvery must come before the client's first pending job.
func RenewPendingEvery(c *Client, interval time.Duration) (isRenewing func() bool) {
	c.renewals.interval = interval
	return func() bool {
		c.renewals.mu.Lock()
		defer c.renewals.mu.Unlock()
		return c.renewals.open != nil
	}
}

// AtLevel8 is a Middleware that makes each job look like one from a cluster below feature level 9.
func AtLevel8(ctx context.Context, job *RawJob, next func(context.Context) error) error {
	job.lease.job.AllowsUnreadRows = false
	return next(ctx)
}

// WithBrokenProbe is a Middleware under which the stacks of all goroutines begin alike.
func WithBrokenProbe(ctx context.Context, job *RawJob, next func(context.Context) error) error {
	job.attempt.flow.branches.probe = newBranchProbe(func() branch { return "goroutine" })
	return next(ctx)
}
