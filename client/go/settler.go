package holdfast

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"time"

	"google.golang.org/grpc/codes"
	"google.golang.org/protobuf/proto"

	pb "holdfast.example/holdfast/api/holdfastv1"
	"holdfast.example/holdfast/internal/lazy"
	"holdfast.example/holdfast/internal/share"
)

const (
	settlePatience = time.Minute
	// A node gets this share of a lease to answer, so that there is time to try the others.
	triesPerLease = 6
	// Between any two logs of a worker's jobs, because each costs the server a logged command.
	logPause = 20 * time.Millisecond
)

// settler sends outcomes and renewals. Concurrent deletes for one queue share a call, and so do
// renewals. These are unary calls, so they outlive the Work stream. It is safe for concurrent use.
type settler struct {
	cluster *cluster
	worker  string
	deletes share.Calls[doneJob, leaseAnswer]
	touches share.Calls[*pb.Job, leaseAnswer]
	logTurn chan struct{} // Full during a logPause.

	youngLeases lazy.Timer
}

type doneJob struct {
	job    *pb.Job
	result *pb.WorkResult
}

type leaseAnswer struct {
	remaining       time.Duration
	cancelRequested bool
	err             error
	state           pb.JobState
}

type leaseResponse interface{ GetResults() []*pb.LeaseResult }

func newSettler(c *cluster, worker string) *settler {
	s := &settler{cluster: c, worker: worker, logTurn: make(chan struct{}, 1)}
	s.deletes.Send = s.sendDeletes
	s.youngLeases.Period = watchAfter
	s.touches.Send = func(ctx context.Context, _ string, jobs []*pb.Job) []leaseAnswer {
		return s.sendTouch(ctx, &pb.TouchRequest{}, jobs...)
	}
	return s
}

func (s *settler) touch(job *pb.Job) leaseAnswer {
	// Do fails only when its context ends.
	answer, _ := s.touches.Do(context.Background(), job.Queue, job, 0)
	return answer
}

func (s *settler) report(job *pb.Job, progress *pb.JobProgress) leaseAnswer {
	return s.sendTouch(context.Background(), &pb.TouchRequest{Progress: progress}, job)[0]
}

// awaitLogTurn serves its callers in order. It returns false if ctx ends first.
func (s *settler) awaitLogTurn(ctx context.Context) bool {
	select {
	case s.logTurn <- struct{}{}:
		time.AfterFunc(logPause, func() { <-s.logTurn })
		return true
	case <-ctx.Done():
		return false
	}
}

func (s *settler) sendLog(job *pb.Job, lines string) error {
	return s.sendTouch(context.Background(), &pb.TouchRequest{Log: lines}, job)[0].err
}

// complete ends a job whose handler has succeeded. If its follow-ups are refused, or find no room
// before ctx ends, it returns a Retry or a Snooze that the caller must still send. It calls
// atLimit for each rejection at a limit.
func (s *settler) complete(
	ctx context.Context, job *pb.Job, result *pb.WorkResult, followUps []*pb.FollowUp,
	check *pb.CompleteRequest, atLimit func(*Error),
) Verdict {
	if len(followUps) > 0 || check != nil {
		request := cmp.Or(check, &pb.CompleteRequest{})
		request.Lease, request.Worker = job.Lease, s.worker
		request.FollowUps, request.Result = followUps, result
		var answer leaseAnswer
		verdict := sendWithRoom(ctx, "the job's follow-ups", atLimit, func() error {
			answer = s.sendComplete(job, request)
			return answer.err
		})
		if verdict.outcome == Done && answer.state == pb.JobState_JOB_STATE_READY {
			return Verdict{outcome: Suspended, settled: true} // A message has arrived meanwhile.
		}
		return verdict
	}
	done := doneJob{job, result}
	// Do fails only when its context ends.
	answer, _ := s.deletes.Do(context.Background(), job.Queue, done, len(result.GetValue()))
	return answer.ofDelete()
}

func (a leaseAnswer) ofDelete() Verdict {
	if a.err != nil {
		return Verdict{outcome: Lost, cause: a.err}
	}
	return Skip()
}

// sendWithRoom repeats a request that adds jobs or steps until it finds room. It returns Done,
// Lost, a Retry if the request is refused, a Bury that is settled, or a Snooze if ctx ends or the
// server needs an upgrade.
func sendWithRoom(
	ctx context.Context, what string, atLimit func(*Error), send func() error,
) Verdict {
	for rounds := 1; ; rounds++ {
		failure, failed := errors.AsType[*Error](send())
		switch {
		case !failed:
			return Skip()
		case leaseEnded(failure):
			return Verdict{outcome: Lost, cause: failure}
		case failure.Reason == "TOO_MANY_STEPS" || failure.Reason == "CHILD_WOULD_DEADLOCK":
			return Verdict{outcome: Buried, cause: failure, settled: true}
		case failure.Code == codes.ResourceExhausted && !failure.Is(ErrTooLarge):
			if failure.isLimit() {
				atLimit(failure)
			}
			if !sleep(ctx, max(pause(rounds), failure.RetryAfter)) {
				return Snooze(0)
			}
		case needsUpgrade(failure):
			return awaitUpgrade(failure)
		case failure.transient:
			return Verdict{outcome: Lost, cause: failure}
		default:
			return Retry(fmt.Errorf("the server refused %s: %w", what, failure))
		}
	}
}

