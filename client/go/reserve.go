package holdfast

import (
	"cmp"
	"context"
	"time"

	"google.golang.org/protobuf/proto"
	"google.golang.org/protobuf/types/known/durationpb"

	pb "holdfast.example/holdfast/api/holdfastv1"
	"holdfast.example/holdfast/internal/limits"
)

const (
	giveBackPatience = 2 * time.Second
	idLifetimeMax    = 5 * time.Minute
)

// ReserveOptions configure [Client.Reserve]. A zero field has its default.
type ReserveOptions struct {
	MaxJobs int           // From 1 to 1,000. Default: 1.
	Wait    time.Duration // How long to wait for the first job. Default: not at all.
	Lease   time.Duration // Default: each job's own.
}

// ReservedJob is a job whose lease the caller holds. Nothing renews that lease, so call
// [ReservedJob.Touch] before it expires. End it with Delete, Release, Fail or Bury.
//
// A retry of these calls takes effect once. They return [ErrLeaseLost] after the lease has ended,
// and [ErrNotFound] if the job is gone. They are safe for concurrent use, and change no fields.
type ReservedJob struct {
	JobInfo
	Token uint64 // A fencing token: each later lease of the job has a larger one.
}

// Reserve leases jobs from the queues without a [Worker]. If none is ready in time, it returns no
// jobs and no error. options may be nil.
//
// After a lost response, Reserve gets the same jobs again. If it fails or ctx ends, it takes up to
// 2 s more to give back any jobs that it did not receive, so that they count no attempt.
func (c *Client) Reserve(
	ctx context.Context, options *ReserveOptions, queues ...string,
) (jobs []*ReservedJob, _ error) {
	o := valueOf(options)
	if o.MaxJobs < 0 || o.MaxJobs > limits.ItemsMax {
		return nil, invalid("MaxJobs", "is %d, but must be from 1 to %d", o.MaxJobs, limits.ItemsMax)
	}
	request := &pb.ReserveRequest{
		Queues: queues, MaxJobs: uint32(o.MaxJobs),
		Worker: &pb.WorkerIdentity{Name: processName(), Version: libraryName},
	}
	if err := cmp.Or(
		setDuration(&request.Wait, "Wait", o.Wait), setLifetime(&request.Lease, "Lease", o.Lease),
	); err != nil {
		return nil, err
	}
	if err := c.warnOrReject(ctx, "", missingUnit("Wait", o.Wait)); err != nil {
		return nil, err
	}
	for begin := time.Now(); ; {
		response, err := c.poll(ctx, request, min(max(o.Wait-time.Since(begin), 0), longPoll))
		if err != nil {
			return nil, err
		}
		for _, message := range response.Jobs {
			jobs = append(jobs, &ReservedJob{*c.jobInfo(message), message.Lease.GetToken()})
		}
		// An empty replay means that the jobs of a lost response have gone back to their queues.
		if len(jobs) > 0 || !response.Replayed && time.Since(begin) >= o.Wait {
			return jobs, nil
		}
	}
}

// poll makes one Reserve call with a new request id.
func (c *Client) poll(
	ctx context.Context, template *pb.ReserveRequest, wait time.Duration,
) (*pb.ReserveResponse, error) {
	request, response := proto.CloneOf(template), &pb.ReserveResponse{}
	defer setRequestID(request, min(c.idLifetime()+wait, idLifetimeMax)).free()
	end := time.Now().Add(wait)
	call := &call{
		method: pb.Holdfast_Reserve_FullMethodName, request: request, response: response, wait: wait,
		prepare: func() { request.Wait = optionalDuration(max(time.Until(end), 0)) },
	}
	err := c.cluster.invoke(ctx, call)
	if err != nil && call.unsure {
		ctx, cancel := context.WithTimeout(context.WithoutCancel(ctx), giveBackPatience)
		defer cancel()
		// If this fails too, the leases expire.
		_, _ = c.API().Reserve(ctx, &pb.ReserveRequest{
			Queues: request.Queues, GiveBack: true, RequestId: request.RequestId,
			RequestIdInSlot: true, RequestIdLifetime: request.RequestIdLifetime,
		})
	}
	return response, err
}

// Touch renews the lease. A length of 0 means as long as at first. It returns [ErrJobCancelled] if
// the job was cancelled in a queue with CANCEL_MODE_WAIT. Then stop the work, and call Release.
func (j *ReservedJob) Touch(ctx context.Context, lease time.Duration) error {
	request := &pb.TouchRequest{Leases: leasesOf(j.message)}
	if err := setLifetime(&request.Lease, "lease", lease); err != nil {
		return err
	}
	response, err := j.client.API().Touch(ctx, request)
	result, err := onlyResult(response.GetResults(), err)
	if result.GetCancelRequested() {
		return ErrJobCancelled
	}
	return err
}

// Delete ends the job as done. The result is for [Wait] and for the job's parent. It may be nil,
// and has at most 256 KiB. If it cannot be encoded, the job stays reserved.
func (j *ReservedJob) Delete(ctx context.Context, result any) error {
	request := &pb.DeleteRequest{Leases: leasesOf(j.message), Worker: processName()}
	encoded := j.client.resultOf(j.message.GetQueue(), result)
	if encoded.GetFormat() == pb.ResultFormat_RESULT_FORMAT_LOST {
		return invalid("result", "is invalid: %s", encoded.Value)
	} else if encoded != nil {
		request.Results = []*pb.WorkResult{encoded}
	}
	return errorOfLease(j.client.API().Delete(ctx, request))
}

// Release snoozes the job: it goes back without a failure, and is ready after the delay.
func (j *ReservedJob) Release(ctx context.Context, delay time.Duration) error {
	j.client.warn(j.message.GetQueue(), missingUnit("The delay of Release", delay))
	return errorOfLease(j.client.API().Release(ctx, &pb.ReleaseRequest{
		Leases: leasesOf(j.message), Delay: durationpb.New(min(max(delay, 0), delayMax)),
	}))
}

// Fail gives the job back with a failure, so its queue's retry policy applies. The cause stays with
// the job, and may be nil.
func (j *ReservedJob) Fail(ctx context.Context, cause error) error {
	return errorOfLease(j.client.API().Release(ctx, &pb.ReleaseRequest{
		Leases: leasesOf(j.message), Mode: pb.ReleaseMode_RELEASE_MODE_FAIL,
		Failure: failureReport(cause, processName()),
	}))
}

// Bury sets the job aside until someone kicks or deletes it. The reason stays with the job, and may
// be nil.
func (j *ReservedJob) Bury(ctx context.Context, reason error) error {
	return errorOfLease(j.client.API().Bury(ctx, &pb.BuryRequest{
		Leases: leasesOf(j.message), Failure: failureReport(reason, processName()),
	}))
}

func errorOfLease(response leaseResponse, err error) error {
	_, err = onlyResult(response.GetResults(), err)
	return err
}
