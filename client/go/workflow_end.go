package holdfast

import (
	"cmp"
	"context"
	"fmt"
	"slices"
	"time"

	pb "holdfast.example/holdfast/api/holdfastv1"
	"holdfast.example/holdfast/internal/warnings"
)

// runPoint is how far a run had come when a layer began.
type runPoint struct {
	names, events, failures, aborts int
	refusal                         error
}

func (w *workflow) point() runPoint {
	w.mu.Lock()
	defer w.mu.Unlock()
	return runPoint{len(w.names), len(w.events), len(w.failures), len(w.aborts), w.refusal}
}

// rollBack forgets a failed run, so that middleware can repeat it with the same names.
func (w *workflow) rollBack(to runPoint) {
	w.mu.Lock()
	defer w.mu.Unlock()
	if w.suspended || w.broken {
		return
	}
	w.confirmPatches()
	// Middleware may run several layers at once, so another one may have gone further back.
	events := min(to.events, len(w.events))
	for _, e := range w.events[events:] {
		e.state().dropped = true
		w.leaveLine(e)
		if r, isReceive := e.(*receiving); isReceive && r.message != nil {
			r.message.taken = false
		}
	}
	w.names, w.events = w.names[:min(to.names, len(w.names))], w.events[:events]
	w.aborts, w.waits, w.refusal = w.aborts[:min(to.aborts, len(w.aborts))], nil, to.refusal
	w.check.ranToEnd = false
	w.branches.release()
	clear(w.used)
	for _, name := range w.names {
		w.used[name] = 1
	}
}

// conclude returns what a layer's ending means for the workflow.
func (w *workflow) conclude(ctx context.Context, err error, since runPoint) error {
	if ctx.Err() == nil {
		err = w.leftOver(err, since)
	}
	if mark := w.mark(); mark != nil || err == nil {
		return mark
	}
	return w.judge(err, since)
}

// mark returns the verdict that no longer depends on the handler, or nil.
func (w *workflow) mark() error {
	w.mu.Lock()
	defer w.mu.Unlock()
	if w.fatal != nil {
		return *w.fatal
	} else if w.isSuspended() {
		return ErrSuspended
	}
	return nil
}

// leftOver returns err, or else why a layer that has returned nil is not done.
func (w *workflow) leftOver(err error, since runPoint) error {
	// A retry or snooze puts off the check of all errors but its causes, whose steps it would repeat.
	verdict := verdictOf(err)
	putsOff := verdict.isExplicit() && (verdict.outcome == Failed || verdict.outcome == Snoozed)
	var causes []*seenFailure
	if putsOff {
		causes = w.causesOf(err, since)
	}
	w.mu.Lock()
	defer w.mu.Unlock()
	for _, f := range w.failures[min(since.failures, len(w.failures)):] {
		if f.next == "" && w.stopped() == nil && (!putsOff || slices.Contains(causes, f)) {
			w.checkPath(f)
		}
	}
	if err != nil {
		return err
	} else if w.fatal != nil || w.suspended || w.refusal != nil {
		return w.stopped()
	}
	return w.finishCalls()
}

// finishCalls returns nil if the handler leaves no wait and no failure behind. The caller holds mu.
func (w *workflow) finishCalls() error {
	for _, f := range w.failures { // An incomplete error may have led the handler to a restart.
		if f.next == "" {
			w.checkPath(f)
		}
	}
	if w.fatal != nil {
		return w.stopped()
	}
	if w.branches.line.held > 0 && w.check.branchEnded {
		w.warn(warnings.ReplayMayDiffer, "The handler ended after only some of its goroutines.")
	}
	if len(w.waits) > 0 {
		w.warn(warnings.BranchOutOfStep, "A goroutine still waits for %q.", w.waits[0].state().name)
		w.checkPatches(atEnd)
		w.suspend()
		return w.stopped()
	}
	for call := range w.calls {
		if !call.lost && !call.cancelled && !hasEnded(call) {
			w.checkPatches(atEnd)
			w.leave()
			return w.stopped()
		}
	}
	for call := range w.calls {
		if call.hasIgnoredFailure() {
			return call.failure
		}
	}
	return nil
}

