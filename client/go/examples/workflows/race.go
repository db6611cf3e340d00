package workflows

import (
	"context"

	"holdfast.example/holdfast"
)

// Quote asks two carriers, and accepts the first offer. The return cancels the other request.
func (a App) Quote(ctx context.Context, job *holdfast.Job[string]) error {
	first, err := holdfast.First(ctx, job, "offer",
		holdfast.Call[string](ctx, job, "carriers", "sea"),
		holdfast.Call[string](ctx, job, "carriers", "air"))
	if err != nil {
		return err
	}
	offer, err := first.(*holdfast.Future[string]).Result()
	if err != nil {
		return err
	}
	job.SetResult(offer)
	_, err = holdfast.Step(ctx, job, "accept", a.action("accept "+offer))
	return err
}
