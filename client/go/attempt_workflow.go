package holdfast

import (
	"context"
	"fmt"
	"sync"

	pb "holdfast.example/holdfast/api/holdfastv1"
)

// loadSteps reads the job's steps. Its error is a verdict that gives the job back.
func (a *attempt) loadSteps(ctx context.Context) error {
	if sent := a.lease.job.Steps; len(sent) >= int(a.lease.job.StepCount) {
		if len(sent) > 0 {
			a.flow.fold(sent...)
		}
		return nil
	}
	rows, err := a.w.client.ListSteps(ctx, a.lease.job.Id)
	if err != nil {
		a.warn("could not read the job's steps, so it goes back", "error", err)
		return Snooze(stepsRetryDelay)
	}
	a.flow.fold(rows...)
	return nil
}

// storeStep returns Done, or else how the run should end. It waits for room until ctx ends.
func (a *attempt) storeStep(ctx context.Context, row *pb.Step) Verdict {
	job, what := a.lease.job, fmt.Sprintf("the step %q", row.Name)
	var warned sync.Once
	atLimit := func(limit *Error) {
		warned.Do(func() { a.warn("a step waits for room", "step", row.Name, "error", limit) })
	}
	verdict := sendWithRoom(ctx, what, atLimit, func() error {
		request := &pb.AddStepsRequest{Lease: job.Lease, Steps: []*pb.Step{row}}
		const method = pb.Holdfast_AddSteps_FullMethodName
		return a.w.settler.settle(method, request, &pb.AddStepsResponse{}, job)[0].err
	})
	switch {
	case verdict.settled:
		a.lease.lose(ErrLeaseLost)
	case verdict.outcome == Snoozed:
		return Retry(fmt.Errorf("could not store %s: %w", what, context.Cause(ctx)))
	case verdict.outcome == Lost && leaseEnded(verdict.cause):
		a.lease.lose(a.lease.causeOf(verdict.cause))
		verdict.cause = *a.lease.loss.Load()
	case verdict.outcome == Lost:
		a.warn("could not store a step, so the job goes back", "step", row.Name, "error", verdict.cause)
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
		return a.w.settler.sendComplete(job, request)
	})
	if sent.outcome != Done {
		return sent
	}
	verdict.settled = true
	return verdict
}
