package workflows

import (
	"context"

	"holdfast.example/holdfast"
)

// Order reports its state before each wait. A web page reads that with Client.GetJob.
func (App) Order(ctx context.Context, job *holdfast.Job[string]) error {
	job.Progress(0, "unpaid")
	if _, err := holdfast.Receive[any](ctx, job, "paid").Result(); err != nil {
		return err
	}
	job.Progress(0.5, "packing")
	if _, err := holdfast.Receive[any](ctx, job, "packed").Result(); err != nil {
		return err
	}
	job.Progress(1, "shipped")
	return holdfast.Sleep(ctx, job, 7*day)
}
