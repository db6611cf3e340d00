package workflows

import (
	"cmp"
	"context"

	"holdfast.example/holdfast"
)

// Trip books a flight and a hotel. Without a hotel, it cancels the flight and fails. The job is
// then buried, and a kick books nothing on top of the cancelled flight.
func (a App) Trip(ctx context.Context, job *holdfast.Job[string]) error {
	if _, err := holdfast.Step(ctx, job, "flight", a.action("book flight")); err != nil {
		return err
	}
	if _, err := holdfast.Step(ctx, job, "hotel", a.action("book hotel")); err != nil {
		_, undoErr := holdfast.Step(ctx, job, "undo", a.action("cancel flight"))
		return cmp.Or(undoErr, err) // A failed undo is retried.
	}
	return nil
}
