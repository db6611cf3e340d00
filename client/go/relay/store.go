package relay

import (
	"context"
	"time"

	"github.com/jackc/pgx/v5"
	"github.com/jackc/pgx/v5/pgxpool"

	"holdfast.example/holdfast/outbox"
)

const (
	scanQueuesMax    = 1000
	statementTimeout = time.Minute

	// A stricter default would fail the relay's statements, and serializable ones of applications.
	// Unlike SET TRANSACTION, this form needs no BEGIN. It also ends with the transaction.
	isolation = `SET transaction_isolation = 'read committed'`

	// The table swings between empty and huge, so its statistics would mislead the planner. A row
	// that somebody has locked by hand must not hold a connection for long. Values travel as text,
	// so their output format matters.
	settings = `SELECT set_config('enable_seqscan', 'off', true),
		set_config('enable_bitmapscan', 'off', true), set_config('enable_sort', 'off', true),
		set_config('jit', 'off', true), set_config('lock_timeout', '2s', true),
		set_config('bytea_output', 'hex', true), set_config('extra_float_digits', '3', true),
		set_config('synchronous_commit', $1, true)`

	// A row's mark distinguishes it from other rows with its id, which appear when the sequence is
	// reset. It depends on no setting, and survives a dump.
	rowMark = `('x' || left(encode(sha256(
		int8send(id) || timestamptz_send(created_at) || xid8send(created_in)), 'hex'), 16)
		)::bit(64)::bigint`

	// A wait that ends far ahead comes from a clock that was set back.
	isDue = `coalesce(wait_until NOT BETWEEN now() AND now() + interval '2 minutes', true)`
)

// durability is a value of synchronous_commit.
type durability string

const (
	durable durability = "on"
	// If a crash undoes such a write, the claim is open again and is settled a second time.
	repeatable durability = "off"
)

// lastQueue starts a scan.
var lastQueue *string

// store holds the relay's SQL. Each method's write is one transaction in one round trip, so a
// frozen relay holds no row lock.
type store struct {
	pool  *pgxpool.Pool
	table outbox.Table
}

type statement struct {
	sql  string
	args []any
}

func bind(sql string, args ...any) statement { return statement{sql, args} }

// query returns the rows of a statement once it has committed.
func query[T any](
	ctx context.Context, s store, d durability, sql string, args ...any,
) ([]T, error) {
	return transact[T](ctx, s, d, bind(sql, args...))
}

// transact runs statements in one transaction, and returns the rows of the last.
func transact[T any](
	ctx context.Context, s store, d durability, statements ...statement,
) ([]T, error) {
	ctx, cancel := context.WithTimeout(ctx, statementTimeout)
	defer cancel()
	var found []T
	var batch pgx.Batch
	batch.Queue(isolation)
	last := batch.Queue(settings, string(d))
	for _, next := range statements {
		last = batch.Queue(s.table.Rewrite(next.sql), next.args...)
	}
	last.Query(func(rows pgx.Rows) (err error) {
		found, err = pgx.CollectRows(rows, pgx.RowToStructByPos[T])
		return err
	})
	if err := s.pool.SendBatch(ctx, &batch).Close(); err != nil {
		if isReadOnly(err) {
			s.pool.Reset() // After a switchover, only new connections reach the primary.
		}
		return nil, err
	}
	return found, nil
}

func (s store) exec(ctx context.Context, sql string, args ...any) error {
	_, err := query[struct{}](ctx, s, repeatable, sql, args...)
	return err
}

// backlog is a queue with waiting rows.
type backlog struct {
	Queue    string
	LastID   int64
	Snapshot string
	Due      bool
}

// scan lists backlogs with one index lookup each. It goes backwards, because the dead entries of
// a queue lie before its live ones.
func (s store) scan(ctx context.Context, before *string) ([]backlog, error) {
	return query[backlog](ctx, s, repeatable, `
		WITH RECURSIVE found AS (
			(SELECT queue, id FROM holdfast_outbox
			 WHERE refusal IS NULL AND ($1::text IS NULL OR queue < $1)
			 ORDER BY queue DESC, id DESC LIMIT 1)
			UNION ALL
			SELECT next.* FROM found, LATERAL (
				SELECT queue, id FROM holdfast_outbox WHERE refusal IS NULL AND queue < found.queue
				ORDER BY queue DESC, id DESC LIMIT 1) AS next)
		SELECT queue, id, pg_current_snapshot()::text,
			coalesce((SELECT `+isDue+` FROM holdfast_outbox_claims WHERE queue = found.queue), true)
		FROM found LIMIT $2`, before, scanQueuesMax)
}

// read returns the next rows of a pass, with at most bytesMax together. If the first row alone is
// larger, it comes without its contents.
func (s store) read(ctx context.Context, p *pass, rowsMax int, bytesMax int64) ([]row, error) {
	// All ages end at one instant, so rows with the same delay become ready in order.
	// With `queue = $1`, the planner could walk the primary key through other queues' backlogs.
	return query[row](ctx, s, repeatable, `
		WITH head AS (
			SELECT *, octet_length(body)::bigint + coalesce(octet_length(attributes::text), 0)
				+ coalesce(octet_length(group_name), 0)
				+ coalesce(octet_length(dedup_key), 0) AS size
			FROM holdfast_outbox
			WHERE refusal IS NULL AND queue = ANY (ARRAY[$1::text]) AND id > $2 AND id <= $3
				AND coalesce(group_name, '') <> ALL ($7::text[])
			ORDER BY queue, id LIMIT $4),
		summed AS (
			SELECT *, sum(size) OVER queued <= $5 AS fits, row_number() OVER queued AS place
			FROM head WINDOW queued AS (ORDER BY queue, id))
		SELECT id, `+rowMark+`, size, date_part('epoch', created_at),
			extract(epoch FROM statement_timestamp() - created_at)::float8,
			NOT pg_visible_in_snapshot(created_in, $6::text::pg_snapshot),
			CASE WHEN fits THEN body END, CASE WHEN fits THEN attributes END,
			coalesce(CASE WHEN fits THEN group_name END, ''),
			coalesce(CASE WHEN fits THEN dedup_key END, ''),
			coalesce(dedup_scope, ''), coalesce(on_repeat, ''), priority,
			date_part('epoch', run_at), date_part('epoch', delay), date_part('epoch', lease),
			date_part('epoch', ttl), date_part('epoch', dedup_window),
			date_part('epoch', max_delay), date_part('epoch', keep_finished)
		FROM summed WHERE fits OR place = 1 ORDER BY queue, id`,
		p.queue, p.after, p.last, rowsMax, bytesMax, p.snapshot, p.skipped)
}