func (s *settler) sendComplete(job *pb.Job, request *pb.CompleteRequest) leaseAnswer {
	return s.settle(pb.Holdfast_Complete_FullMethodName, request, &pb.CompleteResponse{}, job)[0]
}

// giveBack buries, fails or snoozes a job.
func (s *settler) giveBack(job *pb.Job, verdict Verdict, report *pb.FailureReport) error {
	if verdict.outcome == Buried {
		request := &pb.BuryRequest{
			Leases: leasesOf(job), Failure: report, AttemptsExhausted: verdict.exhausted,
		}
		return s.settle(pb.Holdfast_Bury_FullMethodName, request, &pb.BuryResponse{}, job)[0].err
	}
	request := &pb.ReleaseRequest{
		Leases: leasesOf(job), Delay: verdict.delay, Failure: report,
		HoldQueue: optionalDuration(verdict.holdQueue),
		HoldGroup: optionalDuration(verdict.holdGroup),
	}
	if verdict.outcome == Failed {
		request.Mode = pb.ReleaseMode_RELEASE_MODE_FAIL
	}
	return s.settle(pb.Holdfast_Release_FullMethodName, request, &pb.ReleaseResponse{}, job)[0].err
}

func (s *settler) sendDeletes(_ context.Context, _ string, done []doneJob) []leaseAnswer {
	jobs, results := make([]*pb.Job, len(done)), make([]*pb.WorkResult, len(done))
	request := &pb.DeleteRequest{Worker: s.worker}
	for i, one := range done {
		jobs[i], results[i] = one.job, cmp.Or(one.result, noResult)
		if one.result != nil {
			request.Results = results
		}
	}
	request.Leases = leasesOf(jobs...)
	return s.settle(pb.Holdfast_Delete_FullMethodName, request, &pb.DeleteResponse{}, jobs...)
}

func (s *settler) sendTouch(
	ctx context.Context, request *pb.TouchRequest, jobs ...*pb.Job,
) []leaseAnswer {
	ctx, cancel := context.WithTimeout(ctx, triesPerLease*patienceFor(jobs))
	defer cancel()
	request.Leases = leasesOf(jobs...)
	return s.send(ctx, pb.Holdfast_Touch_FullMethodName, request, &pb.TouchResponse{}, jobs)
}

// settle repeats a request with one id until each job has a definite answer, for up to a minute.
func (s *settler) settle(
	method string, request proto.Message, response leaseResponse, jobs ...*pb.Job,
) []leaseAnswer {
	ctx, cancel := context.WithTimeout(context.Background(), settlePatience)
	defer cancel()
	slot := setRequestID(request, settlePatience)
	defer slot.free()
	open := func(answer leaseAnswer) bool {
		failure, failed := errors.AsType[*Error](answer.err)
		return failed && failure.transient && !(needsRoom(request) && failure.isCertainLimit())
	}
	for {
		answers := s.send(ctx, method, request, response, jobs)
		if !slices.ContainsFunc(answers, open) || !sleep(ctx, settleRetry) {
			return answers
		}
	}
}

func (s *settler) send(
	ctx context.Context, method string, request proto.Message, response leaseResponse, jobs []*pb.Job,
) []leaseAnswer {
	call := &call{method: method, request: request, response: response, attempt: patienceFor(jobs)}
	call.endsAtLimit = needsRoom(request)
	// A short lease leaves no time to start over at each slow node. Reports must stay in order.
	if touch, ok := request.(*pb.TouchRequest); ok && touch.Progress == nil && touch.Log == "" {
		call.responses = make(chan proto.Message, 1)
	}
	err := s.cluster.invoke(ctx, call)
	if got := len(response.GetResults()); err == nil && got != len(jobs) {
		err = wrongCount(got, len(jobs))
	}
	answers := slices.Repeat([]leaseAnswer{{err: err}}, len(jobs))
	if err == nil {
		for i, result := range response.GetResults() {
			answers[i] = leaseAnswer{
				result.LeaseRemaining.AsDuration(), result.CancelRequested, ErrorOf(result.Error),
				result.State,
			}
		}
	}
	return answers
}

// needsRoom reports whether the request goes through sendWithRoom.
func needsRoom(request proto.Message) bool {
	switch request.(type) {
	case *pb.CompleteRequest, *pb.AddStepsRequest:
		return true
	}
	return false
}

func patienceFor(jobs []*pb.Job) time.Duration {
	patience := probeTimeout
	for _, job := range jobs {
		patience = min(patience, job.LeaseDuration.AsDuration()/triesPerLease)
	}
	return max(patience, attemptMin)
}

func leasesOf(jobs ...*pb.Job) []*pb.Lease {
	leases := make([]*pb.Lease, len(jobs))
	for i, job := range jobs {
		leases[i] = job.Lease
	}
	return leases
}
