package relay

import (
	"context"
	"slices"
	"time"
)

const (
	// The cluster remembers a call for this long.
	seriesLifetime = 30 * 24 * time.Hour

	// Expired leaves a day for the clocks to differ.
	claimColumns = `queue, series::text, sequence, row_ids, rows_max, stalls,
		claimed_at < now() - interval '29 days', ` + isDue + `, ` + homeColumns
	isCurrent = `queue = $1 AND series = $2 AND sequence = $3`
	isIdle    = isCurrent + ` AND row_ids IS NULL`
	isOpen    = isCurrent + ` AND row_ids IS NOT NULL`

	// While a claim is open, the row with this key holds the marks of its rows in row_ids. A column
	// would need a migration. No queue has such a name, so earlier relays ignore the row.
	marksKey = `'marks of ' || series || ' ' || sequence`
)

// claim is the latest call to a queue. It is open while it has RowIDs.
type claim struct {
	Queue    string
	Series   string
	Sequence int64
	RowIDs   []int64
	RowsMax  int
	Stalls   int
	Expired  bool // the cluster may have forgotten the call
	Due      bool
	home
	marks    []int64 // of its rows, in any order. Only open and recall set them
	isOnTime bool    // it is known that no row has an overdue key
}

// backoff is the wait after a try without progress.
func (c claim) backoff() time.Duration { return backoffAfter(c.Stalls) }

func backoffAfter(stalls int) time.Duration {
	return min(25*time.Millisecond<<min(stalls, 10), 5*time.Second)
}

// claimOf returns the queue's claim, and creates an idle one if there is none.
func (s store) claimOf(ctx context.Context, queue string) (claim, error) {
	for range 2 {
		found, err := query[claim](ctx, s, repeatable,
			`SELECT `+claimColumns+` FROM holdfast_outbox_claims WHERE queue = $1`, queue)
		if len(found) > 0 {
			return found[0], nil
		}
		if err == nil {
			err = s.exec(ctx, `INSERT INTO holdfast_outbox_claims (queue) VALUES ($1)
				ON CONFLICT DO NOTHING`, queue)
		}
		if err != nil {
			return claim{}, err
		}
	}
	return claim{}, errClaimBlocked
}

// open claims rows that were read after idle was. It returns nil if another relay came first, as
// that one may have sent them.
//
// A database that is restored or loses commits must not use a number again, or it would get the
// answer for other rows. So numbers follow the clock, with a random step in case that is wrong.
func (s store) open(ctx context.Context, idle claim, rows []row) (*claim, error) {
	ids, marks := make([]int64, len(rows)), make([]int64, len(rows))
	for i, row := range rows {
		ids[i], marks[i] = row.ID, row.Mark
	}
	found, err := query[claim](ctx, s, durable, `
		WITH opened AS (
			UPDATE holdfast_outbox_claims
			SET row_ids = $4, claimed_at = now(), wait_until = now() + make_interval(secs => $6),
				sequence = greatest(sequence, (extract(epoch FROM now()) * 1e9)::bigint)
					+ 1 + (random() * 1e5)::bigint
			WHERE `+isIdle+` RETURNING *),
		marked AS (
			INSERT INTO holdfast_outbox_claims (queue, row_ids)
			SELECT `+marksKey+`, $5::bigint[] FROM opened)
		SELECT `+claimColumns+` FROM opened`,
		idle.Queue, idle.Series, idle.Sequence, ids, marks, patienceFor(rows).Seconds())
	if err != nil {
		return nil, err
	}
	if len(found) == 0 {
		return nil, s.confirmLostRace(ctx, idle)
	}
	found[0].marks, found[0].isOnTime = marks, !slices.ContainsFunc(rows, row.hasOverdueKey)
	return &found[0], nil
}

// confirmLostRace follows an update of an idle claim that changed no row. It fails unless another
// relay was the cause.
func (s store) confirmLostRace(ctx context.Context, idle claim) error {
	unchanged, err := s.isStillIdle(ctx, idle)
	if unchanged {
		return errClaimBlocked
	}
	return err
}

func (s store) isStillIdle(ctx context.Context, idle claim) (bool, error) {
	found, err := query[struct{}](ctx, s, repeatable,
		`SELECT FROM holdfast_outbox_claims WHERE `+isIdle, idle.Queue, idle.Series, idle.Sequence)
	return len(found) > 0, err
}

// postpone records why a queue waits, and leaves its claim open or idle.
func (s store) postpone(ctx context.Context, c claim, obstacle string) error {
	return s.exec(ctx, `
		UPDATE holdfast_outbox_claims
		SET last_error = $4, stalls = stalls + 1, wait_until = now() + make_interval(secs => $5)
		WHERE `+isCurrent, c.Queue, c.Series, c.Sequence, obstacle, c.backoff().Seconds())
}

// reportFailure records that the database rejected a step, whatever the claim's state is by now.
func (s store) reportFailure(ctx context.Context, queue string, cause error) error {
	return s.exec(ctx, `UPDATE holdfast_outbox_claims SET last_error = $2 WHERE queue = $1`,
		queue, describe(cause))
}

// prune removes the claims of unused queues, once the cluster has forgotten their series too.
func (s store) prune(ctx context.Context) error {
	return s.exec(ctx, `
		DELETE FROM holdfast_outbox_claims
		WHERE claimed_at < now() - make_interval(secs => $1)
			AND NOT EXISTS (SELECT FROM holdfast_outbox WHERE id = ANY (row_ids))`,
		seriesLifetime.Seconds())
}
