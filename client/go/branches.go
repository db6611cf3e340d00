package holdfast

// A goroutine that gets ErrSuspended may pass it to another, which may take it for a failure and
// begin to undo work. So nothing may begin after the first ErrSuspended. To let all branches reach
// their waits before that, a goroutine parks at its wait until the others are quiet.
//
// A branch that still comes late has its step noted in a row, and the job runs again at once. That
// run parks until the step has begun. If it never does, only ErrSuspended has led to it.

import (
	"cmp"
	"slices"
	"time"

	"holdfast.example/holdfast/internal/warnings"
)

const (
	branchTick     = 10 * time.Millisecond
	lateTicksMax   = 100  // Of silence, while a noted step or a patch has not been reached.
	parkedTicksMax = 3000 // A running step may need a lock that a parked goroutine holds.
	lateNamesMax   = 1000 // In one note.
	lateNotesMax   = 100
)

// branches follows the goroutines of one run. The workflow's lock protects it.
type branches struct {
	gate     chan struct{}   // Closing it releases the parked goroutines. Nil: there is none.
	activity int             // Rises whenever a branch does something.
	told     map[branch]bool // They have got ErrSuspended.
	reached  map[string]bool // The noted steps that have begun.
	late     []string        // The steps for the next note.
	line     finishLine
	probe    *branchProbe
}

// tell returns false if the branch is known to have already got ErrSuspended.
func (b *branches) tell(me branch) bool {
	if b.told == nil {
		b.told = map[branch]bool{}
	}
	isNew := !b.told[me]
	b.told[me] = me != unknownBranch
	return isNew
}

func (b *branches) release() {
	if b.gate != nil {
		close(b.gate)
		b.gate = nil
	}
}

// block suspends the job until one of the events ends. The caller holds mu, which it may release.
func (w *workflow) block(events ...awaitable) error {
	if err := w.stopped(); err != nil && !w.isSuspended() {
		return err
	}
	earlier := invalid("future", "belongs to an earlier run of the handler")
	if slices.ContainsFunc(events, func(e awaitable) bool { return e.state().dropped }) {
		return earlier
	}
	me := w.currentBranch()
	if !w.branches.told[me] {
		w.waits = append(w.waits, events...)
	}
	isAlone := me == handlerBranch && w.branches.gate == nil && len(w.rows.late) == 0 &&
		w.branches.line.held == 0 && w.skippedPatch(w.waitsAreOld) == ""
	if w.suspended || isAlone {
		w.suspend()
	} else {
		w.park()
	}
	if w.suspended {
		w.branches.tell(me)
	}
	return cmp.Or[error](w.stopped(), earlier)
}

func (w *workflow) park() {
	b := &w.branches
	if b.activity++; b.gate == nil {
		b.gate = make(chan struct{})
		go w.suspendWhenQuiet(b.gate)
	}
	w.pass(b.gate)
}

// pass releases mu until the gate opens.
func (w *workflow) pass(gate chan struct{}) {
	w.mu.Unlock()
	defer w.mu.Lock()
	<-gate
}

// tick releases mu for a moment.
func (w *workflow) tick() {
	w.mu.Unlock()
	defer w.mu.Lock()
	time.Sleep(branchTick)
}

func (w *workflow) suspendWhenQuiet(gate chan struct{}) {
	b := &w.branches
	isMissing := func(name string) bool { return !b.reached[name] }
	expectsBranch := func() bool {
		return slices.ContainsFunc(w.rows.late, isMissing) || w.skippedPatch(w.waitsAreOld) != ""
	}
	w.mu.Lock()
	defer w.mu.Unlock()
	for ticks, quiet := 0, 0; b.gate == gate; ticks++ {
		if w.stopped() != nil {
			b.release()
		} else if quiet > 0 && !expectsBranch() ||
			quiet == lateTicksMax || ticks == parkedTicksMax || w.job.supervised.Err() != nil {
			w.checkPatches(w.waitsAreOld)
			w.suspend()
		} else {
			before := b.activity
			w.tick()
			if quiet++; b.activity != before || w.running+b.line.held > 0 {
				quiet = 0
			}
		}
	}
}

// arrive notes that the calling goroutine wants to begin a step. The caller holds mu.
func (w *workflow) arrive(name string) {
	b := &w.branches
	b.activity++
	switch {
	case !w.suspended && len(w.rows.late) > 0:
		if b.reached == nil {
			b.reached = map[string]bool{}
		}
		b.reached[name] = true
	case !w.suspended || !b.tell(w.currentBranch()):
	case w.sealed || w.rows.lateNotes >= lateNotesMax || slices.Contains(w.rows.late, name):
		w.warn(warnings.BranchOutOfStep, "The step %q came after the suspension.", name)
	case len(b.late) < lateNamesMax && checkStepName(name) == nil:
		b.late = append(b.late, name)
	}
}
