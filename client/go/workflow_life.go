package holdfast

import (
	"cmp"
	"context"
	"crypto/sha256"
	"fmt"
	"slices"
	"strconv"
	"strings"

	pb "holdfast.example/holdfast/api/holdfastv1"
	"holdfast.example/holdfast/internal/jobspec"
	"holdfast.example/holdfast/internal/warnings"
)

var keyEscaper = strings.NewReplacer("%", "%25", "/", "%2F", "@", "%40")

// StepKey returns an idempotency key of at most 200 bytes for a step. It consists of the root's id
// and the path of names, so it stays the same when a kick repeats a child. A [Restart] changes it.
func (j *RawJob) StepKey(name string) string {
	base := strconv.FormatUint(j.ID, 10)
	if j.ParentID != 0 {
		base = cmp.Or(j.path, joinKey(strconv.FormatUint(j.ParentID, 10), j.StepName))
	}
	return joinKey(base+j.round, name)
}

func joinKey(base, name string) string {
	key := base + "/" + keyEscaper.Replace(name)
	if len(key) <= stepKeyBytesMax {
		return key
	}
	hash := sha256.Sum256([]byte(key))
	return fmt.Sprintf("%s/%x", key[:strings.IndexAny(key, "/@")], hash[:stepKeyHashBytes])
}

// Patched returns false for a job that had already passed this point when the call was deployed,
// and true for all others. The answer is stored. Ask before you start goroutines.
//
// If a job has got true, code that reaches neither this call nor the step, call or wait after it
// starts nothing, and gives the job back. After an hour of that, the job is buried.
func Patched(ctx context.Context, job AnyJob, name string) (bool, error) {
	w, err := workflowOf(job, "Patched")
	if err != nil {
		return false, err
	}
	w.mu.Lock()
	defer w.mu.Unlock()
	name = patchPrefix + name
	if err := w.admitIfValid(ctx, "Patched", name, checkStepName(name)); err != nil {
		return false, err
	}
	if w.patches.reach(name); w.rows.steps[name].end == nil {
		w.decidePatch(name)
	}
	return textOf(w.rows.steps[name].end) == "true", nil
}

// hasLaterSteps reports whether an earlier run has come further. The caller holds mu.
func (w *workflow) hasLaterSteps() bool {
	for name, step := range w.rows.steps {
		isChoice := step.end.GetKind() == pb.StepKind_STEP_KIND_CHOICE
		if step.hasBegun() && !isChoice && !step.isStray() && !w.hasUsed(name) {
			return true
		}
	}
	for name := range w.rows.awaited { // A wait for a message leaves only its note.
		if name != "" && !w.asked[name] {
			return true
		}
	}
	return w.receiveCount() < w.rows.receiveCount
}

// OnAbort names a job of up to 64 KiB that is added if this one is cancelled, expires or fails for
// good, after its descendants have stopped. This job then ends as failed instead of being buried.
// It takes effect at the next step, suspension or failure, and replaces an earlier one. A cancel
// waits for the job's running steps, even beyond the worker's Grace, until the handler's Timeout.
func OnAbort(ctx context.Context, job AnyJob, queue string, data any, options ...JobOption) error {
	w, err := workflowOf(job, "OnAbort")
	if err != nil {
		return err
	}
	spec, err := w.job.client.jobSpec(warnings.Tolerate(ctx), queue, data, options)
	if err == nil {
		if violation := cmp.Or(jobspec.CheckQueue(queue), jobspec.Check(spec)); violation != nil {
			err = violated(violation)
		}
	}
	w.mu.Lock()
	defer w.mu.Unlock()
	if err := w.admitIfValid(ctx, "OnAbort", "on_abort", err); err != nil {
		return err
	}
	w.aborts = append(w.aborts, &pb.FollowUp{Queue: queue, Job: spec})
	if len(w.aborts) > w.rows.aborts {
		w.rows.pend(w.abortRow("on_abort"))
		if len(w.aborts) == 2 {
			w.warn(warnings.OnAbortReplaced, "A second OnAbort replaces the first.")
		}
	}
	return nil
}

func (w *workflow) abortRow(name string) *pb.Step {
	last := w.aborts[len(w.aborts)-1]
	return &pb.Step{Kind: pb.StepKind_STEP_KIND_ON_ABORT, Name: name, OnAbort: last}
}

// Restart runs the handler again with new data of up to 256 KiB, and without steps. The job keeps
// its id, key, parent and unread messages. As at a return, it first waits for its calls. Return
// Restart's error, which is never nil. No step, call or wait starts after it, unless it is a call's
// failure.
func Restart(ctx context.Context, job AnyJob, data any) error {
	w, err := workflowOf(job, "Restart")
	if err != nil {
		return err
	}
	result, err := w.job.client.dataOf(warnings.Tolerate(ctx), w.job.Queue, data)
	if w.job.hasFollowUps() {
		err = invalid("follow_ups", "would be dropped by Restart; use Call instead")
	}
	w.mu.Lock()
	defer w.mu.Unlock()
	if err := w.admitIfValid(ctx, "Restart", "restart", err); err != nil {
		return err
	}
	if err := w.finishCalls(); err != nil && !w.suspended {
		return err
	} else if err == nil {
		w.checkPatches(atEnd)
		w.restart = &pb.Step{
			Kind: pb.StepKind_STEP_KIND_RESTART, Name: "restart", Result: result,
			Restarts: w.rows.restart.GetRestarts() + 1,
		}
		w.leave()
	}
	w.branches.tell(w.currentBranch())
	return w.stopped()
}

// bodyOf returns the body that has the data of a RESTART row.
func bodyOf(codec Codec, data *pb.WorkResult) (body []byte, _ error) {
	var value any
	switch cmp.Or(data, noResult).Format {
	case pb.ResultFormat_RESULT_FORMAT_NONE:
	case pb.ResultFormat_RESULT_FORMAT_TEXT:
		value = string(data.Value)
	case pb.ResultFormat_RESULT_FORMAT_BYTES:
		if value = data.Value; writesJSON(codec) {
			break
		}
		fallthrough
	default:
		return slices.Clone(data.Value), nil
	}
	err := catch(func() (err error) { body, err = codec.Encode(value); return err })
	return body, err
}

// restartRows returns the rows with which the job begins again. The server adds the unread
// messages. The caller holds mu.
func (w *workflow) restartRows() []*pb.Step {
	rows := []*pb.Step{w.restart}
	ids := slices.Clone(w.rows.receivedIDs)
	for _, message := range w.rows.messages {
		if row := message.row; message.taken && row.MessageId != "" {
			ids = append(ids, row.MessageId)
		}
	}
	rows[0].ReceivedIds = ids[max(len(ids)-receivedIdsMax, 0):]
	if len(w.aborts) > 0 {
		rows = append(rows, w.abortRow(carriedAbort))
	}
	return rows
}
