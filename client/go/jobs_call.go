package holdfast

import (
	"context"
	"fmt"
	"slices"
	"sync/atomic"
	"time"

	pb "holdfast.example/holdfast/api/holdfastv1"
)

// ttlMargin allows for the time that a release and the next hand-out take.
const ttlMargin = time.Second

// jobsCall is one call of a handler for many jobs, from its start to the settlement of its jobs.
type jobsCall struct {
	c     *collector
	jobs  []*RawJob         // What the handler gets. It may use them after it was abandoned.
	runOf []int             // For each job, its index in runs.
	runs  [][]*collectedJob // The jobs that must end in order. Any other job is a run of one.
}

func newJobsCall(c *collector, jobs []*collectedJob, ordered bool) *jobsCall {
	call := &jobsCall{c: c}
	// By group, because a handler cannot tell two hand-outs of one group apart.
	runAt := map[string]int{}
	for _, job := range jobs {
		run, follows := runAt[job.lease.job.Group]
		if !follows {
			run, call.runs = len(call.runs), append(call.runs, nil)
		}
		if ordered && job.place != nil {
			runAt[job.lease.job.Group] = run
		}
		call.jobs, call.runOf = append(call.jobs, job.job), append(call.runOf, run)
		call.runs[run] = append(call.runs[run], job)
	}
	return call
}

// execute runs the handler in the given slot, and then settles each job or lets it run again.
func (call *jobsCall) execute(slot ticket) {
	c := call.c
	shared := call.supervise()
	for _, job := range slices.Concat(call.runs...) {
		job.ranUncancelled = job.ctx.Err() == nil
	}
	if !call.isHarmless(shared) {
		c.isolation.callFailed()
	} else if shared.outcome == Done && call.runs[0][0].lease.job.Failures > 0 {
		c.isolation.retriesSucceeded(len(call.jobs))
	}
	c.slots.releaseCall(slot)
	var again []*collectedJob
	for _, run := range call.runs {
		decided := call.decide(run, shared)
		for _, job := range run[decided:] {
			// The new RawJob has no result and no follow-ups.
			job.job.end()
			job.job, job.alone = newRawJob(job.attempt), true
			again = append(again, job)
		}
		go call.settle(run[:decided])
	}
	if len(again) > 0 {
		call.warn("a call failed, so its jobs run again alone", "again", len(again), "error", shared)
	}
	c.update(func() {
		c.calls--
		c.admit(again)
	})
}

// supervise ends the handler's context when the contexts of all jobs have ended.
func (call *jobsCall) supervise() Verdict {
	ctx, cancel := context.WithCancelCause(call.c.w.working)
	defer cancel(nil)
	var ended atomic.Int64
	for _, job := range slices.Concat(call.runs...) {
		defer context.AfterFunc(job.ctx, func() {
			if ended.Add(1) == int64(len(call.jobs)) {
				cancel(context.Cause(job.ctx))
			}
		})()
	}
	judged := make(chan Verdict, 1)
	go call.c.w.supervise(ctx, call.c.queue, call, func(verdict Verdict) { judged <- verdict })
	return <-judged
}

func (call *jobsCall) run(ctx context.Context) error {
	for _, job := range call.jobs {
		job.supervised = ctx
	}
	// Such a job never shares a call.
	if err := call.c.w.errorIfSpent(call.runs[0][0].lease.job); err != nil {
		return err
	}
	return catch(func() error { return call.c.handle(ctx, call) }) // A hook may panic.
}

func (call *jobsCall) warn(message string, args ...any) {
	log := call.c.w.client.log().With("queue", call.c.queue, "jobs", len(call.jobs))
	log.WarnContext(call.c.w.working, "holdfast: "+message, args...)
}

// isHarmless reports whether the call has not failed as a whole.
func (call *jobsCall) isHarmless(shared Verdict) bool {
	return shared.outcome == Snoozed ||
		shared.outcome == Done && (len(call.jobs) == 1 || !shared.isExplicit())
}

// decide sets the verdicts of a run's first jobs, and returns their number. The others must run
// again alone, because the shared verdict may be the fault of another job.
func (call *jobsCall) decide(run []*collectedJob, shared Verdict) int {
	for i, job := range run {
		switch own := job.job.Failure(); {
		case own != nil:
			job.verdict = verdictOf(own)
		case len(call.jobs) == 1, call.isHarmless(shared), i > 0 && run[i-1].verdict.outcome != Done:
			job.verdict = shared
		case call.failTogether(run[i:], shared):
			return len(run)
		default:
			return i
		}
	}
	return len(run)
}

