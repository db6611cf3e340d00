package relay

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"time"

	"holdfast.example/holdfast/api/holdfastv1"
)

const (
	probePause   = time.Second
	probeTimeout = 5 * time.Second
	// This exceeds the longest backoff plus a call, so a lasting failure shows without gaps.
	failureLifetime = 15 * time.Second
	stepPatience    = 15 * time.Second
	problemsMax     = 10
)

var errNoRowsVisible = errors.New("row security hides all rows from the relay")

// finding is the result of a probe or of a queue's step.
type finding struct {
	at      time.Time
	problem string // empty after a success
}

// dependency is the database or the cluster.
type dependency struct {
	errors atomic.Int64
	probed atomic.Pointer[finding]
}

// problem returns "" only if a recent probe has passed.
func (d *dependency) problem() string {
	switch last := d.probed.Load(); {
	case last == nil:
		return "the first check has not finished"
	case last.problem == "" && time.Since(last.at) > 2*probePause+probeTimeout:
		return "the latest check has not finished"
	default:
		return last.problem
	}
}

// watch runs a probe until ctx ends.
func (d *dependency) watch(ctx context.Context, probe func(context.Context) error) {
	for ; ctx.Err() == nil; pause(ctx, probePause) {
		limited, cancel := context.WithTimeout(ctx, probeTimeout)
		err := probe(limited)
		cancel()
		if ctx.Err() != nil {
			return
		}
		found := finding{at: time.Now()}
		if err != nil {
			d.errors.Add(1)
			found.problem = describe(err)
		}
		d.probed.Store(&found)
	}
}

// health is what the HTTP port reports. It is safe for concurrent use.
type health struct {
	relayed, setAside atomic.Int64
	database, cluster dependency
	scanFailure       atomic.Pointer[finding]  // nil unless the latest search for rows has failed
	details           atomic.Pointer[[]string] // warnings that do not affect readiness

	isWatched bool     // Without the HTTP port, nothing would remove old failures.
	failures  sync.Map // by queue, the finding of its latest step if that failed
	steps     sync.Map // by queue, when its running step began
}

func (h *health) noteFailure(source *dependency, queue, problem string) {
	source.errors.Add(1)
	if h.isWatched {
		h.failures.Store(queue, finding{time.Now(), problem})
	}
}

// noteScan matters because a scan can fail while the probe passes, and then no queue has a step.
func (h *health) noteScan(err error) {
	if err == nil {
		h.scanFailure.Store(nil)
		return
	}
	h.database.errors.Add(1)
	h.scanFailure.Store(&finding{time.Now(), describe(err)})
}

// noteOutcome counts a settled call. A full queue is ordinary backpressure, not a failure.
func (h *health) noteOutcome(queue string, o outcome) {
	h.relayed.Add(int64(len(o.accepted)))
	h.setAside.Add(int64(len(o.refused)))
	isFull := strings.HasPrefix(o.obstacle, "QUEUE_FULL")
	if o.obstacle != "" && !isFull {
		h.noteFailure(&h.cluster, queue, o.obstacle)
	} else if isFull || o.finished() > 0 {
		h.failures.Delete(queue)
	}
}

// forgetFailures drops failures that no longer repeat, as their rows have left by another way.
func (h *health) forgetFailures(ctx context.Context) {
	for ; ctx.Err() == nil; pause(ctx, probePause) {
		for queue, found := range h.failures.Range {
			if time.Since(found.(finding).at) > failureLifetime {
				h.failures.CompareAndDelete(queue, found)
			}
		}
	}
}

// problems lists why the relay is not ready. ctx ends when the relay stops.
func (h *health) problems(ctx context.Context) []string {
	var found []string
	if ctx.Err() != nil {
		return []string{"the relay is stopping"}
	}
	if problem := h.database.problem(); problem != "" {
		found = append(found, "database: "+problem)
	} else if failure := h.scanFailure.Load(); failure != nil {
		found = append(found, "database: could not look for rows: "+failure.problem)
	}
	if problem := h.cluster.problem(); problem != "" {
		found = append(found, "cluster: "+problem)
	}
	for queue, failure := range h.failures.Range {
		found = append(found, fmt.Sprintf("queue %q: %s", queue, failure.(finding).problem))
	}
	// A commit that waits for a lost standby passes every probe.
	for queue, began := range h.steps.Range {
		if age := time.Since(began.(time.Time)); age > stepPatience {
			found = append(found, fmt.Sprintf("queue %q: no progress for %.0f s", queue, age.Seconds()))
		}
	}
	slices.Sort(found)
	return found[:min(len(found), problemsMax)]
}

// probeDatabase changes no row, but fails like the relay's writes: on a standby, behind a lock on
// a table, or without a privilege.
func (r *relay) probeDatabase(ctx context.Context) error {
	found, err := transact[struct{ IsBlind bool }](ctx, r.store, repeatable,
		bind(`UPDATE holdfast_outbox SET refusal = refusal WHERE false`),
		bind(`DELETE FROM holdfast_outbox WHERE false`),
		bind(`INSERT INTO holdfast_outbox_claims (queue) SELECT '' WHERE false`),
		bind(`UPDATE holdfast_outbox_claims SET stalls = stalls WHERE false`),
		bind(`DELETE FROM holdfast_outbox_claims WHERE false`),
		bind(`SELECT `+seesNoRows))
	if err == nil && found[0].IsBlind {
		return errNoRowsVisible
	}
	return explain(err)
}

// probeCluster needs a valid token and a quorum in every shard, but no particular permission.
func (r *relay) probeCluster(ctx context.Context) error {
	_, err := r.jobs.ListQueues(ctx,
		&holdfastv1.ListQueuesRequest{PageSize: 1, Prefix: "holdfast-relay.probe"})
	return err
}
