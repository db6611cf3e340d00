package holdfast

import (
	"context"
	"sync/atomic"
	"time"

	"google.golang.org/grpc/codes"

	pb "holdfast.example/holdfast/api/holdfastv1"
)

const (
	pendingWaitMax  = 3 * time.Second
	pendingRetryMax = 10 * time.Minute
)

// PendingJob is a stored job that waits for the end of your transaction. It is safe for concurrent
// use. The client renews it while it is reachable, and the job runs 60 s after the last renewal. So
// a crash after the commit cannot lose it. If it is collected or its client closes before you have
// decided, the client logs the warning pending_undecided.
//
// Only the first Release, Cancel or Abandon counts. If Commit returns an error, call Abandon before
// any deferred Cancel, because the commit may have succeeded.
//
// Release and Cancel work even if their context has ended, and wait for at most 3 s. The client
// then logs a warning, and goes on trying for 10 minutes or until it is closed.
type PendingJob struct {
	ID uint64 // It works at once.

	client  *Client
	ticket  *pb.PendingJob
	decided atomic.Int32 // the first PendingAction
}

// EnqueuePending adds a job that no worker gets until you release it. Call it inside a transaction
// on any database, and roll back if it fails.
func (c *Client) EnqueuePending(
	ctx context.Context, queue string, data any, options ...JobOption,
) (*PendingJob, error) {
	spec, err := c.jobSpec(ctx, queue, data, options)
	if err != nil {
		return nil, err
	}
	begin := time.Now()
	if ctx.Err() != nil {
		return nil, interrupted(ctx.Err(), begin, setback{})
	}
	noteEnqueue(ctx, queue, spec)
	// The call outlives ctx, because only its response has the token that can cancel the job.
	added, failed := make(chan *PendingJob), make(chan error, 1)
	c.pendingCalls.Add(1)
	go func() {
		defer c.pendingCalls.Add(-1)
		job, err := c.addPending(context.WithoutCancel(ctx), queue, spec)
		if err != nil {
			failed <- err
			return
		}
		select {
		case added <- job:
		case <-ctx.Done():
			job.Cancel(ctx)
		}
	}()
	select {
	case job := <-added:
		return job, nil
	case err := <-failed:
		return nil, err
	case <-ctx.Done():
		failure := interrupted(ctx.Err(), begin, c.cluster.setbacks.since(begin, queue))
		failure.OutcomeUnknown = true
		return nil, failure
	}
}

func (c *Client) addPending(
	ctx context.Context, queue string, spec *pb.JobSpec,
) (*PendingJob, error) {
	request := &pb.EnqueuePendingRequest{Queue: queue, Jobs: []*pb.JobSpec{spec}}
	response, err := c.API().EnqueuePending(ctx, request)
	if err != nil {
		return nil, err
	}
	if len(response.Results) != 1 {
		return nil, wrongCount(len(response.Results), 1)
	}
	if err := ErrorOf(response.Results[0].Error); err != nil {
		return nil, err
	}
	ticket := &pb.PendingJob{JobId: response.Results[0].JobId, Token: response.Token}
	job := &PendingJob{ID: ticket.JobId, client: c, ticket: ticket}
	c.renewals.add(job, queue)
	return job, nil
}

// Release lets the job run, after the commit. Its dedup key and its group take effect now. It
// returns false if the job was no longer pending, or if the cluster has not responded yet. After
// Cancel, it also logs an error and sets result.Err, because the committed change has no job.
func (j *PendingJob) Release(ctx context.Context) (result Enqueued, confirmed bool) {
	result, confirmed = j.settle(ctx, pb.PendingAction_PENDING_ACTION_RELEASE)
	if j.decided.Load() == int32(pb.PendingAction_PENDING_ACTION_CANCEL) {
		const message = "cannot release a job after Cancel; enqueue it again"
		j.client.log().Error("holdfast: "+message, "job", j.ID)
		result.Err = &Error{Code: codes.FailedPrecondition, Message: message}
	}
	return result, confirmed
}

// Cancel removes the job, after a rollback. It reports whether the cluster has confirmed that.
func (j *PendingJob) Cancel(ctx context.Context) bool {
	_, confirmed := j.settle(ctx, pb.PendingAction_PENDING_ACTION_CANCEL)
	return confirmed
}

// Abandon stops the renewals, so the job runs within 60 s. Use it if a commit's outcome is unknown.
func (j *PendingJob) Abandon() { j.decide(pb.PendingAction_PENDING_ACTION_RELEASE) }

func (j *PendingJob) decide(action pb.PendingAction) (isFirst bool) {
	j.client.renewals.remove(j.ticket)
	return j.decided.CompareAndSwap(0, int32(action))
}

func (j *PendingJob) settle(ctx context.Context, action pb.PendingAction) (Enqueued, bool) {
	if !j.decide(action) {
		return Enqueued{}, false
	}
	done := make(chan Enqueued, 1)
	j.client.pendingCalls.Add(1)
	go func() {
		defer j.client.pendingCalls.Add(-1)
		result := j.send(context.WithoutCancel(ctx), action)
		if result.Err != nil {
			j.client.log().Warn("holdfast: could not settle a pending job, so its timeout applies",
				"job", j.ticket.JobId, "action", action, "error", result.Err)
		}
		done <- result
	}()
	select {
	case result := <-done:
		return result, result.Err == nil
	case <-time.After(pendingWaitMax):
		j.client.log().Warn("holdfast: could not settle a pending job yet; retrying",
			"job", j.ticket.JobId, "action", action)
		return Enqueued{Err: &Error{
			Code: codes.DeadlineExceeded, Message: "no response yet; the client goes on trying",
			OutcomeUnknown: true, transient: true,
		}}, false
	}
}

func (j *PendingJob) send(ctx context.Context, action pb.PendingAction) Enqueued {
	for end := time.Now().Add(pendingRetryMax); ; time.Sleep(pauseMax) {
		results, err := j.client.settlePending(ctx, action, j.ticket)
		if err == nil {
			r := results[0]
			return Enqueued{r.JobId, r.Deduplicated, r.Replaced, ErrorOf(r.Error)}
		}
		if j.client.cluster.open.Err() != nil || time.Now().After(end) {
			return Enqueued{Err: err}
		}
	}
}

func (c *Client) settlePending(
	ctx context.Context, action pb.PendingAction, jobs ...*pb.PendingJob,
) ([]*pb.EnqueueResult, error) {
	response, err := c.API().SettlePending(ctx, &pb.SettlePendingRequest{Jobs: jobs, Action: action})
	if err == nil && len(response.Results) != len(jobs) {
		return nil, wrongCount(len(response.Results), len(jobs))
	}
	return response.GetResults(), err
}

// awaitPendingCalls lets the cancellations of a program that is shutting down reach the cluster.
func (c *Client) awaitPendingCalls() {
	for end := time.Now().Add(pendingWaitMax); c.pendingCalls.Load() > 0 && time.Now().Before(end); {
		time.Sleep(pauseMin)
	}
}
