package holdfast

import (
	"context"
	"sync"
	"time"

	pb "holdfast.example/holdfast/api/holdfastv1"
)

const (
	// The jobs of a run have one hand-out time, which the node converts again for each message.
	sameRunWithin = time.Millisecond
	// A large run arrives in several messages, so its failure must be remembered.
	brokenRunKeep = 15 * time.Second
)

// runs keeps the order of the jobs that a queue with group_runs hands out together. Each one starts
// when the one ahead is deleted. After any other outcome, the rest of the run goes back. It is safe
// for concurrent use.
type runs struct {
	last sync.Map // From groupKey to the *place of the group's latest job.
}

type groupKey struct{ queue, group string }

// place is the position of a job among those of its group.
type place struct {
	key       groupKey
	handedOut time.Time     // By the node's clock.
	queued    chan struct{} // Closed when the job has requested a slot.
	ended     chan struct{}
	outcome   Outcome // Valid once ended is closed.
}

// join returns the job's place and the one ahead of it. Either may be nil.
func (r *runs) join(job *pb.Job) (own, ahead *place) {
	if job.Group == "" {
		return nil, nil
	}
	own = &place{
		key:       groupKey{job.Queue, job.Group},
		handedOut: handedOutAt(job),
		queued:    make(chan struct{}),
		ended:     make(chan struct{}),
	}
	previous, _ := r.last.Swap(own.key, own)
	ahead, _ = previous.(*place)
	return own, ahead
}

// handedOutAt returns when the node sent the job, by the node's clock.
func handedOutAt(job *pb.Job) time.Time {
	return job.LeaseExpireTime.AsTime().Add(-job.LeaseRemaining.AsDuration())
}

func (r *runs) leave(p *place, outcome Outcome) {
	if p == nil {
		return
	}
	p.outcome = outcome
	close(p.ended)
	if outcome == Done {
		r.last.CompareAndDelete(p.key, p)
	} else {
		time.AfterFunc(brokenRunKeep, func() { r.last.CompareAndDelete(p.key, p) })
	}
}

func (p *place) hasEnded() bool {
	select {
	case <-p.ended:
		return true
	default:
		return false
	}
}

func (p *place) sameRun(other *place) bool {
	return p.handedOut.Sub(other.handedOut).Abs() <= sameRunWithin
}

// follow waits until the job may request a slot, and returns false if it must go back. While the
// queue's options cannot be read, it keeps the order.
func (p *place) follow(ctx context.Context, ahead *place, queues *queueCache) bool {
	for {
		var queued chan struct{} // Stays nil in a queue with runs.
		if queue, err := queues.get(ctx, p.key.queue); err == nil && !queue.GroupRuns {
			queued = ahead.queued
		}
		select {
		case <-queued:
			return true
		case <-ahead.ended:
			return ahead.outcome == Done || queued != nil || !p.sameRun(ahead)
		case <-ctx.Done():
			return false
		case <-time.After(queueKnownFor):
		}
	}
}