// leave suspends a job whose handler is at its end, and cancels all that ends with the handler. The
// caller holds mu.
func (w *workflow) leave() {
	for _, e := range w.events {
		if _, isCall := e.(*calling); !isCall || e.state().lost {
			e.state().cancelled = true
		}
	}
	w.returned = true
	w.suspend()
}

// beginRun returns the mark. Without one, the handler may run.
func (w *workflow) beginRun() error {
	w.mu.Lock()
	w.resets = nil
	w.mu.Unlock()
	return w.mark()
}

// endRun takes what the handler itself has returned.
func (w *workflow) endRun(err error) {
	isDone := OutcomeOf(err) == Done
	w.mu.Lock()
	defer w.mu.Unlock()
	w.check.ranToEnd = isDone && !w.suspended
}

// close waits for the running steps, and lets their goroutines name what they would do next.
func (w *workflow) close() {
	w.mu.Lock()
	w.closed = true
	hasBranches := w.suspended && w.running > 0
	w.mu.Unlock()
	if w.storing.Wait(); hasBranches {
		time.Sleep(branchTick)
	}
}

// mustStoreFirst reports whether rows are pending that the attempt's last request could lose.
func (w *workflow) mustStoreFirst(verdict Verdict) bool {
	w.mu.Lock()
	defer w.mu.Unlock()
	// Middleware may end a job whose handler has failed, or has not run.
	if w.closed = true; verdict.outcome == Done && w.check.ranToEnd || w.patches.isOnTrial() {
		w.checkPatches(atEnd)
	}
	switch {
	case w.broken:
		return false
	case w.patches.stopRow != nil:
		w.rows.pending = []*pb.Step{w.patches.stopRow}
	case w.fatal != nil || !w.suspended && verdict.outcome != Done:
		w.pendErrors(handledErrors)
	case w.suspended && w.restart == nil && w.loneSleep() == nil, !w.suspended && !w.checksMessagesAtEnd():
		return false
	default: // The server ignores these requests if a message has arrived meanwhile.
		w.pendErrors(allErrors)
	}
	return len(w.rows.pending) > 0
}

// overrule returns the attempt's verdict, and the request if the workflow needs a Complete for it.
func (w *workflow) overrule(verdict Verdict) (Verdict, *pb.CompleteRequest) {
	failed := verdict.outcome == Buried &&
		(childFailedIn(verdict.cause) != nil || wraps(verdict.cause, ErrReceiveTimeout))
	w.sending.Lock()
	defer w.sending.Unlock()
	w.mu.Lock()
	defer w.mu.Unlock()
	w.sealed = true
	if w.fatal == nil && (w.isSuspended() || verdict.outcome == Done) {
		w.checkOrder()
	}
	switch {
	case w.fatal != nil:
		return *w.fatal, nil
	case w.isSuspended():
		return Verdict{outcome: Suspended}, w.suspension()
	case w.suspended:
		return verdictOf(w.refusal), nil
	case verdict.outcome == Suspended:
		return Retry(fmt.Errorf("the handler returned %q, but waits for nothing", ErrSuspended)), nil
	case failed && len(w.resets) > 0:
		return verdict, &pb.CompleteRequest{Mode: pb.CompleteMode_COMPLETE_MODE_BURY, Steps: w.resets}
	case verdict.outcome == Done && w.checksMessagesAtEnd():
		return verdict, &pb.CompleteRequest{
			SeenSteps: uint32(w.rows.count), UnreadRows: w.unreadRows(),
			UnreadMessages: cmp.Or(w.unread(), new(uint32)),
		}
	}
	return verdict, nil
}
