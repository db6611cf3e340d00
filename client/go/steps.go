package holdfast

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"reflect"
	"runtime"
	"time"

	"google.golang.org/protobuf/proto"
	"google.golang.org/protobuf/types/known/durationpb"

	pb "holdfast.example/holdfast/api/holdfastv1"
)

// Step runs fn and stores its value with the job. When the handler runs again, Step returns that
// value without running fn. In both cases the value has been encoded and decoded as a result is.
// fn runs at least once, because a worker may die before it has stored the value.
//
// If fn returns an error, Step returns it and stores nothing. A value that cannot be encoded, or
// has more than 256 KiB, buries the job, because a retry would repeat the side effect.
//
// A name has 1 to 200 bytes. A second use in one run fails the job, even if the handler ignores the
// error. So in a loop, put the index or the item's id into the name.
//
// The worker waits for running steps before it ends or suspends the job. Do not pass the context of
// an errgroup: [ErrSuspended] from another goroutine would cancel fn, and the next run would repeat
// it.
//
// Inside fn, Step, [Call], [Map], [Sleep], [Future.Result] and [RawJob.FollowUp] fail the job with
// [ErrInvalid], because a replay would skip them. Pass the context of fn to any goroutines that it
// starts.
func Step[R any](
	ctx context.Context, job AnyJob, name string, fn func(context.Context) (R, error),
) (value R, _ error) {
	row, err := job.raw().step(ctx, name, func(ctx context.Context) (any, error) { return fn(ctx) })
	if err != nil {
		return value, err
	}
	err = decodeStep(job.raw().client.codec, row, &value)
	return value, err
}

// Sleep suspends the job for d, which is cut to between 0 and 3650 days. It first waits for the
// unfinished calls of this run. It returns [ErrSuspended], and nil once the sleep is over. A kick
// ends the sleep early. Sleeps are numbered in their order, so goroutines need [SleepNamed].
func Sleep(ctx context.Context, job AnyJob, d time.Duration) error {
	return sleepAs(ctx, job, "sleep", false, d)
}

// SleepNamed is like [Sleep], with a name as for a [Step].
func SleepNamed(ctx context.Context, job AnyJob, name string, d time.Duration) error {
	return sleepAs(ctx, job, name, true, d)
}

func sleepAs(ctx context.Context, job AnyJob, name string, explicit bool, d time.Duration) error {
	w, err := workflowOf(job, "Sleep")
	if err != nil {
		return err
	}
	job.raw().client.warn(job.raw().Queue, missingUnit("Sleep", d))
	w.mu.Lock()
	defer w.mu.Unlock()
	if name, err = w.begin(ctx, "Sleep", name, explicit); err != nil || w.stored[name].end != nil {
		return err
	}
	if !w.suspendForChildren() {
		delay := durationpb.New(min(max(d, 0), delayMax))
		w.suspension = &pb.CompleteRequest{
			Mode: pb.CompleteMode_COMPLETE_MODE_SUSPEND, Delay: delay,
			Steps: []*pb.Step{{Kind: pb.StepKind_STEP_KIND_SLEEP, Name: name, Delay: delay}},
		}
	}
	return w.stopped()
}

type stepFunc = func(context.Context) (any, error)

// step returns the row that decides the step.
func (j *RawJob) step(ctx context.Context, name string, fn stepFunc) (*pb.Step, error) {
	w, err := workflowOf(j, "Step")
	if err != nil {
		return nil, err
	}
	name, row, err := w.beginStep(ctx, name)
	if row != nil || err != nil {
		return row, err
	}
	defer w.endStep()
	if err := j.Err(); err != nil {
		return nil, err
	}
	value, err := runStep(context.WithValue(ctx, insideStep{w}, true), fn)
	// A stored value would hide the misuse from the next attempt.
	if refusal := w.point().refusal; err != nil || errors.Is(refusal, errSkippedInReplay) {
		return nil, cmp.Or(err, refusal)
	}
	result, dropped := encodeResult(j.client.codec, value)
	if dropped != "" { // The rest of the handler would get another value than the step has returned.
		return nil, w.stop(Bury(
			fmt.Errorf("the step %q has run, but its result would lose the field %s", name, dropped)))
	}
	row = &pb.Step{Kind: pb.StepKind_STEP_KIND_VALUE, Name: name, Result: result}
	if row.Result.GetFormat() == pb.ResultFormat_RESULT_FORMAT_LOST {
		return nil, w.stop(Bury(fmt.Errorf("the step %q has run, but %s", name, row.Result.Value)))
	}
	if verdict := j.attempt.storeStep(j.supervised, row); verdict.outcome != Done {
		return nil, w.stop(verdict)
	}
	w.fold(row)
	return row, nil
}

// beginStep returns the step's stored row, or an error. Without either, endStep must follow.
func (w *workflow) beginStep(ctx context.Context, name string) (string, *pb.Step, error) {
	w.mu.Lock()
	defer w.mu.Unlock()
	name, err := w.begin(ctx, "Step", name, true)
	if err != nil {
		return "", nil, err
	}
	row := w.stored[name].end
	if row == nil {
		w.running++
		w.storing.Add(1)
	} else if failureIn(row, "") != nil {
		return "", nil, w.refuse(fmt.Errorf("the step %q has the name of a failed call", name))
	}
	return name, row, nil
}

func (w *workflow) endStep() {
	w.mu.Lock()
	defer w.mu.Unlock()
	w.running--
	w.storing.Done()
}

// stop ends the run after a step's value could not be stored, and returns the step's error.
func (w *workflow) stop(verdict Verdict) error {
	w.mu.Lock()
	defer w.mu.Unlock()
	switch {
	case verdict.outcome == Snoozed:
		return w.refuse(verdict)
	case verdict.outcome == Buried && (w.fatal == nil || verdict.settled):
		w.fatal = &verdict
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
	if ctx.Value(insideStep{w}) == nil && (w.running == 0 || !isBelowRunStep()) {
		return nil
	}
	return w.refuse(invalid(function,
		"cannot be used inside a step, because %w; move it after the step", errSkippedInReplay))
}

// runStep marks the stack, for functions that use the handler's context in place of their own.
//
//go:noinline
func runStep(ctx context.Context, fn stepFunc) (any, error) { return fn(ctx) }

func isBelowRunStep() bool {
	var callers [128]uintptr
	entry := reflect.ValueOf(runStep).Pointer()
	for _, caller := range callers[:runtime.Callers(0, callers[:])] {
		if f := runtime.FuncForPC(caller - 1); f != nil && f.Entry() == entry {
			return true
		}
	}
	return false
}
