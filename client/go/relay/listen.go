package relay

import (
	"context"
	"log/slog"
	"time"

	"github.com/jackc/pgx/v5"
)

const retryPause = time.Second

// listen turns notifications into wake-ups until ctx ends. Polls find the rows that it misses.
func (r *relay) listen(ctx context.Context) {
	state := outage{log: r.log, what: "listening for notifications"}
	for ctx.Err() == nil {
		state.note(ctx, r.listenOnce(ctx, &state))
		pause(ctx, retryPause)
	}
}

func (r *relay) listenOnce(ctx context.Context, state *outage) error {
	conn, err := pgx.ConnectConfig(ctx, r.pool.Config().ConnConfig)
	if err != nil {
		return err
	}
	defer conn.Close(ctx)
	_, err = conn.Exec(ctx, "LISTEN "+pgx.Identifier{r.table.Name()}.Sanitize())
	for err == nil {
		state.note(ctx, nil)
		r.wake() // The first one covers the rows that came while nobody listened.
		_, err = conn.WaitForNotification(ctx)
	}
	return err
}

// outage logs a lasting failure once a minute, and its end. It belongs to one goroutine.
type outage struct {
	log    *slog.Logger
	what   string
	logged time.Time
}

func (o *outage) note(ctx context.Context, err error) {
	switch {
	case ctx.Err() != nil:
	case err != nil && time.Since(o.logged) > time.Minute:
		o.log.Warn(o.what+" failed; retrying", "error", explain(err))
		o.logged = time.Now()
	case err == nil && !o.logged.IsZero():
		o.log.Info(o.what + " works again")
		o.logged = time.Time{}
	}
}
