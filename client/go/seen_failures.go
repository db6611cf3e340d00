package holdfast

import (
	"errors"
	"fmt"
	"maps"
	"reflect"
	"regexp"
	"slices"
	"strings"

	pb "holdfast.example/holdfast/api/holdfastv1"
	"holdfast.example/holdfast/internal/warnings"
)

// A seenFailure is the error of a step or wait that this run has given to the handler. The handler
// has acted on it once the code that got it begins another step, call or wait.
type seenFailure struct {
	name    string
	err     error
	call    *calling // Only one of these three is set.
	receive *receiving
	step    *StepFailed
	stored  bool // The step has an ERROR row.

	branch branch
	beside bool   // The handler's goroutine was another branch, not one that waits for this one.
	next   string // What the handler has gone on to. Empty: nothing.
	before int    // How many names the run had used by then.
}

// isIncomplete reports whether this is a replayed error that may lack what the handler looks for.
func (f *seenFailure) isIncomplete() bool {
	return f.step != nil && f.err == error(f.step) &&
		(!f.step.recognized.Load() || f.step.partial.Load())
}

// release notes that the calling goroutine gets a failure. The caller holds mu.
func (w *workflow) release(f *seenFailure) {
	f.branch = w.currentBranch()
	w.failures = append(w.failures, f)
}

// goOn notes that the calling goroutine has claimed this name. The caller holds mu.
func (w *workflow) goOn(name string) {
	if w.running == 0 &&
		!slices.ContainsFunc(w.failures, func(f *seenFailure) bool { return f.next == "" }) {
		return
	}
	me := w.currentBranch()
	if me == handlerBranch {
		w.handlerMoves++
	}
	for _, f := range w.failures {
		if f.next != "" || f.branch != me && (me != handlerBranch || f.beside) {
			continue
		}
		f.next, f.before = name, len(w.names)-1
		switch {
		case f.step == nil:
		case f.stored:
			w.checkPath(f)
		default:
			f.step.record.Next, f.step.record.Joined = name, f.branch != me
		}
	}
}

// checkPath buries a job that an incomplete error has led elsewhere. Go cannot see how a handler
// inspects an error, so only its next name can show that. The caller holds mu.
func (w *workflow) checkPath(f *seenFailure) {
	if !f.isIncomplete() || f.step.record.Next == "" || f.step.record.Next == f.next {
		return
	}
	why := fmt.Sprintf("a replay could not fully rebuild the error of the step %q, and the handler "+
		"has not gone on to %.60q as before", f.name, f.step.record.Next)
	w.abort(Bury(errors.New(misledAdvice(why, kickOf(w.job.ID, f.name)))))
}

// warnOfMissingFields warns whether or not the handler reads them, which Go cannot see.
func (w *workflow) warnOfMissingFields(e *StepFailed) {
	for _, one := range e.all() {
		if len(one.Missing) > 0 {
			w.warn(warnings.ReplayMayDiffer, "The step %q has failed with a %s, and a replay lacks %s.",
				e.Step, one.Type, strings.Join(slices.Sorted(maps.Keys(one.Missing)), ", "))
		}
	}
}

func allErrors(*seenFailure) bool       { return true }
func handledErrors(f *seenFailure) bool { return f.next != "" }

// pendErrors lets the next request store some errors of steps. The caller holds mu.
func (w *workflow) pendErrors(which func(*seenFailure) bool) {
	for _, f := range w.failures {
		if f.step != nil && !f.stored && which(f) {
			f.stored = true
			w.warnOfMissingFields(f.step)
			w.rows.pend(f.step.row())
		}
	}
}

// causesOf returns the failures since a point that are in the tree of err.
func (w *workflow) causesOf(err error, since runPoint) (causes []*seenFailure) {
	w.mu.Lock()
	failures := slices.Clone(w.failures[min(since.failures, len(w.failures)):])
	w.mu.Unlock()
	for _, f := range slices.Backward(failures) {
		// Several steps can fail with one sentinel. It then stands for the last of them.
		isTaken := slices.ContainsFunc(causes, func(later *seenFailure) bool {
			return wraps(later.err, f.err)
		})
		if !isTaken && wraps(err, f.err) || f.call != nil && slices.ContainsFunc(
			f.call.failure.All, func(item *ChildFailed) bool { return wraps(err, item) }) {
			causes = append(causes, f)
		}
	}
	return causes
}

// wraps compares identities. It survives an Unwrap method that panics.
func wraps(err, target error) bool {
	return slices.ContainsFunc(errorTree(err, stepRowsMax), func(one error) bool {
		if reflect.ValueOf(one).Comparable() {
			return one == target
		}
		return reflect.DeepEqual(one, target)
	})
}

// judge decides which failures run again after a layer has ended with err, and returns the error
// that counts.
func (w *workflow) judge(err error, since runPoint) error {
	causes, verdict := w.causesOf(err, since), verdictOf(err)
	// A step's own verdict that the handler passes on is not the handler's decision.
	_, isBare := err.(Verdict)
	isOwn := verdict.isExplicit() && !slices.ContainsFunc(causes, func(f *seenFailure) bool {
		return verdictOf(f.err).isExplicit() && (!isBare || wraps(f.err, err))
	})
	end := failedRun{
		causes:  causes,
		retries: isOwn && (verdict.outcome == Failed || verdict.outcome == Snoozed),
		buries:  childFailedIn(err) != nil && (!verdict.isExplicit() || verdict.outcome == Buried),
	}
	w.mu.Lock()
	defer w.mu.Unlock()
	if end.buries && w.awaitSentCalls() {
		return ErrSuspended
	}
	first := min(since.failures, len(w.failures))
	defer func() { w.failures = w.failures[:first] }()
	if undone := w.undoneStep(end); undone != "" {
		w.pendErrors(allErrors)
		return Bury(&advised{err, sagaAdvice(undone, w.job.ID)})
	}
	for _, f := range w.failures[first:] {
		w.keepOrReset(f, end)
	}
	if !verdict.isExplicit() || verdict.outcome == Buried {
		err = w.buryAtTimeout(err, causes)
	}
	if !end.buries {
		return err
	}
	for call := range w.calls {
		if call.hasIgnoredFailure() {
			w.resets = append(w.resets, call.resets()...)
		}
	}
	return Bury(err)
}

