package workflows

import (
	"context"
	"errors"

	"holdfast.example/holdfast"
)

// ErrDeclined is the bank's error.
var ErrDeclined = errors.New("declined")

// Checkout charges the card, or else the wallet, and ships a day later. The replay after that day
// gets the card's error again, so the customer pays once.
func (a App) Checkout(ctx context.Context, job *holdfast.Job[string]) error {
	receipt, err := holdfast.Step(ctx, job, "card", a.action("charge card"))
	if errors.Is(err, ErrDeclined) {
		receipt, err = holdfast.Step(ctx, job, "wallet", a.action("charge wallet"))
	}
	if err != nil {
		return err
	}
	if err := holdfast.Sleep(ctx, job, day); err != nil {
		return err
	}
	job.SetResult(receipt)
	_, err = holdfast.Step(ctx, job, "ship", a.action("ship"))
	return err
}
