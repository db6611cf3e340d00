package holdfast

import (
	"cmp"
	"context"
	"fmt"
	"iter"
	"reflect"
	"strings"
	"time"

	"google.golang.org/protobuf/types/known/timestamppb"

	pb "holdfast.example/holdfast/api/holdfastv1"
)

// JobState is the state of a job.
type JobState string

// The states of a job.
const (
	StateReady    JobState = "ready"
	StateDelayed  JobState = "delayed"
	StateReserved JobState = "reserved"
	StateBuried   JobState = "buried"
	StateFinished JobState = "finished" // The job has left its queue, and only its record remains.
)

func (s JobState) message() (pb.JobState, error) {
	if number := pb.JobState_value["JOB_STATE_"+strings.ToUpper(string(s))]; number != 0 {
		return pb.JobState(number), nil
	}
	return 0, invalid("state",
		"is %.40q, but must be ready, delayed, reserved, buried or finished", s)
}

// JobInfo describes a job in its queue, or the record of a finished one. A field that does not
// apply is zero.
type JobInfo struct {
	ID         uint64
	Queue      string
	State      JobState
	Body       []byte // See [JobInfo.Decode].
	Attributes map[string]string
	Priority   uint32
	Group      string
	Batch      string
	DedupKey   string
	ParentID   uint64   // The job that waits for this child.
	StepName   string   // The name of this child among its parent's steps.
	Origin     *Origin  // Where this dead letter came from.
	Progress   Progress // The last report of its latest attempt, until it has finished.

	Attempts        int             // Since its enqueue or its last kick.
	Failures        int             // Since the same time.
	FailureRecords  []FailureRecord // The first one and the last four, oldest first.
	BuriedReason    string          // "worker", "attempts" or "expired".
	CancelRequested bool            // It is cancelled, and ends with its lease.

	CreatedAt      time.Time
	ReadyAt        time.Time // Of a delayed job.
	SuspendedAt    time.Time // Of a delayed job that waits for children, timers or messages.
	StartedAt      time.Time // Its last hand-out, while it is reserved or if it keeps a record.
	LeaseExpiresAt time.Time
	BuriedAt       time.Time

	// Only a finished job has the other fields. Its result comes from [JobInfo.DecodeResult].
	// Outcome is "done", "cancelled", "expired", "dead_letter", "moved", "replaced" or "failed".
	Outcome     string
	FinishedAt  time.Time
	KeptUntil   time.Time // When the record expires.
	Worker      string    // The worker that has done it.
	TargetQueue string    // Where a dead letter or a moved job went.
	SuccessorID uint64    // The job that replaced it.

	client  *Client
	message *pb.Job
}

// FailureRecord describes one failed attempt of a job.
type FailureRecord struct {
	Number  int    // Its place among all records that the job ever had, from 1.
	Cause   string // "failed", "buried", "lease_expired" or "worker_lost".
	Time    time.Time
	Attempt int
	Type    string
	Message string
	Stack   string
	Worker  string
}

// Origin describes a dead letter in the queue that it has left.
type Origin struct {
	Queue    string
	JobID    uint64
	Reason   string // "attempts" or "expired".
	Attempts int
	LeftAt   time.Time
}

// Decode reads the job's data into the value that target points to, with the client's [Codec].
func (j *JobInfo) Decode(target any) error {
	if err := checkTarget(target); err != nil {
		return err
	}
	if err := cmp.Or(j.client, offline).codec.Decode(j.Body, target); err != nil {
		return fmt.Errorf("could not decode the body of job %d into %T: %w", j.ID, target, err)
	}
	return nil
}

// DecodeResult reads the result of a job that is done, as [Wait] does. Without a result, target
// stays as it is. It returns [ErrJobFailed], [ErrResultLost], or [ErrInvalid] if the job has yet to
// run or is running.
func (j *JobInfo) DecodeResult(target any) error {
	if err := checkTarget(target); err != nil {
		return err
	}
	if j.message.GetEnd() == nil && j.message.GetState() != pb.JobState_JOB_STATE_BURIED {
		return invalid("job", "%d is %s, so it has no result; use Wait", j.ID, j.State)
	}
	return readEnd(j.client.codec, j.message, target)
}

func checkTarget(target any) error {
	if value := reflect.ValueOf(target); value.Kind() != reflect.Pointer || value.IsNil() {
		return invalid("target", "must be a pointer that is not nil, but is a %T", target)
	}
	return nil
}

