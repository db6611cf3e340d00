package holdfast

import (
	"errors"
	"fmt"
	"slices"
	"strings"
	"time"
	"unicode/utf8"

	"google.golang.org/protobuf/types/known/durationpb"

	pb "holdfast.example/holdfast/api/holdfastv1"
	"holdfast.example/holdfast/internal/limits"
)

// Longer holds and delays are cut, because the server would refuse the whole verdict.
const holdMax, delayMax = limits.HoldMax, limits.DelayMax

// A larger tree of errors counts as an ordinary error. It may have a cycle.
const errorTreeMax = 1 << 22

// Outcome is how an attempt ended.
type Outcome string

// The outcomes of an attempt.
const (
	Done    Outcome = "done"    // The job is deleted.
	Failed  Outcome = "failed"  // The retry policy applies.
	Snoozed Outcome = "snoozed" // The job went back without a failure.
	Buried  Outcome = "buried"  // The job is set aside.
	Lost    Outcome = "lost"    // The lease ended, or the server did not confirm the outcome.

	Suspended Outcome = "suspended" // The job waits for children, timers or messages.
)

// A Verdict is an error with which a handler decides what happens to its job. It may be wrapped.
// It counts even after the handler's context has ended, unless the lease is lost.
//
// In a joined error, an ordinary error wins over all verdicts. Then come Bury, Retry, Snooze and
// Skip, in that order.
type Verdict struct {
	outcome              Outcome
	cause                error
	delay                *durationpb.Duration // Nil: as the retry policy says.
	holdQueue, holdGroup time.Duration
	implied              bool // The handler has returned nil or an ordinary error.
	exhausted            bool // The worker's limit has buried the job, so it can become a dead letter.
	settled              bool // The server has applied it.
}

// Bury sets the job aside until someone kicks or deletes it. The reason stays with the job.
func Bury(reason error) Verdict { return Verdict{outcome: Buried, cause: reason} }

// Snooze gives the job back without a failure. It is ready again after the delay.
func Snooze(delay time.Duration) Verdict { return Verdict{outcome: Snoozed}.After(delay) }

// Retry fails the job like any other error, but lets you choose a delay or a hold.
func Retry(cause error) Verdict { return Verdict{outcome: Failed, cause: cause} }

// Skip deletes the job. Middleware returns it to skip the handler on purpose.
func Skip() Verdict { return Verdict{outcome: Done} }

// After sets the delay of a [Retry]. A negative delay means none.
func (v Verdict) After(delay time.Duration) Verdict {
	v.delay = durationpb.New(min(max(delay, 0), delayMax))
	return v
}

// HoldQueue makes a [Retry] or [Snooze] stop the whole queue for a time of up to an hour.
func (v Verdict) HoldQueue(d time.Duration) Verdict {
	v.holdQueue = min(max(d, 0), holdMax)
	return v
}

// HoldGroup is like HoldQueue, but stops only the job's group.
func (v Verdict) HoldGroup(d time.Duration) Verdict {
	v.holdGroup = min(max(d, 0), holdMax)
	return v
}

// Error returns the message of the cause, or else the outcome.
func (v Verdict) Error() string {
	if v.cause == nil {
		return string(v.outcome)
	}
	return v.cause.Error()
}

// Unwrap returns the cause.
func (v Verdict) Unwrap() error { return v.cause }

// OutcomeOf returns the outcome that a handler's return value asks for.
func OutcomeOf(err error) Outcome { return verdictOf(err).outcome }

func (v Verdict) isExplicit() bool { return v.outcome != "" && !v.implied }

func verdictOf(err error) Verdict {
	if err == nil {
		return Verdict{outcome: Done, implied: true}
	}
	verdict, hasError := verdictIn(err)
	if !hasError {
		return verdict
	}
	if verdict = Retry(err); needsUpgrade(err) {
		verdict = awaitUpgrade(err)
	}
	verdict.implied = true
	return verdict
}

// precedence lists the weakest verdict first.
var precedence = []Outcome{Done, Snoozed, Failed, Buried, Suspended}

// verdictIn returns the strongest verdict in the tree of err, or the zero value. hasError reports
// whether any branch ends without a verdict.
func verdictIn(err error) (strongest Verdict, hasError bool) {
	if err == nil {
		return Verdict{}, false
	}
	defer func() {
		if recover() != nil { // The Unwrap method of a nil pointer may panic.
			hasError = true
		}
	}()
	tree := []error{err}
	for visited := 0; len(tree) > 0 && visited < errorTreeMax; visited++ {
		verdict, branches := splitError(tree[len(tree)-1])
		tree = append(tree[:len(tree)-1], branches...)
		// The branches are visited from the last, so the first of equal verdicts wins.
		if rank := slices.Index(precedence, verdict.outcome); rank < 0 {
			hasError = hasError || len(branches) == 0
		} else if rank >= slices.Index(precedence, strongest.outcome) {
			strongest = verdict
		}
	}
	if _, bare := err.(Verdict); !bare {
		strongest.cause = err // Keeps the text of the wrappers.
	}
	return strongest, hasError || len(tree) > 0 || strongest.outcome == ""
}

// splitError returns the verdict that err itself is, or else the errors that it wraps.
func splitError(err error) (verdict Verdict, branches []error) {
	switch err := err.(type) {
	case Verdict:
		return err, nil
	case interface{ Unwrap() []error }:
		branches = err.Unwrap()
	case interface{ WrappedErrors() []error }: // The Unwrap of go-multierror hides its branches.
		branches = err.WrappedErrors()
	default:
		if converts, ok := err.(interface{ As(any) bool }); ok && converts.As(&verdict) {
			return verdict, nil
		}
		branches = []error{errors.Unwrap(err)}
	}
	isNil := func(branch error) bool { return branch == nil }
	return Verdict{}, slices.DeleteFunc(slices.Clone(branches), isNil)
}

// PanicError is the error of a handler or middleware that has panicked or ended its goroutine.
type PanicError struct {
	Value any
	Stack []byte
}

// Error returns the value as text.
func (e *PanicError) Error() string { return fmt.Sprint(e.Value) }

// failureReport describes an error for the job's record. It formats with fmt, which survives an
// Error method that panics.
func failureReport(err error, worker string) *pb.FailureReport {
	if err == nil {
		return &pb.FailureReport{Worker: worker}
	}
	kind, message, stack := fmt.Sprintf("%T", err), fmt.Sprint(err), ""
	_ = catch(func() error {
		if panicked, ok := errors.AsType[*PanicError](err); ok {
			kind, stack = "panic", string(panicked.Stack)
		} else if child := childFailedIn(err); child != nil {
			kind, stack = "ChildFailed", child.Stack
		} else if errors.Is(err, ErrJobTimeout) {
			kind = "Timeout"
		} else if _, ok := err.(fmt.Formatter); ok { // Some packages print a stack for %+v.
			stack = fmt.Sprintf("%+v", err)
		}
		return nil
	})
	return &pb.FailureReport{
		Type:    cut(kind, limits.FailureNameBytesMax),
		Message: cut(message, limits.FailureMessageBytesMax),
		Stack:   cut(stack, limits.FailureStackBytesMax),
		Worker:  worker,
	}
}

// cut returns valid UTF-8 of at most limit bytes.
func cut(text string, limit int) string {
	text = strings.ToValidUTF8(text[:min(len(text), limit+utf8.UTFMax)], "\uFFFD")
	return strings.ToValidUTF8(text[:min(len(text), limit)], "")
}
