package holdfast

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"strconv"
	"strings"
	"sync"
	"time"
	"unicode/utf8"

	pb "holdfast.example/holdfast/api/holdfastv1"
	"holdfast.example/holdfast/internal/limits"
)

// How long a job waits after its steps could not be read or stored.
const stepsRetryDelay = 2 * time.Second

// ErrSuspended means that the job waits for its children or sleeps. Return it from the handler,
// which later runs again from the top.
//
// The job is suspended whatever the handler or middleware then returns, and even after a panic, a
// timeout or a stop. From then on, [Call], [Map], [Step] and [Sleep] do nothing but report this
// error again. Deferred functions run at each suspension.
var ErrSuspended error = Verdict{
	outcome: Suspended, cause: errors.New("holdfast: the job is suspended"),
}

// AnyJob is a [*Job] or a [*RawJob]. For a workflow, it must come from [Handle].
type AnyJob interface{ raw() *RawJob }

func (j *RawJob) raw() *RawJob { return j }

// workflow holds the steps and calls of one attempt. Its zero value suits a job without steps. It
// is safe for concurrent use, and runs no code of the user while it holds mu.
type workflow struct {
	storing sync.WaitGroup // The steps that are running or being stored.

	mu      sync.Mutex
	stored  map[string]storedStep
	rows    uint32         // Read or added.
	names   []string       // Of this run, in order.
	used    map[string]int // For each of the names, the highest counter that was tried.
	calls   []*calling
	running int  // The count of storing.
	closed  bool // The handler has returned.

	// Each of these stops further steps and calls. They are in the order of their precedence.
	fatal      *Verdict            // It buries the job.
	suspension *pb.CompleteRequest // The mark.
	refusal    error               // It fails the job if the handler returns nil.

	resets []*pb.Step // To be stored if a ChildFailed buries the job.
}

// storedStep has the rows that count for one name. Either may be nil.
type storedStep struct{ call, end *pb.Step }

func workflowOf(job AnyJob, function string) (*workflow, error) {
	j := job.raw()
	if j.attempt == nil {
		return nil, j.refuse(invalid("job", "must come from Handle to use %s: "+
			"HandleJobs cannot suspend a job, and workflows are not modelled for NewJob", function))
	}
	return &j.attempt.flow, nil
}

// fold takes in stored rows.
func (w *workflow) fold(rows ...*pb.Step) {
	w.mu.Lock()
	defer w.mu.Unlock()
	if w.stored == nil {
		w.stored = map[string]storedStep{}
	}
	w.rows += uint32(len(rows))
	for _, row := range rows {
		step := w.stored[row.Name]
		switch row.Kind {
		case pb.StepKind_STEP_KIND_RESET:
			step = storedStep{}
		case pb.StepKind_STEP_KIND_CALL:
			step.call = cmp.Or(step.call, row)
		case pb.StepKind_STEP_KIND_VALUE, pb.StepKind_STEP_KIND_END, pb.StepKind_STEP_KIND_SLEEP:
			step.end = cmp.Or(step.end, row)
		}
		w.stored[row.Name] = step
	}
}

// stopped returns why no step or call may begin, or nil. The caller holds mu.
func (w *workflow) stopped() error {
	switch {
	case w.fatal != nil:
		return w.fatal.cause
	case w.suspension != nil:
		return ErrSuspended
	case w.refusal == nil && w.closed:
		return invalid("job", "has no more steps after its handler has returned")
	}
	return w.refusal
}

// refuse returns the error with which the run now stops. The caller holds mu.
func (w *workflow) refuse(err error) error {
	w.refusal = cmp.Or(w.refusal, err)
	return w.stopped()
}

// begin admits a step, call or sleep, and returns its unique name. The caller holds mu.
func (w *workflow) begin(
	ctx context.Context, function, name string, explicit bool,
) (string, error) {
	if err := cmp.Or(w.stopped(), w.refuseInsideStep(ctx, function)); err != nil {
		return "", err
	}
	return w.claim(name, explicit)
}

// claim adds a counter to an automatic name that this run has used. An explicit name gets none,
// because a counter follows timing and would swap the results of goroutines. The caller holds mu.
func (w *workflow) claim(name string, explicit bool) (string, error) {
	if explicit && w.used[name] > 0 {
		return "", w.refuse(invalid("name", "%q is used twice in one run: each step, call, map and "+
			"sleep needs a distinct name; put the loop's index or the item's id into the name", name))
	}
	if w.used == nil {
		w.used = map[string]int{}
	}
	unique := name
	for w.used[unique] > 0 {
		w.used[name]++
		unique = name + "#" + strconv.Itoa(w.used[name])
	}
	isControl := func(r rune) bool { return r < ' ' || r == 0x7f }
	if unique == "" || len(unique) > limits.StepNameBytesMax || !utf8.ValidString(unique) ||
		strings.ContainsFunc(unique, isControl) {
		return "", w.refuse(invalid("step", "%.80q must have 1 to %d bytes of UTF-8, "+
			"without control characters", unique, limits.StepNameBytesMax))
	}
	w.used[unique], w.names = 1, append(w.names, unique)
	return unique, nil
}

