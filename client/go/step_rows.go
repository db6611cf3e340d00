package holdfast

import (
	"cmp"
	"slices"
	"strconv"
	"strings"

	pb "holdfast.example/holdfast/api/holdfastv1"
)

const (
	stepRowsMax = 20_000 // The server's limit for one job.

	branchesNote = "branches" // The name of a note with steps that came after a suspension.

)

// A position orders results by their log time, and then by their rows.
type position struct {
	micros uint64
	index  int
}

func (p position) before(other position) bool {
	return cmp.Or(cmp.Compare(p.micros, other.micros), cmp.Compare(p.index, other.index)) < 0
}

// storedStep has the rows that count for one name. Each may be nil.
type storedStep struct {
	call, timer, end *pb.Step
	ended, due       position // Of end and timer.
	tries            int      // Its ATTEMPT rows.
	first            int      // Its first row, counted from 1, even if that was reset. 0: none.
	cancelled        bool
	unstored         bool
}

func (s storedStep) isOpenCall() bool { return s.call != nil && s.end == nil }
func (s storedStep) hasBegun() bool   { return s.call != nil || s.timer != nil || s.end != nil }

func (s storedStep) precedes(row int) bool { return s.first > 0 && s.first < row }

func (s storedStep) hasSucceeded() bool {
	return s.end.GetKind() == pb.StepKind_STEP_KIND_VALUE ||
		s.end.GetOutcome() == pb.JobOutcome_JOB_OUTCOME_DONE
}

// isStray reports whether a child has ended that no CALL row names.
func (s storedStep) isStray() bool {
	return s.end.GetKind() == pb.StepKind_STEP_KIND_END && s.call == nil
}

type storedMessage struct {
	row   *pb.Step
	at    position
	taken bool // By a receive of this run.
}

// stepRows is a job's rows, folded by name. Its zero value is empty. It has no lock.
type stepRows struct {
	steps   map[string]storedStep
	count   int        // Of the rows that the server is known to have.
	loaded  int        // Of those, the rows of earlier attempts.
	now     uint64     // The latest log time up to which all rows are known.
	pending []*pb.Step // Folded, but not stored yet.

	messages    []*storedMessage // Without repeats.
	messageIDs  map[string]bool
	receivedIDs []string // Before the restart, or by a predecessor.
	restart     *pb.Step
	hasCleanup  bool
	aborts      int            // The ON_ABORT rows since the restart.
	receives    string         // The text of the last receivesNote.
	awaited     map[string]int // For each name in a receivesNote, as storedStep.first.
	late        []string       // The names in all branchesNotes.
	lateNotes   int

	receiveCount int // From the last receiveCountNote.
}

func textRow(kind pb.StepKind, name, text string) *pb.Step {
	return &pb.Step{Kind: kind, Name: name, Result: &pb.WorkResult{
		Format: pb.ResultFormat_RESULT_FORMAT_TEXT, Value: []byte(text),
	}}
}

func textOf(row *pb.Step) string { return string(row.GetResult().GetValue()) }

// load takes in the rows of earlier attempts.
func (r *stepRows) load(rows []*pb.Step, now uint64) {
	for _, row := range rows {
		r.fold(row)
		r.count++
	}
	r.loaded, r.now = r.count, max(r.now, now)
}

// catchUp takes in the rows that follow the known ones. It skips the kinds that pend has folded.
func (r *stepRows) catchUp(rows []*pb.Step) {
	for _, row := range rows {
		switch row.Kind {
		case pb.StepKind_STEP_KIND_CALL, pb.StepKind_STEP_KIND_END, pb.StepKind_STEP_KIND_TIMER,
			pb.StepKind_STEP_KIND_MESSAGE, pb.StepKind_STEP_KIND_VALUE:
			r.fold(row)
		default:
			if len(row.ReceivedIds) > 0 { // Only the server adds such a row during a run.
				r.fold(row)
			}
		}
		r.count, r.now = r.count+1, max(r.now, row.LogMicros)
	}
}

