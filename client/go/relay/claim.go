package relay

import (
	"context"
	"errors"
	"time"
)

const (
	// The cluster remembers a call for this long.
	seriesLifetime = 30 * 24 * time.Hour

	// Expired leaves a day for the clocks to differ.
	claimColumns = `queue, series::text, sequence, row_ids, rows_max, stalls,
		claimed_at < now() - interval '29 days', ` + isDue
	isCurrent = `queue = $1 AND series = $2 AND sequence = $3`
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
}

// backoff is the wait after a try without progress.
func (c claim) backoff() time.Duration {
	return min(25*time.Millisecond<<min(c.Stalls, 10), 5*time.Second)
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
	return claim{}, errors.New("the queue's claim was deleted")
}

// open claims rows that were read after idle was. It returns nil if another relay came first, as
// that one may have sent them.
//
// A database that is restored or loses commits must not use a number again, or it would get the
// answer for other rows. So numbers follow the clock, with a random step in case that is wrong.
func (s store) open(
	ctx context.Context, idle claim, ids []int64, patience time.Duration,
) (*claim, error) {
	found, err := query[claim](ctx, s, durable, `
		UPDATE holdfast_outbox_claims
		SET row_ids = $4, claimed_at = now(), wait_until = now() + make_interval(secs => $5),
			sequence = greatest(sequence, (extract(epoch FROM now()) * 1e9)::bigint)
				+ 1 + (random() * 1e5)::bigint
		WHERE `+isCurrent+` AND row_ids IS NULL RETURNING `+claimColumns,
		idle.Queue, idle.Series, idle.Sequence, ids, patience.Seconds())
	if len(found) == 0 {
		return nil, err
	}
	return &found[0], nil
}

// settle records the outcome of an open claim. It returns false if another relay has done so.
func (s store) settle(ctx context.Context, c claim, o outcome) (bool, error) {
	found, err := query[struct{ Queue string }](ctx, s, repeatable, `
		WITH settled AS (
			UPDATE holdfast_outbox_claims
			SET row_ids = NULL, rows_max = $7, last_error = nullif($8, ''),
				wait_until = now() + make_interval(secs => nullif($9::float8, 0)),
				stalls = CASE WHEN $9 > 0 THEN stalls + 1 ELSE 0 END,
				series = CASE WHEN $10 THEN gen_random_uuid() ELSE series END
			WHERE `+isCurrent+` AND row_ids IS NOT NULL RETURNING queue),
		accepted AS (
			DELETE FROM holdfast_outbox WHERE id = ANY ($4) AND EXISTS (TABLE settled)),
		refused AS (
			UPDATE holdfast_outbox SET refusal = ($6::text[])[array_position($5::bigint[], id)]
			WHERE id = ANY ($5) AND EXISTS (TABLE settled))
		TABLE settled`,
		c.Queue, c.Series, c.Sequence, o.accepted, o.refused, o.reasons, o.nextRowsMax(c),
		o.obstacle, o.wait(c).Seconds(), o.newSeries)
	return len(found) > 0, err
}

// postpone records why a queue waits, and leaves its claim open or idle.
func (s store) postpone(ctx context.Context, c claim, obstacle string) error {
	return s.exec(ctx, `
		UPDATE holdfast_outbox_claims
		SET last_error = $4, stalls = stalls + 1, wait_until = now() + make_interval(secs => $5)
		WHERE `+isCurrent, c.Queue, c.Series, c.Sequence, obstacle, c.backoff().Seconds())
}

// prune removes the claims of unused queues, once the cluster has forgotten their series too.
func (s store) prune(ctx context.Context) error {
	return s.exec(ctx, `
		DELETE FROM holdfast_outbox_claims
		WHERE claimed_at < now() - make_interval(secs => $1)
			AND NOT EXISTS (SELECT FROM holdfast_outbox WHERE id = ANY (row_ids))`,
		seriesLifetime.Seconds())
}