// GetJob returns a job, or its record if it has finished. It returns [ErrNotFound] for a job that
// has finished without a record: see [KeepFinished].
func (c *Client) GetJob(ctx context.Context, id uint64) (*JobInfo, error) {
	request := &pb.PeekRequest{Target: &pb.PeekRequest_JobId{JobId: id}, WithFinished: true}
	response, err := c.API().Peek(ctx, request)
	if err != nil {
		return nil, err
	}
	return c.jobInfo(response.Job), nil
}

// ListJobs iterates over a queue's jobs in one state that match all filters. The job that is next
// comes first, and records are in the order of their ends. A job that changes meanwhile may be
// missing or appear twice. The iteration ends after an error.
func (c *Client) ListJobs(
	ctx context.Context, queue string, state JobState, filters ...JobFilter,
) iter.Seq2[*JobInfo, error] {
	number, stateErr := state.message()
	filter, filterErr := filterOf(filters)
	if err := cmp.Or(stateErr, filterErr); err != nil {
		return func(yield func(*JobInfo, error) bool) { yield(nil, err) }
	}
	pages := Pages(ctx, c.API().ListJobs, &pb.ListJobsRequest{
		Queue: queue, State: number, Filter: filter, View: pb.JobView_JOB_VIEW_FULL,
	})
	return itemsOf(pages, (*pb.ListJobsResponse).GetJobs, c.jobInfo)
}

var buriedReasons = map[pb.BuriedReason]string{
	pb.BuriedReason_BURIED_REASON_BY_WORKER:          "worker",
	pb.BuriedReason_BURIED_REASON_ATTEMPTS_EXHAUSTED: "attempts",
	pb.BuriedReason_BURIED_REASON_EXPIRED:            "expired",
}

func (c *Client) jobInfo(m *pb.Job) *JobInfo {
	j := &JobInfo{
		ID: m.Id, Queue: m.Queue, State: JobState(wordOf(m.State, "JOB_STATE_")),
		Body: m.Body, Attributes: m.Attributes, Priority: m.Priority,
		Group: m.Group, Batch: m.Batch, DedupKey: m.DedupKey, ParentID: m.ParentId, StepName: m.Step,
		Progress: Progress{m.Progress.GetFraction(), m.Progress.GetText()},
		Attempts: int(m.Attempts), Failures: int(m.Failures),
		BuriedReason: buriedReasons[m.BuriedReason], CancelRequested: m.CancelRequested,
		CreatedAt: timeOf(m.CreateTime), ReadyAt: timeOf(m.ReadyTime),
		SuspendedAt: timeOf(m.SuspendTime), StartedAt: timeOf(m.StartTime),
		LeaseExpiresAt: timeOf(m.LeaseExpireTime), BuriedAt: timeOf(m.BuryTime),
		client: c, message: m,
	}
	for _, r := range m.FailureRecords {
		j.FailureRecords = append(j.FailureRecords, FailureRecord{
			Number: int(r.Number), Cause: wordOf(r.Cause, "FAILURE_CAUSE_"), Time: timeOf(r.Time),
			Attempt: int(r.Attempt), Type: r.Type, Message: r.Message, Stack: r.Stack, Worker: r.Worker,
		})
	}
	if o := m.Origin; o != nil {
		j.Origin = &Origin{
			Queue: o.Queue, JobID: o.JobId, Reason: buriedReasons[o.Reason],
			Attempts: int(o.Attempts), LeftAt: timeOf(o.LeaveTime),
		}
	}
	if end := m.End; end != nil {
		j.Outcome, j.Worker = wordOf(end.Outcome, "JOB_OUTCOME_"), end.Worker
		j.FinishedAt, j.KeptUntil = timeOf(end.Time), timeOf(end.ExpireTime)
		j.TargetQueue, j.SuccessorID = end.TargetQueue, end.SuccessorJobId
	}
	return j
}

// wordOf returns the name of an enum's value in lower case, or "unknown" for a newer value.
func wordOf(value fmt.Stringer, prefix string) string {
	if name, known := strings.CutPrefix(value.String(), prefix); known && name != "UNSPECIFIED" {
		return strings.ToLower(name)
	}
	return "unknown"
}

// timeOf returns the zero time for nil.
func timeOf(t *timestamppb.Timestamp) time.Time {
	if t == nil {
		return time.Time{}
	}
	return t.AsTime()
}
