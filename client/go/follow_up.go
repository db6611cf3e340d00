package holdfast

import (
	"context"
	"errors"
	"strings"

	"google.golang.org/protobuf/proto"

	pb "holdfast.example/holdfast/api/holdfastv1"
	"holdfast.example/holdfast/internal/inspect"
	"holdfast.example/holdfast/internal/jobspec"
	"holdfast.example/holdfast/internal/limits"
	"holdfast.example/holdfast/internal/warnings"
)

// FollowUp names a job that is added exactly once if this attempt succeeds. It does not block. It
// returns [ErrInvalid] for a queue name, data or options that no server accepts, beyond 10,000
// follow-ups, and after the job's end. So call it before any work that must not be repeated.
//
// If the follow-up breaks a rule of the server, or [JSON] rejects its data as lossy, the job
// fails even if the handler then returns nil or [Skip]. After any other error, such as one of the
// codec, the handler may fall back on something else. The job is then done, with a warning.
//
// The job also fails if the server rejects a follow-up for the token's permissions or for its limit
// for bodies.
func (j *RawJob) FollowUp(ctx context.Context, queue string, data any, options ...JobOption) error {
	// A job from NewJob has no queue, and its handler may use that empty name or add a suffix.
	isDerived := j.Queue == "" && (queue == "" || strings.HasPrefix(queue, "-"))
	if violation := jobspec.CheckQueue(queue); violation != nil && !isDerived {
		return j.refuse(violated(violation))
	}
	return j.noteRejection(j.add(ctx, &pb.FollowUp{Queue: queue}, data, options))
}

// FollowUpInBatch is like FollowUp, but the new job joins this job's queue and batch.
func (j *RawJob) FollowUpInBatch(ctx context.Context, data any, options ...JobOption) error {
	return j.noteRejection(j.add(ctx, &pb.FollowUp{Queue: j.Queue, JoinBatch: true}, data, options))
}

func (j *RawJob) add(ctx context.Context, f *pb.FollowUp, data any, options []JobOption) error {
	j.warnIfDone("a follow-up")
	err := j.checkOutsideStep(ctx)
	if err != nil {
		return err
	}
	f.Job, err = j.client.jobSpec(warnings.Tolerate(ctx), f.Queue, data, options)
	if errors.Is(err, inspect.ErrLoss) {
		return j.refuse(err)
	} else if err != nil {
		return err
	}
	if violation := jobspec.Check(f.Job); violation != nil {
		return j.refuse(violated(violation))
	}
	j.mu.Lock()
	defer j.mu.Unlock()
	bytes := j.output.followUpBytes + proto.Size(f)
	switch {
	case j.ended:
		return invalid("follow_ups", "cannot be added after the job has ended")
	case len(j.output.followUps) == limits.FollowUpsMax:
		return invalid("follow_ups", "are limited to %d for each job", limits.FollowUpsMax)
	case bytes > jobspec.MessageBytesMax:
		j.output.refusal = invalid("follow_ups", "would have %d bytes together, more than %d %s",
			bytes, jobspec.MessageBytesMax, messageLimit)
		return j.output.refusal
	}
	j.output.followUps, j.output.followUpBytes = append(j.output.followUps, f), bytes
	return nil
}

func (j *RawJob) checkOutsideStep(ctx context.Context) error {
	if j.attempt == nil {
		return nil
	}
	j.attempt.flow.mu.Lock()
	defer j.attempt.flow.mu.Unlock()
	return j.attempt.flow.refuseInsideStep(ctx, "FollowUp")
}

// refuse makes the job fail, so that an ignored error loses no follow-up.
func (j *RawJob) refuse(err error) error {
	j.mu.Lock()
	defer j.mu.Unlock()
	j.output.refusal = err
	return err
}

func (j *RawJob) noteRejection(err error) error {
	if err != nil {
		j.mu.Lock()
		defer j.mu.Unlock()
		j.output.rejection = err
	}
	return err
}

func violated(v *jobspec.Violation) *Error { return invalid(v.Field, "%s", v.Problem) }
