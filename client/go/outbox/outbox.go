// Package outbox enqueues inside a PostgreSQL transaction: a job exists exactly if the transaction
// commits.
//
//	err := outbox.Enqueue(ctx, outbox.Pgx(tx), "mail", Mail{To: "anna"})
//
// The calls write to the outbox table, and holdfast-relay moves its rows to the cluster. See
// docs/transactions.md.
package outbox

import (
	"context"
	"database/sql"
	"fmt"

	"github.com/jackc/pgx/v5"

	"holdfast.example/holdfast"
	"holdfast.example/holdfast/api/holdfastv1"
)

// Tx is an open transaction, from [Pgx] or [SQL].
type Tx struct {
	exec  func(ctx context.Context, statement, rows string) error
	table Table
}

// Pgx wraps a transaction of pgx.
func Pgx(tx pgx.Tx) Tx {
	return Tx{exec: func(ctx context.Context, statement, rows string) error {
		_, err := tx.Exec(ctx, statement, rows)
		return err
	}}
}

// SQL wraps a transaction of database/sql.
func SQL(tx *sql.Tx) Tx {
	return Tx{exec: func(ctx context.Context, statement, rows string) error {
		_, err := tx.ExecContext(ctx, statement, rows)
		return err
	}}
}

// WithTable returns a Tx that writes to another table than [DefaultTable].
func (tx Tx) WithTable(table Table) Tx {
	tx.table = table
	return tx
}

// Enqueue adds a job in the transaction. The job gets its id after the commit. data is stored as
// JSON, and a []byte unchanged.
//
// A job that no server can accept gives [holdfast.ErrInvalid], and leaves the transaction usable.
// Other errors wrap the driver's.
func Enqueue(ctx context.Context, tx Tx, queue string, data any, opts ...holdfast.JobOption) error {
	spec, err := holdfast.NewJobSpec(data, opts...)
	if err != nil {
		return err
	}
	return EnqueueSpecs(ctx, tx, queue, spec)
}

// EnqueueSpecs adds jobs in order and with one statement. Together they can have at most 128 MiB.
// Make them with [holdfast.NewJobSpec], or with [holdfast.Client.JobSpec] for a client's codec and
// hooks. Errors are those of [Enqueue].
func EnqueueSpecs(ctx context.Context, tx Tx, queue string, specs ...*holdfastv1.JobSpec) error {
	if len(specs) == 0 {
		return nil
	}
	rows, err := toRows(queue, specs)
	if err != nil {
		return fmt.Errorf("%w: %w", holdfast.ErrInvalid, err)
	}
	if err := tx.exec(ctx, tx.table.Rewrite(insert), rows); err != nil {
		return fmt.Errorf("could not write to the outbox table %s: %w", tx.table.Name(), err)
	}
	return nil
}
