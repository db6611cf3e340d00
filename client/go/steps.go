package holdfast

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"reflect"

	"google.golang.org/protobuf/proto"

	pb "holdfast.example/holdfast/api/holdfastv1"
	"holdfast.example/holdfast/internal/warnings"
)

// Step runs fn and stores its value with the job. When the handler runs again, Step returns that
// value without running fn. In both cases the value has been encoded and decoded as a result is.
// fn runs at least once, because a worker may die before it has stored the value.
//
// A value that cannot be encoded, or has more than 256 KiB, buries the job, because a retry would
// repeat the side effect.
//
// If fn returns an error, Step returns it. If the handler then goes on to another step, call or
// wait, the error is stored, and later runs get it as a [*StepFailed]. Returning it after an undo
// buries the job. To run the step again, return [Retry] with that error.
//
// A name has 1 to 200 bytes. A second use in one run fails the job, even if the handler ignores the
// error. So in a loop, put the index or the item's id into the name.
//
// The worker waits for running steps before it ends or suspends the job. Do not pass the context of
// an errgroup: [ErrSuspended] from another goroutine can cancel fn, and the next run would repeat
// it.
//
// Inside fn, Step, [Call], [Map], [Sleep], [Future.Result] and [RawJob.FollowUp] fail the job with
// [ErrInvalid], because a replay would skip them. Pass the context of fn to any goroutines that it
// starts.
func Step[R any](
	ctx context.Context, job AnyJob, name string, fn func(context.Context) (R, error),
) (R, error) {
	return StepWithAttempts(ctx, job, name, 1, fn)
}

// StepWithAttempts is like [Step], but runs fn up to this often before it returns the error. Each
// earlier error fails the job, which runs again after its queue's backoff. A [Verdict] other than
// [Retry] is returned at once, as is an error in the job's last attempt.
func StepWithAttempts[R any](
	ctx context.Context, job AnyJob, name string, attempts int, fn func(context.Context) (R, error),
) (value R, _ error) {
	untyped := func(ctx context.Context) (any, error) { return fn(ctx) }
	row, err := job.raw().step(ctx, &stepRun{name: name, attempts: attempts}, untyped)
	if err != nil {
		return value, err
	}
	err = decodeStep(job.raw().client.codec, row, &value)
	return value, err
}

type stepFunc = func(context.Context) (any, error)

// stepRun is one run of a step's function.
type stepRun struct {
	name         string
	attempts     int
	branch       branch
	handlerMoves int // At its beginning.
}

// step returns the row that decides the step.
func (j *RawJob) step(ctx context.Context, run *stepRun, fn stepFunc) (*pb.Step, error) {
	w, err := workflowOf(j, "Step")
	if err != nil {
		return nil, err
	}
	row, err := w.beginStep(ctx, run)
	if row != nil || err != nil {
		return row, err
	}
	defer w.endStep(run)
	if err := cmp.Or(w.checkPatchesBefore(run.name), j.Err()); err != nil {
		return nil, err
	}
	name, what := run.name, fmt.Sprintf("the step %q", run.name)
	if err := j.attempt.store(j.supervised, "what precedes "+what, w.beforeStep); err != nil {
		return nil, err
	}
	value, err := runStep(context.WithValue(ctx, insideStep{w}, true), fn)
	// A stored value would hide the misuse from the next attempt.
	if refusal := w.point().refusal; errors.Is(refusal, errSkippedInReplay) {
		return nil, cmp.Or(err, refusal)
	} else if err != nil {
		w.failStep(run, err)
		return nil, err
	}
	result, dropped := encodeResult(j.client.codec, value)
	if dropped != "" { // The rest of the handler would get another value than the step has returned.
		return nil, w.stop(Bury(
			fmt.Errorf("%s has run, but its result would lose the field %s", what, dropped)))
	}
	row = &pb.Step{Kind: pb.StepKind_STEP_KIND_VALUE, Name: name, Result: result}
	if row.Result.GetFormat() == pb.ResultFormat_RESULT_FORMAT_LOST {
		return nil, w.stop(Bury(fmt.Errorf("%s has run, but %s", what, row.Result.Value)))
	}
	return row, j.attempt.store(j.supervised, what, func() *pb.AddStepsRequest {
		return &pb.AddStepsRequest{Steps: append(w.rows.takePending(), row)}
	})
}

