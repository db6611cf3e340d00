package holdfast

import (
	"context"
	"errors"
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

	isolation *isolation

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

	sharesFailure bool // Its verdict counts even behind a failed job of its run.
}

func newCollector(
	w *Worker, queue string, options JobsOptions, handle func(context.Context, *jobsCall) error,
) *collector {
	return &collector{
		w: w, queue: queue, slots: w.pools.of(queue), options: options, handle: handle,
		wake: newWakeUp(), room: newWakeUp(), isolation: newIsolation(options.MaxJobs),
	}
}

func (c *collector) receive(messages []*pb.Job) {
	jobs := make([]*collectedJob, len(messages))
	for i, message := range messages {
		job := &collectedJob{
			attempt: newAttempt(c.w, message), arrived: time.Now(),
			alone: message.Losses > 0 || c.isolation.isSuspect(message.Id),
		}
		job.place, job.ahead = c.w.runs.join(message)
		job.unwatch = context.AfterFunc(job.ctx, func() {
			if context.Cause(job.ctx) == ErrLeaseLost { // The next hand-out shows only a failure.
				c.isolation.suspect(message.Id)
			}
			c.wake.signal()
		})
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
func (c *collector) demand() (int, []string) {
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
		rules := c.rulesFor(waiting)
		waiting = c.dropEnded(waiting, rules.ordered)
		next, due := c.choose(waiting, rules, maxWait)
		switch {
		case c.w.taking.Err() != nil: // It may have ended during a read of the queue.
		case granted && next != nil:
			waiting = without(waiting, next)
			c.update(func() { c.calls, c.waiting = c.calls+1, c.waiting-len(next) })
			go newJobsCall(c, next, rules.ordered).execute(slot)
			slot, granted = nil, false
			continue
		case granted:
			c.slots.releaseCall(slot)
			slot, granted = nil, false
		case slot == nil && next != nil:
			slot = make(ticket)
			c.slots.request(slot)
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

// callRules are what the queue's options mean for the next call.
type callRules struct {
	ordered  bool // Jobs must follow the earlier ones of their groups.
	attempts attemptLimits
}

// rulesFor assumes the strictest options until a node has responded.
func (c *collector) rulesFor(waiting []*collectedJob) callRules {
	if len(waiting) == 0 {
		return callRules{}
	}
	queue, err := c.w.queues.recent(c.w.taking, c.queue)
	if err != nil && !errors.Is(err, ErrDenied) {
		return callRules{ordered: true, attempts: attemptLimits{queue: 1}}
	}
	c.warnOfAttempts(queue, err)
	return callRules{ordered: err != nil || queue.GroupRuns, attempts: limitsOf(c.w, queue, err)}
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
	waiting []*collectedJob, rules callRules, maxWait time.Duration,
) (_ []*collectedJob, due <-chan time.Time) {
	for _, d := range c.draftCalls(waiting, rules) {
		left := maxWait - time.Since(d.jobs[0].arrived)
		if left <= 0 || len(d.jobs) == d.size || d.blocks {
			return d.jobs, nil
		}
		if due == nil {
			due = time.After(left)
		}
	}
	return nil, due
}

// A draft holds jobs that may share a call.
type draft struct {
	jobs   []*collectedJob
	size   int
	blocks bool // Other jobs wait for these, so the call does not wait to be full.
}

// draftCalls returns up to three calls, the oldest first: one with fresh jobs, one with jobs that
// have failed before, and one with a job that runs alone.
func (c *collector) draftCalls(waiting []*collectedJob, rules callRules) (drafts []*draft) {
	fresh, alone := &draft{size: c.options.MaxJobs}, &draft{size: 1}
	// With that many jobs, the collector may ask for no more.
	retried := &draft{size: c.isolation.window(), blocks: len(waiting) >= c.options.MaxJobs}
	chosen := map[*place]*draft{}
	for _, job := range waiting {
		d := fresh
		if job.alone || rules.attempts.isLast(job.lease.job) {
			d = alone
		} else if job.lease.job.Failures > 0 {
			d = retried
		}
		mayStart := !rules.ordered || job.ahead == nil || job.ahead.hasEnded() &&
			(job.ahead.outcome == Done || !job.place.sameRun(job.ahead))
		switch {
		case (mayStart || chosen[job.ahead] == d) && len(d.jobs) < d.size:
			if d.jobs == nil {
				drafts = append(drafts, d)
			}
			d.jobs, chosen[job.place] = append(d.jobs, job), d
		case !mayStart && chosen[job.ahead] != nil:
			chosen[job.ahead].blocks = true
		}
	}
	return drafts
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
	if verdict.outcome == Done || verdict.outcome == Buried {
		c.isolation.forget(job.lease.job.Id)
	}
	job.finish(verdict, func(outcome Outcome) {
		c.update(func() { c.unfinished-- })
		if job.place != nil {
			c.wake.signal() // The next job of its group may wait for it.
		}
		c.slots.endCollected(outcome)
	})
}
