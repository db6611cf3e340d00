package relay

import (
	"context"
	"errors"
	"fmt"

	"github.com/jackc/pgx/v5"
	"github.com/jackc/pgx/v5/pgconn"
)

// isSetupError reports a wrong login, database, table or privilege.
func isSetupError(err error) bool {
	refusal, ok := errors.AsType[*pgconn.PgError](err)
	if !ok {
		return false
	}
	class := refusal.Code[:min(2, len(refusal.Code))]
	return class == "28" || class == "3D" || class == "42"
}

// isRejection distinguishes a database that prevents a step from one that is unreachable.
func isRejection(err error) bool {
	_, ok := errors.AsType[*pgconn.PgError](err)
	return ok || errors.Is(err, errRowsBlocked) || errors.Is(err, errClaimBlocked)
}

func isReadOnly(err error) bool {
	refusal, ok := errors.AsType[*pgconn.PgError](err)
	return ok && refusal.Code == "25006"
}

func explain(err error) error {
	if refusal, ok := errors.AsType[*pgconn.PgError](err); ok && refusal.Code == "42P01" {
		return fmt.Errorf("%w; create the outbox table with `holdfast-relay migrate` "+
			"(in Django, `manage.py migrate`), or use --table SCHEMA.NAME if it is outside the search_path", err)
	}
	return err
}

func connect(ctx context.Context, config Config) (*pgx.Conn, error) {
	settings, err := parseDatabase(config.Database)
	if err != nil {
		return nil, err
	}
	return pgx.ConnectConfig(ctx, settings.ConnConfig)
}

// Migrate creates the outbox table unless it exists.
func Migrate(ctx context.Context, config Config) error {
	conn, err := connect(ctx, config)
	if err != nil {
		return err
	}
	defer conn.Close(ctx)
	return config.Table.Create(ctx, conn)
}

// QueueStatus describes the rows of one queue in the outbox table.
type QueueStatus struct {
	Queue      string
	Waiting    int64   // rows that have yet to reach the cluster
	LagSeconds float64 // the age of the oldest of them
	Refused    int64   // rows that are set aside
	LastError  string  // why the queue waits, or empty
}

// Status returns the 1000 queues with the longest lag. It reads the whole table.
func Status(ctx context.Context, config Config) ([]QueueStatus, error) {
	conn, err := connect(ctx, config)
	if err != nil {
		return nil, err
	}
	defer conn.Close(ctx)
	rows, _ := conn.Query(ctx, config.Table.Rewrite(`
		SELECT queue, waiting, lag_seconds, refused, coalesce(last_error, '')
		FROM holdfast_outbox_status ORDER BY lag_seconds DESC, queue LIMIT 1000`))
	queues, err := pgx.CollectRows(rows, pgx.RowToStructByPos[QueueStatus])
	return queues, explain(err)
}
