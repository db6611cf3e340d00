package holdfast

import "context"

// AtLevel7 is a Middleware that makes each job look like one from a cluster below feature level 8.
func AtLevel7(ctx context.Context, job *RawJob, next func(context.Context) error) error {
	job.attempt.flow.allowsWaits = false
	return next(ctx)
}
