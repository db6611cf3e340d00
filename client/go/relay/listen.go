package relay

import (
	"context"
	"errors"
	"log/slog"
	"time"

	"github.com/jackc/pgx/v5"
)

const retryPause = time.Second

var errSharedSession = errors.New("a pool shares the session with other clients")

// listen turns notifications into wake-ups until ctx ends. Polls find the rows that it misses.
func (r *relay) listen(ctx context.Context) {
	state := outage{log: r.log, what: "listening for notifications"}
	for ctx.Err() == nil {
		err := r.listenOnce(ctx, &state)
		if errors.Is(err, errSharedSession) {
			r.log.Info("a pool in transaction mode passes no notifications on, so the relay " +
				"only polls; a shorter --poll lowers the lag")
			return
		}
		state.note(ctx, err)
		pause(ctx, retryPause)
	}
}

func (r *relay) listenOnce(ctx context.Context, state *outage) error {
	conn, err := pgx.ConnectConfig(ctx, r.pool.Config().ConnConfig)
	if err != nil {
		return err
	}
	defer conn.Close(ctx)
	if err := r.checkSession(ctx, conn); err != nil {
		return err
	}
	// PostgreSQL 13 lacks this setting.
	_, err = conn.Exec(ctx, `SELECT set_config(name, '0', false) FROM pg_settings
		WHERE name = 'idle_session_timeout' AND setting <> '0'`)
	if err != nil {
		return err
	}
	_, err = conn.Exec(ctx, "LISTEN "+pgx.Identifier{r.table.Name()}.Sanitize())
	for err == nil {
		state.note(ctx, nil)
		r.wake() // The first one covers the rows that came while nobody listened.
		_, err = conn.WaitForNotification(ctx)
	}
	return err
}

// checkSession returns errSharedSession unless conn has a backend to itself. In a shared session,
// LISTEN would outlast the relay and send its notifications to other clients.
//
// A pool does not reveal its mode. In transaction mode, it either moves conn between backends or
// lends conn's backend to the relay's other connections.
func (r *relay) checkSession(ctx context.Context, conn *pgx.Conn) error {
	const backend = "SELECT pg_backend_pid()"
	ctx, cancel := context.WithTimeout(ctx, statementTimeout)
	defer cancel()
	var first uint32
	if err := conn.QueryRow(ctx, backend).Scan(&first); err != nil || first == conn.PgConn().PID() {
		return err // PgBouncer invents the process id of its handshake.
	}
	// Alternating one by one could keep step with a pool that rotates through two backends.
	for i := range 48 {
		ask, isOwn := r.pool.QueryRow, i%4 < 2
		if isOwn {
			ask = conn.QueryRow
		}
		var pid uint32
		if err := ask(ctx, backend).Scan(&pid); err != nil {
			return err
		}
		if (pid == first) != isOwn {
			return errSharedSession
		}
	}
	return nil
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
