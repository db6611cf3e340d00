package relay

import (
	"context"
	"fmt"
	"time"
)

// The search reads the whole table, so it rests for this many times as long as it has taken.
const searchRestFactor = 20

// watchOvertaken keeps the health details up to date. It reads the table, so that they also cover
// other relays and earlier runs.
func (r *relay) watchOvertaken(ctx context.Context) {
	for ctx.Err() == nil {
		began := time.Now()
		r.health.details.Store(new(r.describeOvertaken(ctx)))
		pause(ctx, min(probePause+searchRestFactor*time.Since(began), time.Minute))
	}
}

// describeOvertaken leaves out the groups' names, because the HTTP port has no authentication.
func (r *relay) describeOvertaken(ctx context.Context) (lines []string) {
	ctx, cancel := context.WithTimeout(ctx, probeTimeout)
	defer cancel()
	found, err := query[struct {
		Queue                 string
		Rows, FirstID, Queues int64
	}](ctx, r.store, repeatable, `
		SELECT queue, count(*), min(id), count(*) OVER () FROM holdfast_outbox
		WHERE refusal IS NOT NULL AND group_name <> '' GROUP BY queue ORDER BY queue LIMIT $1`,
		problemsMax)
	if err != nil {
		return []string{"warning: could not look for rows that are set aside: " + describe(err)}
	}
	for _, q := range found {
		lines = append(lines, fmt.Sprintf("warning: queue %q: later jobs overtake rows of their "+
			"groups that are set aside (rows: %d, first id: %d); see the column refusal",
			q.Queue, q.Rows, q.FirstID))
	}
	if len(found) > 0 && found[0].Queues > problemsMax {
		lines = append(lines, fmt.Sprintf("warning: %d queues have such rows", found[0].Queues))
	}
	return lines
}
