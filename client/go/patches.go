package holdfast

// During a deployment or after a rollback, code without a patch can get a job that has entered it.
// Such a run starts nothing, and leaves the job to another worker. All methods of this file need
// the workflow's lock, unless they take it.

import (
	"cmp"
	"errors"
	"fmt"
	"slices"
	"strconv"
	"strings"
	"time"

	pb "holdfast.example/holdfast/api/holdfastv1"
	"holdfast.example/holdfast/internal/warnings"
)

// patchGuard finds out whether a run has skipped a patch. Its zero value has no patches.
type patchGuard struct {
	unreached []enteredPatch // In the order of their rows.
	firstSkip int            // The row at which the present series of skips begins.
	skipsAge  time.Duration
	doubted   string   // The text of the latest doubtedNote.
	guess     string   // The first patch that the run decided while behind, until it catches up.
	disputed  string   // A patch that this run has called and another has not, until it catches up.
	stored    int      // The number of rows when the run began.
	stopRow   *pb.Step // The only row that a stopped run stores. Nil: the run has not stopped.
}

// An enteredPatch was true in an earlier run.
type enteredPatch struct {
	name      string
	row       int        // Counted from 1, as storedStep.first is.
	followers []*pb.Step // It is enough to reach these, so that the call of Patched can be removed.
	wasPassed bool       // A worker without that call has gone on from it.
}

// guardPatches takes the rows of earlier attempts, both as a list and folded.
func guardPatches(job *pb.Job, rows []*pb.Step, folded *stepRows, round string) patchGuard {
	guard := patchGuard{firstSkip: len(rows), stored: len(rows)}
	var note *pb.Step
	for i, row := range rows {
		if isPatch(row) && folded.steps[row.Name].end == row && textOf(row) == "true" {
			patch := enteredPatch{row.Name, i + 1, followersIn(rows[i+1:], round), false}
			patch.wasPassed = slices.ContainsFunc(rows[i+1:], func(later *pb.Step) bool {
				return later.Name == passedNote && textOf(later) == row.Name
			})
			guard.unreached = append(guard.unreached, patch)
		} else if row.Kind == pb.StepKind_STEP_KIND_NOTE && row.Name == skippedNote {
			note = row
		} else if row.Kind == pb.StepKind_STEP_KIND_NOTE && row.Name == doubtedNote {
			guard.doubted = textOf(row)
		}
	}
	if note != nil {
		var attempt, first uint64
		_, err := fmt.Sscan(textOf(note), &attempt, &first)
		if err == nil && attempt+1 == uint64(job.Attempts) && first < uint64(len(rows)) {
			guard.firstSkip = int(first)
			guard.skipsAge = time.Duration(job.LogMicros-rows[first].LogMicros) * time.Microsecond
		}
	}
	return guard
}

func isPatch(row *pb.Step) bool {
	return row.Kind == pb.StepKind_STEP_KIND_CHOICE && strings.HasPrefix(row.Name, patchPrefix)
}

// followersIn takes the rows after a patch, and returns its follower and the notes about receives
// before that. Such a note is not enough, because its receive may have begun before the patch.
func followersIn(rows []*pb.Step, round string) (followers []*pb.Step) {
	var earlier []string
	for _, row := range rows {
		switch name := row.Name; row.Kind {
		case pb.StepKind_STEP_KIND_VALUE, pb.StepKind_STEP_KIND_ERROR, pb.StepKind_STEP_KIND_ATTEMPT,
			pb.StepKind_STEP_KIND_CALL, pb.StepKind_STEP_KIND_SLEEP, pb.StepKind_STEP_KIND_TIMER,
			pb.StepKind_STEP_KIND_CHOICE:
			if !isPatch(row) && !slices.Contains(earlier, stemOf(name, round)) {
				return append(followers, row)
			}
		case pb.StepKind_STEP_KIND_NOTE:
			if name == earlierNote {
				earlier = append(earlier, strings.Split(textOf(row), "\n")...)
			} else if name == receiveCountNote || name == receivesNote && textOf(row) != "" {
				followers = append(followers, row)
			}
		}
	}
	return followers
}

