package workflows

import (
	"context"

	"holdfast.example/holdfast"
)

// Expense waits for the message "answer", and reminds the manager after a day without one.
func (a App) Expense(ctx context.Context, job *holdfast.Job[string]) error {
	answer := holdfast.Receive[string](ctx, job, "answer")
	first, err := holdfast.First(ctx, job, "nudge", answer, holdfast.Timer(ctx, job, day))
	if err != nil {
		return err
	}
	if first != answer {
		if _, err := holdfast.Step(ctx, job, "remind", a.action("remind")); err != nil {
			return err
		}
	}
	decision, err := answer.Result()
	job.SetResult(decision)
	return err
}
