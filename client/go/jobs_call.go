package holdfast

import (
	"context"
	"slices"
	"sync/atomic"
	"time"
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
	return call.c.w.supervise(ctx, call.c.queue, call)
}

func (call *jobsCall) run(ctx context.Context) error {
	for _, job := range call.jobs {
		job.supervised = ctx
	}
	return catch(func() error { return call.c.handle(ctx, call) }) // A hook may panic.
}

func (call *jobsCall) warn(message string, args ...any) {
	log := call.c.w.client.log().With("queue", call.c.queue, "jobs", len(call.jobs))
	log.WarnContext(call.c.w.working, "holdfast: "+message, args...)
}

// decide sets the verdicts of a run's first jobs, and returns their number. The others must run
// again alone, because the shared verdict may be the fault of another job.
func (call *jobsCall) decide(run []*collectedJob, shared Verdict) int {
	harmless := len(call.jobs) == 1 || shared.outcome == Snoozed ||
		shared.outcome == Done && !shared.isExplicit()
	for i, job := range run {
		switch own := job.job.Failure(); {
		case own != nil:
			job.verdict = verdictOf(own)
		case harmless, i > 0 && run[i-1].verdict.outcome != Done:
			job.verdict = shared
		case shared.outcome != Failed || len(run) > 1:
			// In a run, only the first job could take the failure, so each round would clear one job.
			return i
		default:
			if job.verdict = applyBackoff(job.w, job.lease.job, shared); !job.survivesVerdict() {
				return i
			}
		}
	}
	return len(run)
}

// survivesVerdict reports whether a job is certain to run again after its first failure.
func (job *collectedJob) survivesVerdict() bool {
	message := job.lease.job
	queue, err := job.w.queues.get(message.Queue)
	if err != nil || job.verdict.outcome != Failed || queue.RetryPolicy.GetMaxAttempts() == 1 {
		return false
	}
	delay := queue.RetryPolicy.GetBackoffMin().AsDuration() * 5 / 4 // With the most jitter.
	if job.verdict.delay != nil {
		delay = job.verdict.delay.AsDuration()
	}
	nodesNow := handedOutAt(message).Add(time.Since(job.arrived))
	return message.ExpireTime == nil || message.ExpireTime.AsTime().Sub(nodesNow) > delay+ttlMargin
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
		if job.verdict.outcome != Snoozed {
			job.verdict = Snooze(0)
		}
		go func() { call.c.end(job, job.settle(job.verdict)) }()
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
		return []Verdict{run[0].settle(run[0].verdict)}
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
