package relay

import (
	"context"
	"slices"
)

const isListed = `id = ANY ($4) AND ` + rowMark + ` = ANY ($5)`

// settle records the outcome of an open claim. It returns false if another relay has done so.
//
// A policy, trigger or rule can make a statement skip rows without an error. The claim then stays
// open, so that nobody sends these rows again, and the error is errRowsBlocked.
func (s store) settle(ctx context.Context, c claim, o outcome) (bool, error) {
	const openClaim = `SELECT FROM holdfast_outbox_claims WHERE ` + isOpen
	onRows := func(sql string, ids []int64, more ...any) statement {
		return bind(sql, append([]any{c.Queue, c.Series, c.Sequence, ids, c.marks}, more...)...)
	}
	steps := []statement{bind(openClaim+` FOR UPDATE`, c.Queue, c.Series, c.Sequence)}
	if len(o.added) > 0 && !c.isOnTime {
		steps = append(steps, onRows(insertHolders, o.added, onTime))
	}
	if len(o.accepted) > 0 {
		steps = append(steps, onRows(`
			DELETE FROM holdfast_outbox WHERE `+isListed+` AND EXISTS (`+openClaim+`)`, o.accepted))
	}
	if len(o.refused) > 0 {
		steps = append(steps, onRows(`
			UPDATE holdfast_outbox SET refusal = ($6::text[])[array_position($4::bigint[], id)]
			WHERE `+isListed+` AND EXISTS (`+openClaim+`)`, o.refused, o.reasons))
	}
	// With `refusal IS NULL`, the planner could walk the index of all waiting rows.
	steps = append(steps, onRows(`
		WITH closed AS (
			UPDATE holdfast_outbox_claims
			SET row_ids = NULL, rows_max = $6, last_error = nullif($7, ''), series = $9,
				wait_until = now() + make_interval(secs => nullif($8::float8, 0)),
				stalls = CASE WHEN $8 > 0 THEN stalls + 1 ELSE 0 END
			WHERE `+isOpen+` AND NOT (`+seesNoRows+`)
				AND (SELECT count(*) = count(refusal) FROM holdfast_outbox WHERE `+isListed+`)
			RETURNING queue),
		unmarked AS (
			DELETE FROM holdfast_outbox_claims
			WHERE queue = (`+keyOfMarks+`) AND EXISTS (TABLE closed))
		SELECT EXISTS (`+openClaim+`), EXISTS (TABLE closed)`,
		slices.Concat(o.accepted, o.refused), o.nextRowsMax(c), o.obstacle, o.wait(c).Seconds(),
		c.seriesAfter(o)))
	found, err := transact[struct{ WasOpen, Closed bool }](ctx, s, repeatable, steps...)
	if err != nil {
		return false, err
	}
	if found[0].WasOpen && !found[0].Closed {
		return false, errRowsBlocked
	}
	return found[0].Closed, nil
}

const keyOfMarks = `SELECT ` + marksKey + ` FROM holdfast_outbox_claims WHERE ` + isOpen

// recall sets the marks of a claim that was left open.
//
// Earlier relays stored none, so the marks then come from the queue's present rows. It returns the
// ids of those that are newer than the claim: either their id was reused, or a clock was wrong.
func (s store) recall(ctx context.Context, c *claim) (doubtful []int64, err error) {
	stored, err := query[struct{ Marks []int64 }](ctx, s, repeatable,
		`SELECT row_ids FROM holdfast_outbox_claims WHERE queue = (`+keyOfMarks+`)`,
		c.Queue, c.Series, c.Sequence)
	if err != nil {
		return nil, err
	}
	if len(stored) > 0 {
		c.marks = stored[0].Marks
		return nil, nil
	}
	present, err := query[struct {
		ID, Mark int64
		Newer    bool
	}](ctx, s, repeatable, `
		SELECT id, `+rowMark+`, created_at > claimed_at
		FROM holdfast_outbox JOIN holdfast_outbox_claims USING (queue)
		WHERE `+isOpen+` AND id = ANY (row_ids)`, c.Queue, c.Series, c.Sequence)
	for _, row := range present {
		c.marks = append(c.marks, row.Mark)
		if row.Newer {
			doubtful = append(doubtful, row.ID)
		}
	}
	return doubtful, err
}