// failTogether counts a failed call against each job of a run. It returns false, and changes
// nothing, if the jobs must run again in the same attempt.
func (call *jobsCall) failTogether(run []*collectedJob, shared Verdict) bool {
	w := call.c.w
	queue, err := w.queues.get(w.running, call.c.queue)
	limits, verdict := limitsOf(w, queue, err), shared
	switch {
	case err != nil:
		return false
	case shared.outcome == Failed:
		runsGoOn := queue.GroupRuns && queue.GroupFailure == pb.GroupFailure_GROUP_FAILURE_NEXT
		if runsGoOn && run[0].place != nil && shared.delay == nil {
			verdict = shared.After(0) // Later jobs would pass these in a backoff.
		}
		verdict = applyBackoff(w, run[0].lease.job, verdict)
	case limits.lowest() == 0:
		return false
	default:
		verdict = Retry(fmt.Errorf("a call with %d jobs returned Bury or Skip, so each will run "+
			"alone: %v", len(call.jobs), shared)).After(0)
	}
	mayEnd := func(job *collectedJob) bool {
		return limits.isLast(job.lease.job) || job.mayExpireAfter(verdict, queue.RetryPolicy)
	}
	if verdict.outcome != Failed || slices.ContainsFunc(run, mayEnd) {
		return false
	}
	for _, job := range run {
		if own := job.job.Failure(); own != nil {
			job.verdict = verdictOf(own)
			job.sharesFailure = job.verdict.outcome == Failed
			break // The handler has left out the jobs behind it.
		}
		job.verdict, job.sharesFailure = verdict, true
		if shared.outcome != Failed {
			call.c.isolation.suspect(job.lease.job.Id)
		}
	}
	return true
}

// mayExpireAfter reports whether the job's ttl may end before the retry.
func (job *collectedJob) mayExpireAfter(failure Verdict, policy *pb.RetryPolicy) bool {
	message := job.lease.job
	delay := serversWait(policy, message) * 5 / 4 // With the most jitter.
	if failure.delay != nil {
		delay = failure.delay.AsDuration()
	}
	nodesNow := handedOutAt(message).Add(time.Since(job.arrived))
	return message.ExpireTime != nil && message.ExpireTime.AsTime().Sub(nodesNow) <= delay+ttlMargin
}

// takeVerdict leaves no reference to the handler's error.
func (job *collectedJob) takeVerdict() (verdict Verdict) {
	verdict, job.verdict = job.verdict, Verdict{}
	return verdict
}

// settle ends the jobs of a run in order. After a job that is not done, the rest goes back.
func (call *jobsCall) settle(run []*collectedJob) {
	for done := true; done && len(run) > 0; {
		for _, verdict := range call.settleFirst(run) {
			call.c.end(run[0], verdict)
			run, done = run[1:], done && verdict.outcome == Done
		}
	}
	for _, job := range run {
		if job.verdict.outcome != Snoozed && !job.sharesFailure {
			job.verdict = Snooze(0)
		}
		go func() { call.c.end(job, job.settle(job.takeVerdict())) }()
	}
}

// settleFirst settles at least one job, and returns the verdicts that have taken effect. Jobs that
// need only a delete share one request, so that a crash cannot leave a gap in the run.
func (call *jobsCall) settleFirst(run []*collectedJob) (verdicts []Verdict) {
	var plain []doneJob
	for _, job := range run {
		o := job.job.end()
		if job.verdict.outcome != Done || job.job.Err() != nil ||
			o.result != nil || o.followUps != nil || o.refusal != nil || o.rejection != nil {
			break
		}
		plain = append(plain, doneJob{job: job.lease.job})
	}
	if len(plain) < 2 {
		return []Verdict{run[0].settle(run[0].takeVerdict())}
	}
	for _, answer := range call.c.w.settler.sendDeletes(context.Background(), call.c.queue, plain) {
		verdict := Skip()
		if answer.err != nil {
			verdict = Verdict{outcome: Lost, cause: answer.err}
		}
		verdicts = append(verdicts, verdict)
	}
	return verdicts
}
