package holdfast

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"time"

	"google.golang.org/protobuf/types/known/durationpb"

	pb "holdfast.example/holdfast/api/holdfastv1"
	"holdfast.example/holdfast/internal/limits"
)

const (
	recordKeepMin = 5 * time.Minute
	firstPoll     = 3 * time.Second  // Until a node has answered, it may be a silent one.
	longPoll      = 55 * time.Second // Proxies commonly end a call after 60 s of silence.
	outageMax     = 5 * time.Minute
)

var (
	// ErrJobFailed means that the awaited job is buried, or has left its queue without being done.
	ErrJobFailed = errors.New("the job failed")
	// ErrResultLost means that the awaited job has finished, but has no record or readable result.
	ErrResultLost = errors.New("the result is lost")
)

// WaitError says why a wait has no result. It wraps [ErrJobFailed], [ErrResultLost] or an [*Error].
type WaitError struct {
	JobID uint64  // The job, or the last one that has replaced it. 0: the key led to no job.
	Job   *pb.Job // Its last known state, with its outcome and last failure. It may be nil.
	Err   error
}

// Error names the job and the cause.
func (e *WaitError) Error() string {
	if e.JobID == 0 {
		return fmt.Sprintf("waiting for a job: %v", e.Err)
	}
	return fmt.Sprintf("waiting for job %d: %v", e.JobID, e.Err)
}

// Unwrap returns Err.
func (e *WaitError) Unwrap() error { return e.Err }

// Progress is a handler's latest report.
type Progress struct {
	Fraction float64 // From 0 to 1. It is 0 if the handler gave only a text.
	Text     string
}

// Wait returns the result of a job, which needs [KeepFinished] or a queue that keeps records.
// onProgress may be nil. The wait lasts through retries, replacements and failed nodes. It ends
// with ctx, or when no node has answered for 5 minutes. Errors have the type [*WaitError].
//
// A string result can be read as any string type, or as a type that encoding/json reads from a
// string, such as time.Time.
func Wait[R any](ctx context.Context, c *Client, id uint64, onProgress func(Progress)) (R, error) {
	return waitFor[R](ctx, &waiter{client: c, id: id, onProgress: onProgress})
}

// WaitByKey is like [Wait], for the job that has a [DedupKey]. It returns [ErrNotFound] if the
// queue does not remember the key. Once it has found the job, the wait outlasts the key.
func WaitByKey[R any](
	ctx context.Context, c *Client, queue, dedupKey string, onProgress func(Progress),
) (R, error) {
	key := &pb.JobKey{Queue: queue, DedupKey: dedupKey}
	return waitFor[R](ctx, &waiter{client: c, key: key, byKey: true, onProgress: onProgress})
}

func waitFor[R any](ctx context.Context, w *waiter) (result R, _ error) {
	err := w.follow(ctx)
	if err == nil {
		err = readEnd(w.client.codec, w.job, &result)
	}
	if err != nil && w.key != nil && w.id == 0 {
		err = fmt.Errorf("could not look up the key %q: %w", w.key.DedupKey, err)
	}
	if err != nil {
		return result, &WaitError{JobID: w.id, Job: w.job, Err: err}
	}
	return result, nil
}

// EnqueueAndWait adds a job and calls [Wait]. The job keeps its record for at least 5 minutes, and
// at least until the deadline of ctx. If ctx ends, the job goes on.
func EnqueueAndWait[R any](
	ctx context.Context, c *Client, queue string, data any, options ...JobOption,
) (result R, err error) {
	keep := func(spec *pb.JobSpec) error {
		deadline, _ := ctx.Deadline()
		needed := min(max(time.Until(deadline), recordKeepMin), limits.KeepMax)
		return KeepFinished(max(spec.KeepFinished.AsDuration(), needed))(spec)
	}
	job, err := c.Enqueue(ctx, queue, data, append(slices.Clip(options), keep)...)
	if err != nil {
		return result, err
	}
	c.warnOfOwnWorker(ctx, queue)
	return Wait[R](ctx, c, job.ID, nil)
}

