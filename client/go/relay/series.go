package relay

import (
	"context"
	"crypto/sha256"
	"fmt"
	"strconv"
	"strings"
	"time"
)

// A copy of a database inherits its claims. If both used one series, each call would erase the
// response that the other may still need. So a series ends in a tag of its home, and a relay that
// finds another tag moves the queue to a new series. See ADR 0026.
//
// Each move takes a place in the cluster for 30 days, and a restart looks like a copy. So moves
// without proof of a copy have a budget: movesInRowMax at once, and then one a day.
const (
	movesInRowMax = 5
	hoursPerMove  = 24
)

const homeColumns = `
	(SELECT oid FROM pg_database WHERE datname = current_database())
		|| '.' || 'holdfast_outbox_claims'::regclass::oid,
	encode(timestamptz_send(pg_postmaster_start_time()), 'hex'), pg_is_in_recovery()`

// home is where a claim was read.
type home struct {
	Table   string // differs in a restored dump, and in a database made from a template
	Start   string // differs in a physical copy, which nothing else tells from a restart
	Standby bool
}

func digest(parts ...any) string {
	return fmt.Sprintf("%x", sha256.Sum256(fmt.Appendln(nil, parts...)))
}

func (h home) tableTag() string { return digest(h.Table)[:6] }
func (h home) tag() string      { return h.tableTag() + digest(h.Start)[:6] }

// hour is the time of the claim's last call, in hours since 1970. All relays read the same value.
func (c claim) hour() int64 { return c.Sequence / int64(time.Hour) }

// isTagged is false for the random series of new claims and earlier relays, which have version 4.
func (c claim) isTagged() bool { return c.Series[14] == '8' }

// refilledAt is the hour at which the budget would be full again after one more move.
func (c claim) refilledAt() int64 {
	var stored int64
	if c.isTagged() {
		stored, _ = strconv.ParseInt(c.Series[:6], 16, 64) // A UUID has only hex digits here.
	}
	return max(stored, c.hour()) + hoursPerMove
}

func (c claim) budgetEnd() int64 { return c.hour() + movesInRowMax*hoursPerMove }

// mayMove reports whether the budget allows a move.
func (c claim) mayMove() bool { return c.refilledAt() <= c.budgetEnd() }

// nextSeries returns a UUID of version 8: the budget, a hash of the present series, and the tag.
// All relays and all tries choose the same one, so it takes only one place in the cluster.
func (c claim) nextSeries() string {
	s := digest(c.home, c.Series)
	return fmt.Sprintf("%06x%s-%s-8%s-8%s-%s",
		min(c.refilledAt(), c.budgetEnd()), s[:2], s[2:6], s[6:9], s[9:12], c.tag())
}

// isInherited is false on a standby, whose claims belong to its primary.
func (c claim) isInherited() bool { return !c.Standby && !strings.HasSuffix(c.Series, c.tag()) }

func (c claim) isFromOtherTable() bool {
	return c.isTagged() && !strings.HasPrefix(c.Series[24:], c.tableTag())
}

// seriesAfter keeps an inherited series, because adopt still has to ask the cluster about it.
func (c claim) seriesAfter(o outcome) string {
	if !o.newSeries || c.isInherited() {
		return c.Series
	}
	return c.nextSeries()
}