// buryAtTimeout returns err unless a receive has caused it, whose timeout a retry would only
// replay. The caller holds mu.
func (w *workflow) buryAtTimeout(err error, causes []*seenFailure) error {
	var resets []*pb.Step
	for _, f := range causes {
		if f.receive == nil {
			continue
		} else if w.hasActedOn(f) {
			return Bury(&advised{err, "The handler has acted on that, so a kick does not wait again"})
		}
		resets = append(resets, f.receive.resets()...)
	}
	if resets == nil {
		return err
	}
	w.resets = append(w.resets, resets...)
	return Bury(&advised{err, fmt.Sprint("To wait again, run: holdfast jobs kick ", w.job.ID)})
}

// failedRun describes the error with which a layer has ended.
type failedRun struct {
	causes  []*seenFailure
	retries bool // The handler asks for another run.
	buries  bool // It is the failure of a child.
}

// awaitSentCalls suspends a failing job that has open calls, so that one kick can repeat all that
// fail. The caller holds mu.
func (w *workflow) awaitSentCalls() (suspended bool) {
	var others []*calling
	for call := range w.calls {
		if open, _ := call.unfinished(); open > 0 && !call.lost && !call.cancelled {
			suspended = true
		} else {
			others = append(others, call)
		}
	}
	if suspended {
		for _, call := range others {
			call.cancelled = true
		}
		w.waits = nil
		w.leave()
	}
	return suspended
}

// undoneStep names a cause after which the handler may have undone earlier work, or returns "". The
// caller holds mu.
func (w *workflow) undoneStep(end failedRun) string {
	for _, f := range end.causes {
		if !end.retries && f.receive == nil && w.hasActedOn(f) &&
			w.hasSuccess(w.names[:min(f.before, len(w.names))]) {
			return f.name
		}
	}
	return ""
}

// keepOrReset decides whether the next run sees a failure again. The caller holds mu.
func (w *workflow) keepOrReset(f *seenFailure, end failedRun) {
	isCause := slices.Contains(end.causes, f)
	switch {
	case f.receive != nil:
		if isCause && end.retries {
			for _, row := range f.receive.resets() {
				w.rows.pend(row)
			}
		}
	case f.call != nil && isCause && end.buries:
		w.resets = append(w.resets, f.call.resets()...)
	case f.call != nil:
		if isCause && end.retries {
			for _, row := range f.call.resets() {
				w.rows.pend(row)
			}
		}
	case !isCause && (w.hasActedOn(f) || f.stored && (f.step.record.Next != "" || w.hasLaterSteps())):
		w.pendErrors(func(other *seenFailure) bool { return other == f })
		if end.retries && len(end.causes) == 0 {
			w.warn(warnings.RetryKeepsFailure, "The step is %q.", f.name)
		}
	case f.stored || w.rows.steps[f.name].tries > 0:
		w.rows.pend(resetRow(f.name))
	}
}

func (c *calling) hasIgnoredFailure() bool {
	if c.asked || c.lost || c.cancelled {
		return false
	}
	_, err := c.deliver()
	return err != nil
}

// hasActedOn leaves out calls and timers that the run drops unsent. The caller holds mu.
func (w *workflow) hasActedOn(f *seenFailure) bool {
	return f.next != "" && slices.ContainsFunc(w.names[min(f.before, len(w.names)):],
		func(name string) bool {
			isNamed := func(other *seenFailure) bool { return other.name == name }
			return w.storedAs(name).hasBegun() || slices.ContainsFunc(w.failures, isNamed) ||
				slices.ContainsFunc(w.events, func(e awaitable) bool {
					return e.state().name == name && e.state().delivered
				})
		})
}

// hasSuccess reports whether there could be something to undo. The caller holds mu.
func (w *workflow) hasSuccess(names []string) bool {
	return slices.ContainsFunc(names, func(name string) bool {
		return w.storedAs(name).hasSucceeded()
	})
}

// advised is the reason for a burial, and what a kick would do.
type advised struct {
	cause  error
	advice string
}

func (e *advised) Unwrap() error { return e.cause }

func (e *advised) Error() string { return cut(fmt.Sprint(e.cause), 380) + ". " + e.advice }

func sagaAdvice(step string, job uint64) string {
	return undoAdvice(step, "return holdfast.Retry(err) from the handler", kickOf(job, step))
}

var plainWord = regexp.MustCompile(`^[\w./:@-]+$`)

// kickOf returns the shell command that makes the job forget a failed step or a patch.
func kickOf(job uint64, step string) string {
	if !plainWord.MatchString(step) {
		step = "'" + strings.ReplaceAll(step, "'", `'\''`) + "'"
	}
	return kickCommand(fmt.Sprint(job), step)
}
