package holdfast

import (
	"cmp"
	"context"
	"errors"
	"slices"
	"sync"
	"time"
	"weak"

	pb "holdfast.example/holdfast/api/holdfastv1"
	"holdfast.example/holdfast/internal/limits"
)

const pendingRenewalInterval = 10 * time.Second

// pendingRenewals keeps a client's jobs pending for as long as their callers hold them. It is safe
// for concurrent use, and its zero value is ready.
type pendingRenewals struct {
	interval time.Duration // 0: the default.

	mu   sync.Mutex
	open map[*pb.PendingJob]openPending // Nil exactly while no goroutine runs.
}

type openPending struct {
	queue  string
	handle weak.Pointer[PendingJob]
}

func (r *pendingRenewals) add(job *PendingJob, queue string) {
	r.mu.Lock()
	defer r.mu.Unlock()
	if r.open == nil {
		r.open = map[*pb.PendingJob]openPending{}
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
		queues := r.byQueue()
		if len(queues) == 0 {
			return
		}
		for queue, tickets := range queues {
			go r.renew(c, queue, tickets) // A stopped shard must delay no other.
		}
	}
}

// byQueue returns the jobs to renew. If there are none, the goroutine must end.
func (r *pendingRenewals) byQueue() map[string][]*pb.PendingJob {
	r.mu.Lock()
	defer r.mu.Unlock()
	queues := map[string][]*pb.PendingJob{}
	for ticket, job := range r.open {
		if job.handle.Value() == nil {
			delete(r.open, ticket)
		} else {
			queues[job.queue] = append(queues[job.queue], ticket)
		}
	}
	if len(queues) == 0 {
		r.open = nil
	}
	return queues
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
