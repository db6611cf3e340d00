package holdfast

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"log/slog"
	"strings"

	pb "holdfast.example/holdfast/api/holdfastv1"
	"holdfast.example/holdfast/internal/inspect"
	"holdfast.example/holdfast/internal/lazy"
	"holdfast.example/holdfast/internal/warnings"
)

// attempt takes one job from its arrival to its settlement, on one goroutine at a time.
type attempt struct {
	w     *Worker
	job   *RawJob
	lease *lease
	ctx   *lazy.Context // Ends when the lease is lost, or the worker cancels its handlers.
	slots *slots
	place *place // Nil for a job without a group.
	tail  logTail
	flow  workflow

	ranUncancelled bool // The handler ended before ctx did.
}

// newAttempt starts to renew the job's lease. The caller must end the attempt with finish.
func newAttempt(w *Worker, message *pb.Job) *attempt {
	a := &attempt{w: w, ctx: &lazy.Context{}, slots: w.pools.of(message.Queue)}
	a.ctx.Init(w.working)
	a.lease = keepLease(w.settler, message, a.interrupt)
	a.job = newRawJob(a)
	a.flow = workflow{job: a.job, resends: message.ResendChildren}
	a.flow.branches.probe = stackProbe
	w.leases.add(a.lease)
	return a
}

// startAttempt does not block. Jobs get their slots in the order of these calls. A job that only
// waits for a slot, or for its delete, has no goroutine.
func startAttempt(w *Worker, message *pb.Job) {
	a := newAttempt(w, message)
	a.slots.arrive()
	var ahead *place
	if a.place, ahead = w.runs.join(message); ahead == nil {
		a.requestSlot()
		return
	}
	w.blocked.addInLine(message.Queue, 1)
	go func() {
		if a.waitInLine(ahead) {
			a.requestSlot()
		} else {
			a.forgo()
		}
	}()
}

func (a *attempt) requestSlot() {
	a.slots.request(a)
	if a.place != nil {
		close(a.place.queued)
	}
	if !a.mayStart() && a.slots.withdraw(a) {
		go a.forgo()
	}
}

func (a *attempt) mayStart() bool { return a.ctx.Err() == nil && a.w.taking.Err() == nil }

func (a *attempt) interrupt(cause error) {
	if a.ctx.Cancel(cause); a.slots.withdraw(a) {
		go a.forgo()
	}
}

// forgo gives back a job that has no slot.
func (a *attempt) forgo() {
	a.slots.release(false)
	a.finish(a.settle(Snooze(0)), a.slots.end)
}

func (a *attempt) grant() {
	go func() {
		if growStack(0); a.mayStart() {
			a.w.supervise(a.ctx, a.lease.job.Queue, a, a.leaveSlot)
		} else {
			a.leaveSlot(Snooze(0))
		}
	}()
}

// growStack grows a new goroutine's stack in one step, while there are hardly any frames to move.
//
//go:noinline
func growStack(index int) byte {
	var frame [3 << 10]byte
	return frame[index]
}

func (a *attempt) leaveSlot(verdict Verdict) {
	a.slots.release(true)
	// An implied Done comes only from a handler that was not cancelled.
	a.ranUncancelled = verdict.outcome == Done && verdict.implied || a.ctx.Err() == nil
	output := a.job.end()
	verdict, request := a.flow.overrule(a.storeLastRows(verdict))
	// OnOutcome may block, so it needs a goroutine for each job.
	if verdict.outcome != Done || request != nil || !output.isEmpty() || a.keepsResult() ||
		a.w.options.OnOutcome != nil || a.endedEarly() != nil {
		a.finish(a.send(verdict, request, output), a.slots.end)
		return
	}
	a.job.isDone.Store(true)
	a.w.settler.deletes.Go(a.lease.job.Queue, doneJob{job: a.lease.job}, 0, a.deleted)
}

func (a *attempt) deleted(answer leaseAnswer, _ error) { a.finish(answer.ofDelete(), a.slots.end) }

// keepsResult includes a job with a dedup key, because a later enqueue may turn its record on.
func (a *attempt) keepsResult() bool {
	return a.lease.job.KeepsRecord || a.lease.job.DedupKey != ""
}

// waitInLine releases a cancelled job at once, but keeps its place for the sake of those behind it.
func (a *attempt) waitInLine(ahead *place) bool {
	defer a.w.blocked.addInLine(a.lease.job.Queue, -1)
	defer context.AfterFunc(a.ctx, func() { a.lease.releaseIfCancelled() })()
	return a.place.follow(a.w.taking, ahead, a.w.queues)
}

func (a *attempt) run(ctx context.Context) error {
	a.job.supervised, a.job.attempt = ctx, a
	if err := a.w.errorIfSpent(a.lease.job); err != nil {
		return err
	}
	if err := a.loadSteps(ctx); err != nil {
		return err
	}
	defer a.flow.close()
	return a.w.handlers[a.job.Queue](ctx, a.job).err
}

// settle sends the verdict, and returns the one that has taken effect.
func (a *attempt) settle(verdict Verdict) Verdict {
	output := a.job.end()
	verdict, request := a.flow.overrule(a.storeLastRows(verdict))
	return a.send(verdict, request, output)
}

func (a *attempt) send(verdict Verdict, request *pb.CompleteRequest, output output) Verdict {
	if verdict.outcome == Done && a.mayFinish() {
		a.job.isDone.Store(true)
		verdict, request = a.complete(verdict, output, request), nil
		if verdict.outcome == Done {
			return verdict
		}
	} else if verdict.outcome == Suspended && a.endedEarly() == nil {
		verdict, request = a.completeWorkflow("the job's suspension", verdict, request), nil
	}
	if verdict.settled && verdict.outcome == Buried {
		a.warn("job buried by the server", "error", verdict.cause)
	}
	if verdict.settled || verdict.outcome == Lost {
		return verdict
	}
	if cause := a.endedEarly(); cause != nil {
		return Verdict{outcome: Lost, cause: cause}
	}
	return a.giveBack(verdict, request)
}