// stemOf returns the handler's name for a row, up to its first bracket.
func stemOf(name, round string) string {
	name, _, _ = strings.Cut(name, "[")
	return strings.TrimSuffix(strings.TrimSuffix(name, timeoutSuffix), round)
}

func patchRow(name string, isEntered bool) *pb.Step {
	row := textRow(pb.StepKind_STEP_KIND_CHOICE, name, strconv.FormatBool(isEntered))
	row.Result.Format = pb.ResultFormat_RESULT_FORMAT_JSON
	return row
}

// decidePatch takes a patch without a row. The job may be old, or may have begun without the call.
func (w *workflow) decidePatch(name string) {
	g, isEntered := &w.patches, !w.hasLaterSteps()
	if !isEntered {
		g.guess = cmp.Or(g.guess, name)
		isEntered = g.isOnTrial()
	}
	if w.rows.pend(patchRow(name, isEntered)); isEntered {
		w.noteEarlierNames()
	}
}

// isOnTrial reports whether a patch is true only because its false branch has missed stored rows.
func (g *patchGuard) isOnTrial() bool { return g.guess != "" && g.guess == g.doubted }

// noteEarlierNames follows a new true patch. It lists what will get its row after the patch,
// although code without the patch reaches it too.
func (w *workflow) noteEarlierNames() {
	rowless := map[string]bool{}
	for _, e := range w.events {
		switch e := e.(type) {
		case *calling: // The children of a map have their own names.
			_, unsent := e.unfinished()
			rowless[e.name] = unsent == 0
		case *receiving:
			rowless[e.name] = true
		}
	}
	var names []string
	for _, name := range slices.Backward(w.names) {
		hasRow := w.rows.steps[name].hasBegun() || w.rows.steps[name+w.job.round].hasBegun()
		line := stemOf(name, w.job.round)
		if !hasRow && !rowless[name] && len(names) < earlierNamesMax && !slices.Contains(names, line) {
			names = append(names, line)
		}
	}
	if slices.Reverse(names); len(names) > 0 {
		w.rows.pend(textRow(pb.StepKind_STEP_KIND_NOTE, earlierNote, strings.Join(names, "\n")))
	}
}

func (g *patchGuard) reach(name string) {
	g.unreached = slices.DeleteFunc(g.unreached, func(p enteredPatch) bool {
		if p.name == name && p.wasPassed {
			g.disputed = cmp.Or(g.disputed, name)
		}
		return p.name == name
	})
}

// confirmPatches drops the doubts of a run that has reached all that is stored.
func (w *workflow) confirmPatches() {
	if g := &w.patches; g.guess+g.disputed != "" && !w.hasLaterSteps() {
		g.guess, g.disputed = "", ""
	}
}

func (w *workflow) hasReached(follower *pb.Step) bool {
	switch {
	case follower.Kind != pb.StepKind_STEP_KIND_NOTE:
		return w.hasUsed(follower.Name)
	case follower.Name == receiveCountNote:
		var count int
		_, _ = fmt.Sscan(textOf(follower), &count) // Without a number, there is nothing to reach.
		return w.receiveCount() >= count
	}
	isAhead := func(name string) bool { return !w.asked[name] }
	return !slices.ContainsFunc(strings.Split(textOf(follower), "\n"), isAhead)
}

// skippedPatch returns a patch that the run would skip if it went on, or "". isOld reports whether
// all that the run is about to do has a row before the given one, as after a kick.
func (w *workflow) skippedPatch(isOld func(row int) bool) string {
	g := &w.patches
	isAhead := func(row *pb.Step) bool { return !w.hasReached(row) }
	for len(g.unreached) > 0 && !slices.ContainsFunc(g.unreached[0].followers, isAhead) {
		if patch := g.unreached[0]; !patch.wasPassed {
			w.rows.pend(textRow(pb.StepKind_STEP_KIND_NOTE, passedNote, patch.name))
		}
		g.unreached = g.unreached[1:]
	}
	if w.confirmPatches(); w.fatal != nil {
		return ""
	}
	// What precedes the first of these patches also precedes the others.
	if len(g.unreached) > 0 && !isOld(g.unreached[0].row) {
		return g.unreached[0].name
	} else if g.guess == "" && g.disputed != "" && !isOld(g.stored+1) {
		return g.disputed
	}
	return g.guess
}

