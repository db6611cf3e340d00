package holdfast

import (
	"context"
	"slices"
	"sync"
	"time"

	pb "holdfast.example/holdfast/api/holdfastv1"
	"holdfast.example/holdfast/internal/drain"
	"holdfast.example/holdfast/internal/limits"
)

// drainWait replaces a longer MaxWait in a test's drain. Jobs that are ready arrive within it.
const drainWait = 50 * time.Millisecond

// collector gathers the jobs of one queue into calls of a handler for many jobs. It holds a slot
// only for a call, and chooses the call's jobs when it gets that slot. It is safe for concurrent
// use.
//
//	receive ──▶ inbox ──▶ waiting ──due, and a slot is free──▶ in a call ──▶ settling ──end──▶
//	              ▲          └──ended, or the worker stops──────────┼───────────▲
//	              └──────────────────runs again alone───────────────┘
type collector struct {
	w       *Worker
	slots   *slots
	queue   string
	options JobsOptions
	handle  func(context.Context, *jobsCall) error
	wake    wakeUp // For run.
	room    wakeUp // For the feed.

	mu         sync.Mutex
	inbox      []*collectedJob
	stopped    bool // Nothing empties the inbox any more.
	waiting    int  // Includes the inbox.
	calls      int
	unfinished int
}

// collectedJob belongs to its collector while it waits, and then to its call.
type collectedJob struct {
	*attempt
	ahead   *place // Of the group's previous job, or nil.
	arrived time.Time
	alone   bool
	verdict Verdict     // Set after its call.
	unwatch func() bool // Ends the collector's watch over its context.
}

func newCollector(
	w *Worker, queue string, options JobsOptions, handle func(context.Context, *jobsCall) error,
) *collector {
	return &collector{
		w: w, queue: queue, slots: w.pools.of(queue), options: options, handle: handle,
		wake: newWakeUp(), room: newWakeUp(),
	}
}

func (c *collector) receive(messages []*pb.Job) {
	jobs := make([]*collectedJob, len(messages))
	for i, message := range messages {
		job := &collectedJob{
			attempt: newAttempt(c.w, message), arrived: time.Now(),
			alone: message.Failures > 0 || message.Losses > 0,
		}
		job.place, job.ahead = c.w.runs.join(message)
		job.unwatch = context.AfterFunc(job.ctx, c.wake.signal)
		jobs[i] = job
	}
	c.slots.collect(len(jobs))
	c.update(func() {
		c.unfinished += len(jobs)
		c.admit(jobs)
	})
}

// admit requires c.mu.
func (c *collector) admit(jobs []*collectedJob) {
	if c.stopped {
		c.giveBack(jobs...)
		return
	}
	c.inbox, c.waiting = append(c.inbox, jobs...), c.waiting+len(jobs)
	c.wake.signal()
}

// demand counts in whole calls, because a remainder would become a small call despite a backlog.
// As many jobs may be settling as may run and wait.
func (c *collector) demand(bool) (int, []string) {
	c.mu.Lock()
	defer c.mu.Unlock()
	size, concurrency := c.options.MaxJobs, c.slots.concurrency
	prefetched := (c.w.options.Prefetch + size - 1) / size
	filling := prefetched + min(concurrency-c.calls, 1)
	unfinishedMax := 2 * size * (concurrency + prefetched)
	return min(filling*size-c.waiting, unfinishedMax-c.unfinished, limits.CreditsMax), nil
}

func (c *collector) changed() wakeUp { return c.room }

// update changes the counts.
func (c *collector) update(change func()) {
	c.mu.Lock()
	defer c.mu.Unlock()
	change()
	c.room.signal()
}