// giveBack buries, fails or snoozes the job. withResets is nil, or the request that buries it.
func (a *attempt) giveBack(verdict Verdict, withResets *pb.CompleteRequest) Verdict {
	a.w.client.warn(a.lease.job.Queue, cmp.Or(
		missingUnit("The delay of Snooze or After", verdict.delay.AsDuration()),
		missingUnit("HoldQueue", verdict.holdQueue), missingUnit("HoldGroup", verdict.holdGroup)))
	var report *pb.FailureReport
	if verdict.outcome != Snoozed {
		report = failureReport(verdict.cause, a.w.options.Name)
	} else if needsUpgrade(verdict.cause) {
		a.warn("job kept for later, because the server needs an upgrade", "error", verdict.cause)
	}
	if a.w.options.OnOutcome == nil { // An error may hold much memory, and the server may be away.
		verdict.cause = nil
		a.job.dropOutput()
	}
	if verdict.outcome == Failed {
		verdict = applyBackoff(a.w, a.counts(), verdict)
	}
	if report != nil {
		a.warn("job "+string(verdict.outcome),
			"error", strings.TrimSpace(report.Message+"\n"+report.Stack))
		report.Stack = a.tail.appendTo(report.Stack)
	}
	if withResets != nil {
		withResets.Failure, withResets.AttemptsExhausted = report, verdict.exhausted
		switch sent := a.completeWorkflow("the job's resets", verdict, withResets); {
		case sent.outcome == Failed:
			a.warn("a kick will not repeat the failed calls", "error", sent.cause)
		case sent.outcome == Snoozed:
			verdict, report = sent, nil
		default:
			return sent
		}
	}
	if err := a.w.settler.giveBack(a.lease.job, verdict, report); err != nil {
		return Verdict{outcome: Lost, cause: err}
	}
	return verdict
}

// endedEarly returns why no verdict counts any more, or nil.
func (a *attempt) endedEarly() error {
	if a.lease.releaseIfCancelled() {
		return ErrJobCancelled
	}
	if cause := a.lease.loss.Load(); cause != nil {
		return *cause
	}
	return nil
}

// mayFinish is true even after the lease, because the server accepts finished work until it hands
// the job out again.
func (a *attempt) mayFinish() bool {
	cause := a.endedEarly()
	return cause == nil || a.ranUncancelled && errors.Is(cause, ErrLeaseLost)
}

// complete returns Done, Lost, Suspended, or a verdict that the caller must still send. check is
// nil, or has the fields with which the server looks for new messages.
func (a *attempt) complete(verdict Verdict, output output, check *pb.CompleteRequest) Verdict {
	if output.refusal != nil {
		return Retry(fmt.Errorf("the handler ignored an error: %w", output.refusal))
	}
	job, unfinished := a.lease.job, inspect.Unfinished(output.result)
	var result *pb.WorkResult
	if a.keepsResult() || unfinished != nil {
		result = a.w.client.resultOf(job.Queue, output.result)
	}
	// A user's codec may run an iterator to its end, and then nothing is unfinished.
	isLost := result.GetFormat() == pb.ResultFormat_RESULT_FORMAT_LOST
	if unfinished != nil && isLost && !verdict.isExplicit() {
		const advice = "wait for it in the handler, and pass its values to SetResult"
		return Retry(fmt.Errorf("the result %w; %s", unfinished, advice))
	}
	atLimit, ended := a.w.blocked.watch(job.Queue)
	defer ended()
	verdict = a.w.settler.complete(a.ctx, job, result, output.followUps, check, atLimit)
	if verdict.outcome == Done && isLost {
		a.w.client.warn(job.Queue,
			newWarning(warnings.ResultLost, "In job %d, %s.", job.Id, result.Value))
	}
	if verdict.outcome == Done && output.rejection != nil {
		a.warn("job done without a follow-up that was rejected", "error", output.rejection)
	}
	return verdict
}

// finish reports the verdict that has taken effect, and then passes its outcome to count.
func (a *attempt) finish(verdict Verdict, count func(Outcome)) {
	defer count(verdict.outcome)
	defer a.ctx.Release()
	a.lease.end()
	a.w.leases.end(a.lease, verdict.outcome)
	if verdict.outcome == Done && a.lease.job.StepCount > 0 {
		a.w.rows.take(a.lease.job.Id)
	}
	a.w.runs.leave(a.place, verdict.outcome)
	if verdict.outcome == Lost && a.lease.causeOf(verdict.cause) == ErrJobCancelled {
		a.log().InfoContext(a.ctx, "holdfast: job cancelled")
	} else if verdict.outcome == Lost {
		a.warn("lost a job, which may run again", "error", verdict.cause)
	}
	if notify := a.w.options.OnOutcome; notify != nil {
		err := catch(func() error { notify(a.job, verdict.outcome, verdict.cause); return nil })
		if err != nil {
			a.warn("OnOutcome panicked", "error", err)
		}
	}
}

func (a *attempt) log() *slog.Logger {
	job := a.lease.job
	return a.w.client.log().With("queue", job.Queue, "job", job.Id, "attempt", job.Attempts)
}

func (a *attempt) warn(message string, args ...any) {
	a.log().WarnContext(a.ctx, "holdfast: "+message, args...)
}
