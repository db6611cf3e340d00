package holdfast

import (
	"cmp"

	"holdfast.example/holdfast/internal/warnings"
)

// replayCheck warns of a handler that depends on what no row stores, such as the order in which its
// goroutines end. All of this file needs the workflow's lock.
type replayCheck struct {
	branchEnded bool // A goroutine has got the latest result, and the handler has not gone on since.
	ranToEnd    bool // The handler has succeeded.
}

func (c *replayCheck) gotResult(inBranch bool) { c.branchEnded = inBranch }

// checkRace warns if the handler goes on between the ends of two goroutines, as after a select.
func (w *workflow) checkRace(name string) {
	if !w.check.branchEnded || !isBelow(runHandler) {
		return
	}
	hasLosers := w.branches.line.held > 0 && !w.rows.steps[name].hasBegun()
	if w.check.branchEnded = false; hasLosers || w.running+len(w.waits) > 0 {
		w.warn(warnings.ReplayMayDiffer,
			"The handler went on to %q after only some of its goroutines had ended.", name)
	}
}

// checkOrder warns if the run has passed over a finished step or call, and another has taken its
// place. Merely adding or removing one is harmless.
func (w *workflow) checkOrder() {
	if w.rows.loaded == 0 || len(w.branches.late) > 0 { // A late goroutine has more to replay.
		return
	}
	passed := map[int]string{} // By their first rows.
	for name, step := range w.rows.steps {
		if step.hasSucceeded() && !step.isStray() && !w.hasUsed(name) {
			passed[step.first] = name
		}
	}
	if len(passed) == 0 {
		return
	}
	used := map[int]bool{}
	for _, name := range w.names {
		used[w.storedAs(name).first] = true
	}
	before := 0
	for _, name := range w.names {
		first, old := w.storedAs(name).first, ""
		isLast := first > w.rows.loaded && (w.check.ranToEnd || w.restart != nil)
		// Any name that the run has used among these rows came after this one.
		rejoins := false
		for row := before + 1; row < first; row++ {
			old, rejoins = cmp.Or(old, passed[row]), rejoins || used[row]
		}
		if old != "" && (isLast || rejoins) {
			w.warn(warnings.ReplayLeftPath, "Job %d has run %q in place of %q.", w.job.ID, name, old)
			return
		}
		before = max(before, first)
	}
}