// adopt moves an idle, inherited claim to a new series, or notes in r.kept that it stays. An open
// claim is settled in its old series first, so a restart or a failover repeats no job.
func (r *relay) adopt(ctx context.Context, p *pass, c claim) (time.Duration, error) {
	overtaken, err := r.isOvertaken(ctx, c)
	if err != nil {
		return r.stall(ctx, c, err)
	}
	if overtaken {
		// The later call may be that of another relay on this table.
		if idle, err := r.isStillIdle(ctx, c); !idle {
			p.end()
			return 0, err
		}
		if more, err := r.setAsideCopiedRows(ctx, c); more || err != nil {
			return 0, err
		}
	}
	isCopy := overtaken || c.isFromOtherTable()
	if !isCopy && !c.mayMove() {
		r.kept.Store(c.Queue, c.home)
		return 0, nil
	}
	// This call takes a place in the cluster, while the claim can still stay in the old series.
	next := c
	next.Series = c.nextSeries()
	if _, err := r.isOvertaken(ctx, next); detailsOf(err).Reason == "REQUEST_TABLE_FULL" {
		r.log.Warn("the queue keeps its series, which a copy of the database may also use",
			"queue", c.Queue, "reason", describe(err))
		r.kept.Store(c.Queue, c.home)
		return 0, nil
	} else if err != nil {
		return r.stall(ctx, c, err)
	}
	moved, err := query[struct{ Queue string }](ctx, r.store, repeatable,
		`UPDATE holdfast_outbox_claims SET series = $4 WHERE `+isIdle+` RETURNING queue`,
		c.Queue, c.Series, c.Sequence, next.Series)
	if err != nil {
		return 0, err
	}
	if len(moved) == 0 {
		p.end()
		return 0, r.confirmLostRace(ctx, c)
	}
	if isCopy {
		r.log.Warn("the database is a copy or was restored; rows that it shares with its "+
			"original may be enqueued twice", "queue", c.Queue)
	}
	return 0, nil
}

// isOvertaken reports whether the cluster has seen a later call than that of an idle claim. It
// repeats the claim's number, which cannot disturb another user of the series.
func (r *relay) isOvertaken(ctx context.Context, idle claim) (bool, error) {
	if idle.Sequence == 0 {
		return false, nil
	}
	_, err := r.enqueue(ctx, idle, nil)
	switch details := detailsOf(err); {
	case details.Reason == "OUTCOME_FORGOTTEN":
		return true, nil
	case details.Reason == "TOO_MANY_QUEUES" || details.Field == "queue":
		return false, nil // The claim's own call got this response too.
	}
	return false, err
}

// setAsideCopiedRows handles up to callRowsMax waiting rows that the original has had too, and may
// have sent since. It returns false if there were none.
//
// PostgreSQL does not record when a copy was made. In a physical copy, these rows precede the
// server's start or the end of its recovery. Otherwise they were written before the database was
// created, or before the primary key, which a restore adds after the data.
func (r *relay) setAsideCopiedRows(ctx context.Context, idle claim) (bool, error) {
	const reason = unknownPrefix + "the database was restored or copied while the row waited"
	var recoveredUpTo *float64
	recovery, err := query[struct{ End *float64 }](ctx, r.store, repeatable,
		`SELECT date_part('epoch', pg_last_xact_replay_timestamp())`)
	if err == nil {
		recoveredUpTo = recovery[0].End
	} else if !isRejection(err) { // A hosted database may deny the function.
		return false, err
	}
	found, err := query[struct {
		IDs      []int64
		SetAside int
	}](ctx, r.store, repeatable, `
		WITH created AS (
			SELECT age(xmin) FROM pg_database WHERE datname = current_database()
			UNION ALL
			SELECT age(xmin) FROM pg_constraint
			WHERE conrelid = 'holdfast_outbox'::regclass AND contype = 'p'),
		copied AS (
			SELECT id FROM holdfast_outbox
			WHERE refusal IS NULL AND queue = ANY (ARRAY[$1::text])
				AND (created_at <= greatest(pg_postmaster_start_time(), to_timestamp($4))
					OR age(xmin) >= (SELECT min(age) FROM created WHERE age >= 0))
				AND EXISTS (SELECT FROM holdfast_outbox_claims WHERE `+isIdle+` FOR UPDATE)
			ORDER BY queue, id LIMIT $5),
		changed AS (
			UPDATE holdfast_outbox SET refusal = $6 WHERE id = ANY (ARRAY(TABLE copied))
			RETURNING refusal)
		SELECT ARRAY(TABLE copied), count(refusal) FROM changed`,
		idle.Queue, idle.Series, idle.Sequence, recoveredUpTo, callRowsMax, reason)
	if err != nil || len(found[0].IDs) == 0 {
		return false, err
	}
	if found[0].SetAside < len(found[0].IDs) {
		return false, errRowsBlocked
	}
	r.logRefusal(idle.Queue, found[0].IDs, reason)
	return true, nil
}
