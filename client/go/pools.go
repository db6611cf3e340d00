package holdfast

import (
	"cmp"
	"sync/atomic"
	"time"
)

// pools holds all slots of a worker: the shared ones, and those of each queue in QueueConcurrency.
// It is safe for concurrent use.
type pools struct {
	shared    *slots
	own       map[string]*slots
	all       []*slots
	slots     atomic.Int64 // How many handlers can run at once. 0 until the worker starts.
	abandoned atomic.Int64
}

func newPools(o WorkerOptions) *pools {
	p := &pools{shared: newSlots(o.Concurrency, o.Prefetch), own: map[string]*slots{}}
	p.all = append(p.all, p.shared)
	for queue, concurrency := range o.QueueConcurrency {
		p.own[queue] = newSlots(concurrency, o.Prefetch)
		p.all = append(p.all, p.own[queue])
	}
	return p
}

func (p *pools) of(queue string) *slots { return cmp.Or(p.own[queue], p.shared) }

// countSlots leaves out the shared slots if none of the queues uses them.
func (p *pools) countSlots(queues []string) {
	counted := map[*slots]bool{}
	for _, queue := range queues {
		if s := p.of(queue); !counted[s] {
			counted[s] = true
			p.slots.Add(int64(s.concurrency))
		}
	}
}

func (p *pools) giveBackWaiting() {
	for _, s := range p.all {
		for _, job := range s.withdrawJobs() {
			go job.forgo()
		}
	}
}

func (p *pools) isStuck(abandoned int) bool { return abandoned >= max(int(p.slots.Load()), 1) }

// awaitIdle returns the number of jobs that have not ended in time.
func (p *pools) awaitIdle(timeout time.Duration) (left int) {
	begin := time.Now()
	for _, s := range p.all {
		s.awaitIdle(timeout - time.Since(begin))
	}
	for _, s := range p.all {
		left += s.unfinished()
	}
	return left
}

func (p *pools) status() WorkerStatus {
	abandoned := int(p.abandoned.Load())
	status := WorkerStatus{
		Abandoned: abandoned, Stuck: p.isStuck(abandoned), Outcomes: map[Outcome]uint64{},
	}
	for _, s := range p.all {
		s.addTo(&status)
	}
	return status
}
