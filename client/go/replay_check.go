package holdfast

import (
	"slices"

	"holdfast.example/holdfast/internal/warnings"
)

// replayCheck warns of a handler that may depend on what no row stores: the order in which its
// goroutines end, or the lost parts of an error. All of this file needs the workflow's lock.
type replayCheck struct {
	hasBranches bool // A goroutine other than the handler's has got a result.
	branchEnded bool // It has got the latest result, and the handler has not gone on since.
}

func (c *replayCheck) gotResult(inBranch bool) {
	c.hasBranches, c.branchEnded = c.hasBranches || inBranch, inBranch
}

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

// checkSkippedSteps is for the last run. It stays silent if only new code can have skipped a step.
func (w *workflow) checkSkippedSteps() {
	mayDiffer := w.check.hasBranches || slices.ContainsFunc(w.failures, (*seenFailure).isIncomplete)
	if mayDiffer && w.hasLaterSteps() {
		w.warn(warnings.ReplayMayDiffer, "Job %d has skipped steps of an earlier run.", w.job.ID)
	}
}