// runPoint is how far a run had come when a layer began.
type runPoint struct {
	names, calls int
	refusal      error
}

func (w *workflow) point() runPoint {
	w.mu.Lock()
	defer w.mu.Unlock()
	return runPoint{len(w.names), len(w.calls), w.refusal}
}

// rollBack forgets a failed run, so that middleware can repeat it with the same names.
func (w *workflow) rollBack(to runPoint) {
	w.mu.Lock()
	defer w.mu.Unlock()
	// Middleware may run several layers at once, so another one may have gone further back.
	w.names, w.calls = w.names[:min(to.names, len(w.names))], w.calls[:min(to.calls, len(w.calls))]
	w.refusal = to.refusal
	clear(w.used)
	for _, name := range w.names {
		w.used[name] = 1
	}
}

// conclude returns what a layer's ending means for the workflow.
func (w *workflow) conclude(ctx context.Context, err error) error {
	failed := childFailedIn(err) != nil
	if verdict := verdictOf(err); verdict.isExplicit() && verdict.outcome != Buried {
		failed = false
	}
	var resets []*pb.Step
	if failed {
		resets = w.resetsFor(err)
	} else if err == nil && ctx.Err() == nil {
		if err = w.leftOver(); childFailedIn(err) != nil {
			failed, resets = true, w.resetsFor(err)
		}
	}
	w.mu.Lock()
	defer w.mu.Unlock()
	switch {
	case w.fatal != nil:
		return Bury(w.fatal.cause)
	case w.suspension != nil:
		return ErrSuspended
	case failed:
		w.resets = append(w.resets, resets...)
		return Bury(err)
	}
	return err
}

// leftOver returns why a layer that has returned nil is not done, or nil.
func (w *workflow) leftOver() error {
	w.mu.Lock()
	defer w.mu.Unlock()
	if w.refusal != nil || w.suspendForChildren() {
		return w.stopped()
	}
	for _, call := range w.calls {
		if call.failure != nil && !call.asked.Load() {
			return call.failure
		}
	}
	return nil
}

// resetsFor returns a row for each failed child, unless the handler has survived its failure.
func (w *workflow) resetsFor(ending error) (rows []*pb.Step) {
	w.mu.Lock()
	calls := slices.Clone(w.calls)
	w.mu.Unlock()
	for _, call := range calls {
		if call.failure == nil {
			continue
		}
		endsRun := func(item *ChildFailed) bool { return wraps(ending, item) }
		if !call.asked.Load() || endsRun(call.failure) ||
			slices.ContainsFunc(call.failure.All, endsRun) {
			for _, item := range call.failure.All {
				rows = append(rows, &pb.Step{Kind: pb.StepKind_STEP_KIND_RESET, Name: item.Step})
			}
		}
	}
	return rows
}

// beginRun returns false if the attempt's outcome no longer depends on the handler.
func (w *workflow) beginRun() bool {
	w.mu.Lock()
	defer w.mu.Unlock()
	w.resets = nil
	return w.fatal == nil && w.suspension == nil
}

func (w *workflow) close() {
	w.mu.Lock()
	defer w.mu.Unlock()
	w.closed = true
}

// overrule returns the attempt's verdict, and the request if the workflow needs a Complete for it.
func (w *workflow) overrule(verdict Verdict) (Verdict, *pb.CompleteRequest) {
	failed := verdict.outcome == Buried && childFailedIn(verdict.cause) != nil
	w.mu.Lock()
	defer w.mu.Unlock()
	w.closed = true
	switch {
	case w.fatal != nil:
		return *w.fatal, nil
	case w.suspension != nil:
		w.suspension.SeenSteps = w.rows
		return Verdict{outcome: Suspended}, w.suspension
	case verdict.outcome == Suspended:
		return Retry(fmt.Errorf("the handler returned %q, but waits for nothing", ErrSuspended)), nil
	case failed && len(w.resets) > 0:
		return verdict, &pb.CompleteRequest{Mode: pb.CompleteMode_COMPLETE_MODE_BURY, Steps: w.resets}
	}
	return verdict, nil
}
