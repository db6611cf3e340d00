package holdfast

import (
	"context"
	"fmt"
	"slices"
	"sync"
	"time"

	pb "holdfast.example/holdfast/api/holdfastv1"
	"holdfast.example/holdfast/internal/warnings"
)

// loadSteps reads the job's steps. If that fails, it returns a verdict that gives the job back.
func (a *attempt) loadSteps(ctx context.Context) error {
	rows, err := a.w.rows.read(ctx, a.w.client, a.lease.job)
	if err != nil {
		a.warn("could not read the job's steps, so it goes back", "error", err)
		return Snooze(stepsRetryDelay)
	}
	if len(rows) == 1 && rows[0].Name == startsOverNote {
		a.flow.warn(warnings.ChildStartsOver, "The new child is job %d.", a.lease.job.Id)
	}
	a.flow.mu.Lock()
	a.flow.rows.load(rows, a.lease.job.LogMicros)
	restart := a.flow.rows.restart
	if restart != nil {
		a.job.round = fmt.Sprint("@", restart.Restarts)
	}
	a.flow.patches = guardPatches(a.lease.job, rows, &a.flow.rows, a.job.round)
	a.flow.mu.Unlock()
	if restart != nil {
		a.job.Body, err = bodyOf(a.w.client.codec, restart.Result)
	}
	return err
}

// store sends what take returns under the workflow's lock, unless that is empty. Its error has
// stopped the run. It waits for room until ctx ends.
func (a *attempt) store(ctx context.Context, what string, take func() *pb.AddStepsRequest) error {
	w := &a.flow
	w.sending.Lock()
	defer w.sending.Unlock()
	w.mu.Lock()
	if w.broken || w.sealed {
		defer w.mu.Unlock()
		return w.stopped()
	}
	request, known := take(), w.rows.count
	w.mu.Unlock()
	rows := slices.Concat(request.Steps, callRows(request.Children))
	if len(rows)+len(request.Cancel) == 0 {
		return nil
	}
	response := &pb.AddStepsResponse{}
	if verdict := a.addSteps(ctx, what, request, response); verdict.outcome != Done {
		return w.stop(verdict)
	}
	has := func(kind pb.StepKind) bool {
		return slices.ContainsFunc(request.Steps, func(row *pb.Step) bool { return row.Kind == kind })
	}
	// Only the server knows a timer's deadline, and the rows that have arrived before these.
	if int(response.StepCount) > known+len(rows) || has(pb.StepKind_STEP_KIND_TIMER) {
		var err error
		if rows, err = a.w.client.listStepsFrom(ctx, a.job.ID, known); err != nil {
			a.warn("could not read the job's steps, so it goes back", "error", err)
			return w.stop(Snooze(stepsRetryDelay))
		}
	}
	w.mu.Lock()
	defer w.mu.Unlock()
	w.rows.catchUp(rows)
	w.progressed = w.progressed || has(pb.StepKind_STEP_KIND_VALUE)
	return nil
}

// storeLastRows stores what the next attempt must see, and returns the verdict that then counts.
func (a *attempt) storeLastRows(verdict Verdict) Verdict {
	if !a.flow.mustStoreFirst(verdict) || a.lease.loss.Load() != nil {
		return verdict
	}
	err := a.store(a.ctx, "the job's steps", func() *pb.AddStepsRequest {
		return &pb.AddStepsRequest{Steps: a.flow.rows.takePending()}
	})
	if err != nil {
		return verdictOf(err)
	}
	return verdict
}

// counts returns the job's queue, and the failures and losses that the server counts now.
func (a *attempt) counts() *pb.Job {
	a.flow.mu.Lock()
	defer a.flow.mu.Unlock()
	if a.flow.progressed {
		return &pb.Job{Queue: a.lease.job.Queue}
	}
	return a.lease.job
}

// delaysCleanup reports whether the end of the lease would start the job's cleanup beside a step.
// A step that hangs holds the cleanup back only until the handler's timeout.
func (a *attempt) delaysCleanup(timeout time.Time) bool {
	a.flow.mu.Lock()
	defer a.flow.mu.Unlock()
	return a.lease.cancelRequested.Load() && a.lease.loss.Load() == nil &&
		a.flow.running > 0 && a.flow.rows.hasCleanup && time.Now().Before(timeout)
}

// isLast reports whether a failure is known to end the job's retries.
func (a *attempt) isLast() bool {
	queue, err := a.w.queues.get(a.ctx, a.lease.job.Queue)
	return limitsOf(a.w, queue, err).isLast(a.counts())
}

// addSteps returns Done, or else how the run should end.
func (a *attempt) addSteps(
	ctx context.Context, what string, request *pb.AddStepsRequest, response *pb.AddStepsResponse,
) Verdict {
	job := a.lease.job
	var warned sync.Once
	atLimit := func(limit *Error) {
		warned.Do(func() { a.warn("a step waits for room", "step", what, "error", limit) })
	}
	verdict := sendWithRoom(ctx, what, atLimit, func() error {
		request.Lease = job.Lease
		const method = pb.Holdfast_AddSteps_FullMethodName
		return a.w.settler.settle(method, request, response, job)[0].err
	})
	switch {
	case verdict.settled:
		a.lease.lose(ErrLeaseLost)
	case verdict.outcome == Snoozed && !needsUpgrade(verdict):
		return Retry(fmt.Errorf("could not store %s: %w", what, context.Cause(ctx)))
	case verdict.outcome == Lost && leaseEnded(verdict.cause):
		a.lease.lose(a.lease.causeOf(verdict.cause))
		verdict.cause = *a.lease.loss.Load()
	case verdict.outcome == Lost:
		a.warn("could not store a step, so the job goes back", "step", what, "error", verdict.cause)
		return Snooze(stepsRetryDelay)
	}
	return verdict
}

// completeWorkflow suspends the job, or buries it with its resets. It returns the verdict itself if
// that has taken effect, or else what sendWithRoom returns.
func (a *attempt) completeWorkflow(
	what string, verdict Verdict, request *pb.CompleteRequest,
) Verdict {
	job := a.lease.job
	atLimit, ended := a.w.blocked.watch(job.Queue)
	defer ended()
	sent := sendWithRoom(a.ctx, what, atLimit, func() error {
		request.Lease = job.Lease
		return a.w.settler.sendComplete(job, request).err
	})
	if sent.outcome != Done {
		return sent
	}
	verdict.settled = true
	return verdict
}
