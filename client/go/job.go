package holdfast

import (
	"context"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"time"

	"google.golang.org/protobuf/proto"

	pb "holdfast.example/holdfast/api/holdfastv1"
	"holdfast.example/holdfast/internal/limits"
)

// Job is one attempt of a job, with its decoded data.
type Job[T any] struct {
	*RawJob
	Data T
}

// NewJob returns a first attempt that belongs to no worker, so that a test can call a handler.
func NewJob[T any](data T) *Job[T] {
	return &Job[T]{&RawJob{ID: 1, Attempt: 1, Token: 1, client: offline}, data}
}

// RawJob is the part of a [Job] that does not depend on the type of its data. Its methods are safe
// for concurrent use.
type RawJob struct {
	ID         uint64
	Queue      string
	Body       []byte
	Attributes map[string]string
	Group      string // Empty: none.
	Priority   uint32
	Attempt    int    // Counts from 1.
	Failures   int    // Of earlier attempts.
	Token      uint64 // A fencing token: each later lease of the job has a larger one.
	CreatedAt  time.Time
	Batch      string        // The batch that this job belongs to. Empty: none.
	EndedBatch *pb.Batch     // The batch whose follow-up this job is, or nil.
	Origin     *pb.JobOrigin // Where this dead letter came from, or nil.
	ParentID   uint64        // The job that waits for this child. 0: none.
	StepName   string        // The name of this child among its parent's steps.

	TypedAttributes []*pb.TypedAttribute // All except short "String" text, which is in Attributes.
	Envelope        *pb.JobEnvelope      // Of a job from SQS, or nil.

	client     *Client
	lease      *lease          // Nil without a worker.
	tail       *logTail        // Nil without a worker.
	supervised context.Context // The context that the worker gives to the outermost layer.
	attempt    *attempt        // Nil unless the job is in a handler of Handle.
	path       string          // Its pathAttribute.
	round      string          // "@N" after N restarts. It ends the names of its calls.

	mu     sync.Mutex
	output output
	ended  bool
	isDone atomic.Bool // Its handler has succeeded.
}

// output is what a handler has produced.
type output struct {
	result        any
	followUps     []*pb.FollowUp
	followUpBytes int
	rejection     error // Of the last follow-up that could not be added.
	refusal       error // Of the last one that was invalid or would lose data. It fails the job.
	failure       error // From Fail.
}

func (o output) isEmpty() bool {
	return o.result == nil && len(o.followUps) == 0 && o.rejection == nil && o.refusal == nil
}

func newRawJob(a *attempt) *RawJob {
	m := a.lease.job
	path := m.Attributes[pathAttribute]
	delete(m.Attributes, pathAttribute)
	return &RawJob{
		ID: m.Id, Queue: m.Queue, Body: m.Body, Attributes: m.Attributes, Group: m.Group,
		Priority: m.Priority, Attempt: int(m.Attempts), Failures: int(m.Failures),
		Token: m.Lease.GetToken(), CreatedAt: m.CreateTime.AsTime(),
		Batch: m.Batch, EndedBatch: m.EndedBatch, Origin: m.Origin,
		ParentID: m.ParentId, StepName: m.Step,
		TypedAttributes: m.TypedAttributes, Envelope: m.Envelope,
		client: a.w.client, lease: a.lease, tail: &a.tail, path: path,
	}
}

// CancelRequested reports whether the job was cancelled in a queue with CANCEL_MODE_WAIT. Its
// handler's context has then ended, but the job keeps its lease until the handler returns.
func (j *RawJob) CancelRequested() bool { return j.lease != nil && j.lease.cancelRequested.Load() }

// Err returns [ErrJobCancelled] or [ErrLeaseLost] once the job is no longer this worker's, and nil
// until then. A handler of [HandleJobs] can use it to leave out such jobs.
func (j *RawJob) Err() error {
	if j.CancelRequested() {
		return ErrJobCancelled
	}
	if j.lease != nil {
		if cause := j.lease.loss.Load(); cause != nil {
			return *cause
		}
	}
	return nil
}