// atEnd is the isOld of a run that returns or restarts.
func atEnd(int) bool { return false }

// waitsAreOld is the isOld of a suspension.
func (w *workflow) waitsAreOld(row int) bool {
	isNew := func(e awaitable) bool { return !w.isOld(e, row) }
	return !slices.ContainsFunc(w.waits, isNew) && w.startsAreOld(row)
}

// startsAreOld covers the calls and timers that the next request would start.
func (w *workflow) startsAreOld(row int) bool {
	return !slices.ContainsFunc(w.events, func(e awaitable) bool {
		var starts bool
		switch e := e.(type) {
		case *calling:
			_, unsent := e.unfinished()
			starts = unsent > 0
		case *timer:
			starts = !w.rows.steps[e.name].hasBegun()
		case *receiving:
			starts = !e.settled && e.timeout != nil && !w.rows.steps[e.timeout.name].hasBegun()
		}
		return starts && !e.state().cancelled && !w.isOld(e, row)
	})
}

func (w *workflow) isOld(e awaitable, row int) bool {
	switch e := e.(type) {
	case *calling:
		return !slices.ContainsFunc(e.children, func(child *pb.Child) bool {
			step := w.rows.steps[child.Step]
			return step.end == nil && !step.precedes(row)
		})
	case *receiving:
		first, wasAwaited := w.rows.awaited[e.wanted]
		return wasAwaited && first < row
	}
	return w.rows.steps[e.state().name].precedes(row)
}

// checkPatches ends a run that has skipped a patch.
func (w *workflow) checkPatches(isOld func(row int) bool) {
	name := w.skippedPatch(isOld)
	if name == "" {
		return
	}
	g, patch := &w.patches, strings.TrimPrefix(name, patchPrefix)
	if w.rows.pending = nil; name == g.guess {
		if g.stopRow = textRow(pb.StepKind_STEP_KIND_NOTE, doubtedNote, name); g.isOnTrial() {
			g.stopRow = patchRow(name, false)
		}
		again := Snooze(0)
		again.cause = fmt.Errorf("the job is replayed with the other branch of the patch %q", patch)
		w.abort(again)
		return
	} else if name == g.disputed {
		w.abort(Bury(errors.New(disputedAdvice(patch, kickOf(w.job.ID, name)))))
		return
	}
	series := fmt.Sprint(w.job.lease.job.Attempts, g.firstSkip)
	g.stopRow = textRow(pb.StepKind_STEP_KIND_NOTE, skippedNote, series)
	w.warn(warnings.PatchSkipped, "The patch of job %d is %q.", w.job.ID, patch)
	if g.skipsAge >= skipsLastMax {
		w.abort(Bury(errors.New(skippedAdvice(patch, kickOf(w.job.ID, name)))))
		return
	}
	later := Snooze(min(max(g.skipsAge, skipDelayMin), skipDelayMax))
	later.cause = fmt.Errorf("the job waits for a worker whose code has the patch %q", patch)
	w.abort(later)
}

// checkPatchesBefore returns nil if the function of a running step may begin. In case of doubt it
// waits, because another goroutine may be on its way to the patch.
func (w *workflow) checkPatchesBefore(step string) error {
	w.mu.Lock()
	defer w.mu.Unlock()
	isOld := func(row int) bool { return w.rows.steps[step].precedes(row) && w.startsAreOld(row) }
	for ticks := 0; ticks < lateTicksMax && w.skippedPatch(isOld) != ""; ticks++ {
		w.tick()
	}
	if w.checkPatches(isOld); w.fatal != nil {
		return w.stopped()
	}
	return nil
}
