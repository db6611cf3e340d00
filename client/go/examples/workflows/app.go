// Package workflows has one example for each of six common patterns. Register a handler as in
// holdfast.Handle(worker, "trips", app.Trip).
package workflows

import (
	"context"
	"time"
)

const day = 24 * time.Hour

// App has the handlers.
type App struct {
	// Do stands for the outside services, such as a bank or a mail server.
	Do func(ctx context.Context, action string) (string, error)
}

// action returns the function of a step.
func (a App) action(text string) func(context.Context) (string, error) {
	return func(ctx context.Context) (string, error) { return a.Do(ctx, text) }
}