// Fail ends this job as if a handler had returned err for it alone, whatever the handler then
// returns. err may be any error or [Verdict], and nil does nothing. The job keeps its lease until
// the handler returns. Of several errors, the first counts that is not a [Skip].
//
// After a timeout or [ErrStopping], only a verdict counts.
func (j *RawJob) Fail(err error) {
	interrupted := j.supervised != nil && j.supervised.Err() != nil
	if err == nil || interrupted && !verdictOf(err).isExplicit() {
		return
	}
	j.mu.Lock()
	defer j.mu.Unlock()
	if OutcomeOf(j.output.failure) == Done {
		j.output.failure = err
	}
}

// Failure returns the error that [RawJob.Fail] has set, or nil.
func (j *RawJob) Failure() error {
	j.mu.Lock()
	defer j.mu.Unlock()
	return j.output.failure
}

func (j *RawJob) takeFailure() (failure error) {
	j.mu.Lock()
	defer j.mu.Unlock()
	failure, j.output.failure = j.output.failure, nil
	return failure
}

// Log writes a line to the client's logger at the info level, with the job's id and queue. While
// the job runs, the server gets the last 4 KiB of lines about every two seconds, for the console.
// If the attempt fails, they and its last progress follow the stack in the job's failure record.
func (j *RawJob) Log(text string) {
	text = strings.ToValidUTF8(text, "\uFFFD")
	j.client.log().Info(text, "queue", j.Queue, "job", j.ID, "attempt", j.Attempt)
	if j.tail != nil {
		j.tail.add(text)
		j.lease.followLog(j.tail)
	}
}

// SetResult sets the value that [Wait] returns if the job succeeds. The value is encoded after the
// handler has returned. If that fails or gives more than 256 KiB, the job is still done, and its
// record says why the result is lost. But a channel or an iterator in the value stands for
// unfinished work, so it fails the job.
func (j *RawJob) SetResult(value any) {
	j.warnIfDone("a result")
	j.mu.Lock()
	defer j.mu.Unlock()
	j.output.result = value
}

// Result returns the value of the last SetResult, or nil.
func (j *RawJob) Result() any {
	j.mu.Lock()
	defer j.mu.Unlock()
	return j.output.result
}

// Progress reports a fraction from 0 to 1 and a text of up to 1 KiB. Larger values are cut, and a
// negative fraction or NaN means none. It does not block: the server gets the latest report about
// once a second.
func (j *RawJob) Progress(fraction float64, text string) {
	j.warnIfDone("progress")
	progress := &pb.JobProgress{Text: cut(text, limits.ProgressTextBytesMax)}
	if fraction >= 0 {
		progress.Fraction = proto.Float64(min(fraction, 1))
	}
	if j.lease != nil {
		j.lease.report(progress)
		j.tail.progress.Store(progress)
	}
}

// A checkpoint is what an attempt had produced when a layer began.
type checkpoint struct {
	flow   runPoint
	output output
}

func (j *RawJob) checkpoint() checkpoint {
	flow := j.attempt.flow.point()
	j.mu.Lock()
	defer j.mu.Unlock()
	saved := j.output
	saved.followUps = slices.Clip(saved.followUps)
	return checkpoint{flow, saved}
}

// rollBack drops the later result, follow-ups and calls.
func (j *RawJob) rollBack(to checkpoint) {
	j.attempt.flow.rollBack(to.flow)
	j.mu.Lock()
	defer j.mu.Unlock()
	j.output = to.output
}

func (j *RawJob) hasFollowUps() bool {
	j.mu.Lock()
	defer j.mu.Unlock()
	return len(j.output.followUps) > 0
}

func (j *RawJob) dropOutput() {
	j.mu.Lock()
	defer j.mu.Unlock()
	j.output = output{}
}

// end returns what the attempt has produced, and refuses further follow-ups.
func (j *RawJob) end() output {
	j.mu.Lock()
	defer j.mu.Unlock()
	j.ended = true
	return j.output
}