// waiter follows one job and its replacements. It uses a key only to find an id, because a job that
// finishes during a failover may free its key.
type waiter struct {
	client     *Client
	key        *pb.JobKey // Nil in a wait by id.
	onProgress func(Progress)

	byKey         bool // The next call looks up the key.
	id            uint64
	job           *pb.Job // From the latest response.
	knownProgress uint64
}

// follow polls until the job is finished or buried.
func (w *waiter) follow(ctx context.Context) error {
	for answered := time.Now(); ; {
		response, err := w.client.API().WaitForJob(ctx, w.request())
		switch {
		case errors.Is(err, ErrUnavailable) && ctx.Err() == nil && time.Since(answered) < outageMax:
			continue
		case errors.Is(err, ErrNotFound) && w.key != nil && !w.byKey:
			w.byKey = true // The job may have been replaced without a record.
		case errors.Is(err, ErrNotFound) && w.job != nil:
			return errNoRecord
		case errors.Is(err, ErrNotFound) && w.byKey:
			return fmt.Errorf("%w; a job is found only while its queue remembers the key, "+
				"and a finished one only with KeepFinished", err)
		case errors.Is(err, ErrNotFound):
			return fmt.Errorf("%w; a finished job is found only with KeepFinished", err)
		case err != nil:
			return err
		case w.advance(response.Job):
			return nil
		default:
			w.client.warnOfOwnWorker(ctx, w.job.GetQueue())
		}
		answered = time.Now()
	}
}

func (w *waiter) request() *pb.WaitForJobRequest {
	if w.byKey {
		return &pb.WaitForJobRequest{Key: w.key}
	}
	wait := longPoll
	if w.job == nil {
		wait = firstPoll
	}
	return &pb.WaitForJobRequest{
		JobId: w.id, Wait: durationpb.New(wait),
		UntilProgress: w.onProgress != nil, KnownProgress: w.knownProgress,
	}
}

// advance takes in a response, and reports whether the wait is over.
func (w *waiter) advance(job *pb.Job) (over bool) {
	mayAskKey := w.key != nil && !w.byKey
	if w.byKey && job.GetId() != w.id {
		w.id, w.knownProgress = job.GetId(), 0
	}
	w.job, w.byKey = job, false
	end, progress := job.GetEnd(), job.GetProgress()
	switch outcome := end.GetOutcome(); {
	case end.GetSuccessorJobId() != 0:
		w.id, w.knownProgress = end.SuccessorJobId, 0
	case outcome == pb.JobOutcome_JOB_OUTCOME_REPLACED, outcome == pb.JobOutcome_JOB_OUTCOME_UNKNOWN:
		w.byKey = mayAskKey
		return !mayAskKey
	case end != nil || job.GetState() == pb.JobState_JOB_STATE_BURIED:
		return true
	case w.onProgress != nil && progress != nil && progress.Version != w.knownProgress:
		w.knownProgress = progress.Version
		w.onProgress(Progress{progress.GetFraction(), progress.Text})
	}
	return false
}

var errNoRecord = fmt.Errorf("%w: the job has no record; set KeepFinished", ErrResultLost)

func readEnd(codec Codec, job *pb.Job, result any) error {
	outcome := job.End.GetOutcome()
	if outcome != pb.JobOutcome_JOB_OUTCOME_DONE && outcome != pb.JobOutcome_JOB_OUTCOME_UNKNOWN {
		how := "buried"
		if job.End != nil {
			how = strings.ToLower(strings.TrimPrefix(outcome.String(), "JOB_OUTCOME_"))
		}
		if records := job.FailureRecords; len(records) > 0 {
			how += "; last failure: " + records[len(records)-1].Message
		}
		return fmt.Errorf("%w: %s", ErrJobFailed, how)
	}
	if job.End.ExpireTime == nil {
		return errNoRecord
	}
	if err := decodeResult(codec, job.End.Result, result); err != nil {
		return fmt.Errorf("%w: %w", ErrResultLost, err)
	}
	return nil
}