// pend adds a row that counts at once, and that the next request stores.
func (r *stepRows) pend(row *pb.Step) {
	r.fold(row)
	at := len(r.pending)
	// This step has failed before an unstored patch was reached, so it must not be its follower.
	if row.Kind == pb.StepKind_STEP_KIND_ERROR && slices.ContainsFunc(r.pending, isPatch) {
		at = slices.IndexFunc(r.pending, isPatch)
	}
	r.pending = slices.Insert(r.pending, at, row)
}

func (r *stepRows) takePending() (rows []*pb.Step) {
	rows, r.pending = r.pending, nil
	return rows
}

func (r *stepRows) fold(row *pb.Step) {
	if r.steps == nil {
		r.steps, r.messageIDs = map[string]storedStep{}, map[string]bool{}
		r.awaited = map[string]int{}
	}
	for _, id := range row.ReceivedIds {
		r.receivedIDs, r.messageIDs[id] = append(r.receivedIDs, id), id != ""
	}
	r.now = max(r.now, row.LogMicros)
	step, at := r.steps[row.Name], position{row.LogMicros, r.count}
	switch row.Kind {
	case pb.StepKind_STEP_KIND_RESET:
		step = storedStep{first: step.first, unstored: step.unstored}
		if timeout := row.Name + timeoutSuffix; r.steps[timeout].timer != nil {
			r.steps[timeout] = storedStep{first: r.steps[timeout].first}
		}
	case pb.StepKind_STEP_KIND_CALL:
		step.call = cmp.Or(step.call, row)
	case pb.StepKind_STEP_KIND_TIMER:
		if step.timer == nil { // It comes before all rows that have the time of its deadline.
			step.timer, step.due = row, position{row.DueMicros, r.count - 1<<30}
		}
	case pb.StepKind_STEP_KIND_VALUE, pb.StepKind_STEP_KIND_END, pb.StepKind_STEP_KIND_SLEEP,
		pb.StepKind_STEP_KIND_ERROR, pb.StepKind_STEP_KIND_FIRED, pb.StepKind_STEP_KIND_CHOICE:
		if step.end == nil {
			step.end, step.ended = row, at
		}
	case pb.StepKind_STEP_KIND_ATTEMPT:
		step.tries++
	case pb.StepKind_STEP_KIND_CANCEL:
		step.cancelled = true
	case pb.StepKind_STEP_KIND_NOTE:
		step.unstored = step.unstored || textOf(row) == unstoredNote
		fallthrough
	default:
		r.foldForJob(row, at)
	}
	if step.first == 0 && (step.hasBegun() || step.tries > 0) {
		step.first = r.count + 1
	}
	r.steps[row.Name] = step
}

// foldForJob takes in a row whose name is not that of a step.
func (r *stepRows) foldForJob(row *pb.Step, at position) {
	switch kind := row.Kind; {
	case kind == pb.StepKind_STEP_KIND_MESSAGE && !r.messageIDs[row.MessageId]:
		r.messageIDs[row.MessageId] = row.MessageId != ""
		r.messages = append(r.messages, &storedMessage{row: row, at: at})
	case kind == pb.StepKind_STEP_KIND_RESTART:
		r.restart = row
	case kind == pb.StepKind_STEP_KIND_ON_ABORT:
		if r.hasCleanup = true; row.Name != carriedAbort {
			r.aborts++
		}
	case kind == pb.StepKind_STEP_KIND_NOTE && row.Name == receivesNote:
		r.receives = textOf(row)
		for name := range strings.SplitSeq(r.receives, "\n") {
			r.awaited[name] = cmp.Or(r.awaited[name], at.index+1)
		}
	case kind == pb.StepKind_STEP_KIND_NOTE && row.Name == receiveCountNote:
		r.receiveCount, _ = strconv.Atoi(textOf(row))
	case kind == pb.StepKind_STEP_KIND_NOTE && row.Name == branchesNote:
		r.late = append(r.late, strings.Split(textOf(row), "\n")...)
		r.lateNotes++
	}
}

// openCalls also counts the calls that this run has not made.
func (r *stepRows) openCalls() (count int) {
	for _, step := range r.steps {
		if step.isOpenCall() {
			count++
		}
	}
	return count
}
