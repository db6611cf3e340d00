package relay

import (
	"context"
	"time"
)

// When an overdue row takes a dedup key, the transaction that deletes it leaves a row in the table
// of claims. A new table would need a migration. Earlier relays ignore the row, as it is no queue.
//
//	queue       'key QUEUE HASH'
//	wait_until  the time of the row's insert
//	sequence    its own dedup window in microseconds, or 0
const (
	holderName = `'key ' || $1::text || ' ' || encode(sha256(convert_to(dedup_key, 'UTF8')), 'hex')`

	// This needs no more than a takeover knows. It selects at least the rows whose windows were
	// shortened, because a claim is opened after its rows were read.
	insertHolders = `
		INSERT INTO holdfast_outbox_claims (queue, wait_until, sequence)
		SELECT DISTINCT ON (dedup_key) ` + holderName + `, created_at,
			coalesce(date_part('epoch', dedup_window) * 1e6, 0)
		FROM holdfast_outbox,
			(SELECT claimed_at FROM holdfast_outbox_claims WHERE ` + isOpen + `) AS claim
		WHERE ` + isListed + ` AND dedup_key <> '' AND coalesce(dedup_scope, 'window') = 'window'
			AND created_at < claimed_at - make_interval(secs => $6)
			AND (ttl > interval '0' AND ttl <= claimed_at - created_at) IS NOT TRUE
		ORDER BY dedup_key, id DESC
		ON CONFLICT (queue) DO UPDATE
		SET wait_until = excluded.wait_until, sequence = excluded.sequence, claimed_at = now()`

	// A holder outlasts its backlog by this long, for duplicates whose transactions are still open.
	holderLifetime   = time.Hour
	holdersPrunedMax = 10_000 // in one statement
)

// holder is the latest overdue row that has taken a key. Times are in seconds.
type holder struct {
	Key                     string
	InsertedAt, Age, Window float64
}

// holdersOf returns the holders of the overdue rows' keys.
func (s store) holdersOf(ctx context.Context, queue string, rows []row) (map[string]holder, error) {
	var keys []string
	for _, row := range rows {
		if row.hasOverdueKey() {
			keys = append(keys, row.DedupKey)
		}
	}
	found, err := query[holder](ctx, s, repeatable, `
		SELECT dedup_key, date_part('epoch', wait_until), date_part('epoch', now() - wait_until),
			sequence::float8 / 1e6
		FROM unnest($2::text[]) AS dedup_key, LATERAL (
			SELECT wait_until, sequence FROM holdfast_outbox_claims
			WHERE queue = `+holderName+` AND wait_until IS NOT NULL LIMIT 1) AS holder`, queue, keys)
	holders := make(map[string]holder, len(found))
	for _, h := range found {
		holders[h.Key] = h
	}
	return holders, err
}

// pruneHolders keeps a holder while its queue has a waiting row from that time.
func (s store) pruneHolders(ctx context.Context) error {
	for after := "key "; ; {
		last, err := query[struct{ Name string }](ctx, s, repeatable, `
			WITH page AS (
				SELECT queue AS name, split_part(queue, ' ', 2) AS owner FROM holdfast_outbox_claims
				WHERE queue > $1 AND queue < 'key!' ORDER BY queue LIMIT $2),
			backlogs AS MATERIALIZED (
				SELECT owner, least(now(), (
					SELECT created_at FROM holdfast_outbox
					WHERE refusal IS NULL AND queue = ANY (ARRAY[owner]) ORDER BY queue, id LIMIT 1)
					) - make_interval(secs => $3) AS needed_from
				FROM page GROUP BY owner),
			pruned AS (
				DELETE FROM holdfast_outbox_claims
				WHERE queue = ANY (ARRAY(SELECT name FROM page)) AND claimed_at < (
					SELECT needed_from FROM backlogs WHERE owner = split_part(queue, ' ', 2)))
			SELECT max(name) FROM page HAVING count(*) = $2`,
			after, holdersPrunedMax, holderLifetime.Seconds())
		if len(last) == 0 {
			return err
		}
		after = last[0].Name
	}
}
