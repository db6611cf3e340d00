package holdfast

import (
	"cmp"
	"context"
	"errors"
	"maps"
	"slices"
	"sync"
	"time"
	"weak"

	pb "holdfast.example/holdfast/api/holdfastv1"
	"holdfast.example/holdfast/internal/limits"
	"holdfast.example/holdfast/internal/warnings"
)

const pendingRenewalInterval = 10 * time.Second

// pendingRenewals keeps a client's jobs pending for as long as their callers hold them. It is safe
// for concurrent use, and its zero value is ready.
type pendingRenewals struct {
	interval time.Duration // 0: the default.

	mu   sync.Mutex
	open openPendings // Nil exactly while no goroutine runs.
}

type openPendings map[*pb.PendingJob]openPending

type openPending struct {
	queue  string
	handle weak.Pointer[PendingJob]
}

func (r *pendingRenewals) add(job *PendingJob, queue string) {
	r.mu.Lock()
	defer r.mu.Unlock()
	if r.open == nil {
		r.open = openPendings{}
		go r.run(job.client)
	}
	r.open[job.ticket] = openPending{queue, weak.Make(job)}
}

func (r *pendingRenewals) remove(ticket *pb.PendingJob) {
	r.mu.Lock()
	defer r.mu.Unlock()
	delete(r.open, ticket)
}

func (r *pendingRenewals) run(c *Client) {
	for {
		select {
		case <-c.cluster.open.Done():
			return
		case <-time.After(cmp.Or(r.interval, pendingRenewalInterval)):
		}
		queues, dropped := r.byQueue()
		warnOfUndecided(c, dropped, "was garbage collected")
		if len(queues) == 0 {
			return
		}
		for queue, tickets := range queues {
			go r.renew(c, queue, tickets) // A stopped shard must delay no other.
		}
	}
}

// byQueue returns the jobs to renew, and those that were collected. If there are none to renew, the
// goroutine must end.
func (r *pendingRenewals) byQueue() (map[string][]*pb.PendingJob, openPendings) {
	r.mu.Lock()
	defer r.mu.Unlock()
	queues, dropped := map[string][]*pb.PendingJob{}, openPendings{}
	for ticket, job := range r.open {
		if job.handle.Value() == nil {
			dropped[ticket] = job
			delete(r.open, ticket)
		} else {
			queues[job.queue] = append(queues[job.queue], ticket)
		}
	}
	if len(queues) == 0 {
		r.open = nil
	}
	return queues, dropped
}

// warnOfOpen is for a client that closes.
func (r *pendingRenewals) warnOfOpen(c *Client) {
	r.mu.Lock()
	open := maps.Clone(r.open)
	r.mu.Unlock()
	warnOfUndecided(c, open, "has outlived its client")
}

func warnOfUndecided(c *Client, jobs openPendings, what string) {
	for ticket, job := range jobs {
		c.warn(job.queue, newWarning(warnings.PendingUndecided, "Job %d %s.", ticket.JobId, what))
	}
}

func (r *pendingRenewals) renew(c *Client, queue string, tickets []*pb.PendingJob) {
	ctx, cancel := context.WithTimeout(c.cluster.open, 3*pendingRenewalInterval)
	defer cancel()
	for part := range slices.Chunk(tickets, limits.ItemsMax) {
		results, err := c.settlePending(ctx, pb.PendingAction_PENDING_ACTION_RENEW, part...)
		if err != nil {
			c.log().Warn("holdfast: could not renew pending jobs", "queue", queue, "error", err)
			return
		}
		for i, result := range results {
			if errors.Is(ErrorOf(result.Error), ErrNotFound) {
				r.remove(part[i])
			}
		}
	}
}