// beginStep returns the step's stored row, or an error. Without either, endStep must follow.
func (w *workflow) beginStep(ctx context.Context, run *stepRun) (*pb.Step, error) {
	w.mu.Lock()
	defer w.mu.Unlock()
	if run.attempts < 1 {
		return nil, w.refuse(invalid("attempts", "is %d, but must be at least 1", run.attempts))
	}
	if _, err := w.begin(ctx, "Step", run.name, true); err != nil {
		return nil, err
	}
	row := w.rows.steps[run.name].end
	if row != nil {
		w.check.gotResult(!isBelow(runHandler))
	}
	switch {
	case row == nil:
		if w.checkRoom(); w.fatal != nil {
			return nil, w.stopped()
		}
		if run.branch = w.currentBranch(); run.branch == handlerBranch {
			w.handlerInStep = true
		}
		run.handlerMoves = w.handlerMoves
		w.running++
		w.storing.Add(1)
	case row.Kind == pb.StepKind_STEP_KIND_ERROR:
		err := stepFailedIn(row)
		w.warnOfMissingFields(err)
		beside := err.record.Next != "" && !err.record.Joined
		w.release(&seenFailure{name: run.name, err: err, step: err, stored: true, beside: beside})
		return nil, err
	case failureIn(row, "") != nil:
		return nil, w.refuse(fmt.Errorf("the step %q has the name of a failed call", run.name))
	}
	return row, nil
}

// beforeStep returns all that the handler has done before a step's effect. The caller holds mu.
func (w *workflow) beforeStep() *pb.AddStepsRequest {
	var out outgoing
	w.pendErrors(handledErrors)
	w.startEvents(&out)
	return &pb.AddStepsRequest{
		Steps: append(w.rows.takePending(), out.timers...), Children: out.children, Cancel: out.cancels,
	}
}

// failStep keeps the error of a step's function, or ends the run for the step's next attempt.
func (w *workflow) failStep(run *stepRun, err error) {
	verdict := verdictOf(err)
	if verdict.implied && needsUpgrade(err) { // The handler must not undo its work for this error.
		w.mu.Lock()
		defer w.mu.Unlock()
		w.abort(verdict)
		return
	}
	if verdict.outcome != Failed && verdict.outcome != Buried ||
		w.job.supervised.Err() != nil || matches(err, context.Canceled) {
		return
	}
	failed := describeStepError(run.name, err)
	mayRetry := run.attempts > 1 && verdict.outcome == Failed && !w.job.attempt.isLast()
	w.mu.Lock()
	defer w.mu.Unlock()
	switch step := w.rows.steps[run.name]; {
	case mayRetry && step.tries+1 < run.attempts:
		w.rows.pend(
			&pb.Step{Kind: pb.StepKind_STEP_KIND_ATTEMPT, Name: run.name, Failure: failed.report()})
		verdict.cause = cmp.Or(verdict.cause, err)
		w.abort(verdict)
	case step.unstored: // A worker of 0.4.0 has marked it.
		w.warn(warnings.StepErrorNotRebuilt, "The step is %q.", run.name)
	default:
		failed.record.At = w.rows.count
		beside := w.handlerInStep || w.handlerMoves != run.handlerMoves
		w.release(&seenFailure{name: run.name, err: err, step: failed, beside: beside})
	}
}

func (w *workflow) endStep(run *stepRun) {
	w.mu.Lock()
	defer w.mu.Unlock()
	if run.branch == handlerBranch {
		w.handlerInStep = false
		w.handlerMoves++
	}
	w.check.gotResult(run.branch != handlerBranch)
	w.running--
	w.branches.activity++
	w.storing.Done()
}

// stop ends the run after rows could not be stored, and returns the step's error.
func (w *workflow) stop(verdict Verdict) error {
	w.mu.Lock()
	defer w.mu.Unlock()
	switch verdict.outcome {
	case Snoozed:
		if w.broken = true; needsUpgrade(verdict) {
			w.abort(verdict)
		}
		return w.refuse(verdict)
	case Buried:
		w.abort(verdict)
	default:
		w.broken = true
	}
	return w.refuse(verdict.cause)
}

func decodeStep(codec Codec, row *pb.Step, target any) error {
	// The target may share the bytes, and the row may be read again.
	if err := decodeResult(codec, proto.CloneOf(row.Result), target); err != nil {
		return fmt.Errorf("could not decode the result of the step %q as %v: %w",
			row.Name, reflect.TypeOf(target).Elem(), err)
	}
	return nil
}

// insideStep is the key that marks the context of a step's function.
type insideStep struct{ w *workflow }

var errSkippedInReplay = errors.New("a replay would skip it")

// refuseInsideStep returns nil outside the functions of steps. The caller holds mu.
func (w *workflow) refuseInsideStep(ctx context.Context, function string) error {
	if ctx.Value(insideStep{w}) == nil && (w.running == 0 || !isBelow(runStep)) {
		return nil
	}
	return w.refuse(invalid(function,
		"cannot be used inside a step, because %w; move it after the step", errSkippedInReplay))
}

// runStep marks the stack, for functions that use the handler's context in place of their own.
//
//go:noinline
func runStep(ctx context.Context, fn stepFunc) (any, error) { return fn(ctx) }