// run starts calls until the worker stops, and then gives back the jobs that wait.
func (c *collector) run() {
	maxWait := c.options.MaxWait
	if drain.IsMarked(c.w.taking) {
		maxWait = min(maxWait, drainWait)
	}
	var waiting []*collectedJob
	var slot ticket
	for granted := false; c.w.taking.Err() == nil; {
		c.mu.Lock()
		waiting, c.inbox = append(waiting, c.inbox...), nil
		c.mu.Unlock()
		ordered := c.keepsOrder(waiting)
		waiting = c.dropEnded(waiting, ordered)
		next, due := c.choose(waiting, ordered, maxWait)
		switch {
		case granted && next != nil:
			waiting = without(waiting, next)
			c.update(func() { c.calls, c.waiting = c.calls+1, c.waiting-len(next) })
			go newJobsCall(c, next, ordered).execute(slot)
			slot, granted = nil, false
			continue
		case granted:
			c.slots.releaseCall(slot)
			slot, granted = nil, false
		case slot == nil && next != nil:
			slot = c.slots.request()
		}
		select {
		case <-slot:
			granted = true
		case <-due:
		case <-c.wake:
		case <-c.w.taking.Done():
		}
	}
	c.slots.releaseCall(slot)
	c.update(func() {
		c.giveBack(append(waiting, c.inbox...)...)
		c.inbox, c.stopped = nil, true
	})
}

// keepsOrder reports whether jobs must follow the earlier ones of their groups. They do while the
// queue's options cannot be read.
func (c *collector) keepsOrder(jobs []*collectedJob) bool {
	if !slices.ContainsFunc(jobs, func(job *collectedJob) bool { return job.place != nil }) {
		return false
	}
	queue, err := c.w.queues.get(c.queue)
	return err != nil || queue.GroupRuns
}

// dropEnded gives back the jobs that are cancelled or lost, and those whose run has broken off.
func (c *collector) dropEnded(waiting []*collectedJob, ordered bool) []*collectedJob {
	dropped := map[*place]bool{}
	return slices.DeleteFunc(waiting, func(job *collectedJob) bool {
		ahead := job.ahead
		broken := ordered && ahead != nil && job.place.sameRun(ahead) &&
			(dropped[ahead] || ahead.hasEnded() && ahead.outcome != Done)
		if !broken && job.ctx.Err() == nil {
			return false
		}
		dropped[job.place] = true
		c.update(func() { c.waiting-- })
		c.giveBack(job)
		return true
	})
}

// choose returns the due call that has the oldest job. If no call is due, the channel fires when
// one will be. Both may be nil.
func (c *collector) choose(
	waiting []*collectedJob, ordered bool, maxWait time.Duration,
) ([]*collectedJob, <-chan time.Time) {
	var together, alone []*collectedJob
	chosen := map[*place]bool{}
	for _, job := range waiting {
		mayStart := !ordered || job.ahead == nil || job.ahead.hasEnded() &&
			(job.ahead.outcome == Done || !job.place.sameRun(job.ahead))
		if job.alone && mayStart && alone == nil {
			alone = append(alone, job)
		} else if !job.alone && (mayStart || chosen[job.ahead]) && len(together) < c.options.MaxJobs {
			together = append(together, job)
			chosen[job.place] = true
		}
	}
	if together == nil || alone != nil && !together[0].arrived.Before(alone[0].arrived) {
		return alone, nil
	}
	left := maxWait - time.Since(together[0].arrived)
	if left <= 0 || len(together) == c.options.MaxJobs {
		return together, nil
	}
	return alone, time.After(left)
}

// without removes a subsequence.
func without(all, taken []*collectedJob) []*collectedJob {
	return slices.DeleteFunc(all, func(job *collectedJob) bool {
		found := len(taken) > 0 && taken[0] == job
		if found {
			taken = taken[1:]
		}
		return found
	})
}

// giveBack returns jobs without a failure. It does not block.
func (c *collector) giveBack(jobs ...*collectedJob) {
	for _, job := range jobs {
		go func() { c.end(job, job.settle(Snooze(0))) }()
	}
}

// end takes the verdict that has taken effect.
func (c *collector) end(job *collectedJob, verdict Verdict) {
	job.unwatch()
	job.finish(verdict, func(outcome Outcome) {
		c.update(func() { c.unfinished-- })
		if job.place != nil {
			c.wake.signal() // The next job of its group may wait for it.
		}
		c.slots.endCollected(outcome)
	})
}
