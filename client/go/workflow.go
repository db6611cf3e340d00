package holdfast

import (
	"cmp"
	"context"
	"errors"
	"strconv"
	"strings"
	"sync"
	"time"
	"unicode/utf8"

	pb "holdfast.example/holdfast/api/holdfastv1"
	"holdfast.example/holdfast/internal/limits"
	"holdfast.example/holdfast/internal/warnings"
)

// How long a job waits after its steps could not be read or stored.
const stepsRetryDelay = 2 * time.Second

// ErrSuspended means that the job waits for children, timers or messages. Return it from the
// handler, which later runs again from the top.
//
// The job is suspended whatever the handler or middleware then returns, and even after a panic, a
// timeout or a stop. From then on, [Call], [Map], [Step] and [Sleep] do nothing but report this
// error again. Deferred functions run at each suspension.
//
// The waits of several goroutines run side by side. Wait for all your goroutines before you return
// this error.
var ErrSuspended error = Verdict{
	outcome: Suspended, cause: errors.New("holdfast: the job is suspended"),
}

// AnyJob is a [*Job] or a [*RawJob]. For a workflow, it must come from [Handle].
type AnyJob interface{ raw() *RawJob }

func (j *RawJob) raw() *RawJob { return j }

// workflow holds the steps and events of one attempt. It is safe for concurrent use, and runs no
// code of the user but the logger while it holds mu.
type workflow struct {
	job     *RawJob
	resends bool // The open children may be lost.

	storing sync.WaitGroup // The steps that are running or being stored.
	sending sync.Mutex     // Held while rows are stored. It comes before mu.

	mu       sync.Mutex
	rows     stepRows
	names    []string       // Of this run, in order.
	used     map[string]int // For each of the names, the highest counter that was tried.
	events   []awaitable
	waits    []awaitable  // The handler can go on when one of these ends.
	line     []*receiving // Those that may take a message, in order.
	failures []*seenFailure
	aborts   []*pb.FollowUp
	restart  *pb.Step
	resets   []*pb.Step // To be stored if a ChildFailed buries the job.
	branches branches
	check    replayCheck
	patches  patchGuard
	repeats  repeatedEffects
	asked    map[string]bool // The names that the handler has given to Receive.

	running       int // The count of storing.
	handlerMoves  int // Rises when the handler's goroutine works beside a running step.
	handlerInStep bool
	progressed    bool // A value was stored, so the job's earlier failures no longer count.
	returned      bool // The handler has only its calls left to wait for.
	closed        bool // The handler has returned.
	sealed        bool // The attempt's outcome is fixed.
	broken        bool // A request has failed, so the rows are unknown.

	// Each of these stops further steps and calls. They are in the order of their precedence.
	fatal     *Verdict // It decides the attempt.
	suspended bool
	refusal   error // It fails the job if the handler returns nil.
}

func workflowOf(job AnyJob, function string) (*workflow, error) {
	j := job.raw()
	if j.attempt == nil {
		return nil, j.refuse(invalid("job", "must come from Handle to use %s: "+
			"HandleJobs cannot suspend a job, and workflows are not modelled for NewJob", function))
	}
	return &j.attempt.flow, nil
}

func (w *workflow) warn(kind warnings.Kind, format string, args ...any) {
	w.job.client.warn(w.job.Queue, newWarning(kind, format, args...))
}

// storedAs returns the rows of a step or call that this run has named. The caller holds mu.
func (w *workflow) storedAs(name string) storedStep {
	return cmp.Or(w.rows.steps[name+w.job.round], w.rows.steps[name])
}

// hasUsed takes the name of a row. The caller holds mu.
func (w *workflow) hasUsed(name string) bool {
	return w.used[name] > 0 || w.used[strings.TrimSuffix(name, w.job.round)] > 0
}

func (w *workflow) isSuspended() bool { return w.suspended && !w.broken }

// abort ends the attempt with a verdict, whatever the handler does. The caller holds mu.
func (w *workflow) abort(verdict Verdict) {
	if w.fatal == nil || verdict.settled {
		w.fatal = &verdict
	}
}

// stopped returns why no step or call may begin, or nil. The caller holds mu.
func (w *workflow) stopped() error {
	switch {
	case w.fatal != nil:
		return w.fatal.cause
	case w.isSuspended():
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

// admit returns nil if the handler may do what has this name. The caller holds mu.
func (w *workflow) admit(ctx context.Context, function, name string) error {
	w.arrive(name)
	return cmp.Or(w.stopped(), w.refuseInsideStep(ctx, function))
}

// admitIfValid also takes the error in the function's arguments, or nil. The caller holds mu.
func (w *workflow) admitIfValid(ctx context.Context, function, name string, wrong error) error {
	if wrong != nil {
		return w.refuse(wrong)
	}
	return w.admit(ctx, function, name)
}

// begin admits a step, race or event, and returns its unique name. The caller holds mu.
func (w *workflow) begin(
	ctx context.Context, function, name string, explicit bool,
) (_ string, err error) {
	if !explicit {
		name = w.unusedName(name)
	}
	if err := w.admit(ctx, function, name); err != nil {
		return "", err
	}
	if name, err = w.claim(name, true); err != nil {
		return "", err
	}
	w.checkRace(name)
	w.goOn(name)
	return name, w.stopped()
}

// beginEvent also checks the options. The caller holds mu.
func (w *workflow) beginEvent(
	ctx context.Context, function, automatic string, s callSettings,
) (eventState, error) {
	if err := s.check(function); err != nil {
		_ = w.refuse(err) // Then begin returns it.
	}
	name, err := w.begin(ctx, function, *cmp.Or(s.name, &automatic), s.name != nil)
	return eventState{w: w, name: name}, err
}

// unusedName adds a counter to a name that this run has used. The caller holds mu.
func (w *workflow) unusedName(name string) string {
	unique := name
	for w.used[unique] > 0 {
		w.used[name]++
		unique = name + "#" + strconv.Itoa(w.used[name])
	}
	return unique
}

// claim uses a name. An explicit one gets no counter, because a counter follows timing and would
// swap the results of goroutines. The caller holds mu.
func (w *workflow) claim(name string, explicit bool) (string, error) {
	if explicit && w.used[name] > 0 {
		return "", w.refuse(invalid("name", "%q is used twice in one run: each step, call, map and "+
			"sleep needs a distinct name; put the loop's index or the item's id into the name", name))
	}
	if w.used == nil {
		w.used = map[string]int{}
	}
	name = w.unusedName(name)
	if err := checkStepName(name); err != nil {
		return "", w.refuse(err)
	}
	w.used[name], w.names = 1, append(w.names, name)
	return name, nil
}

func checkStepName(name string) error {
	isControl := func(r rune) bool { return r < ' ' || r == 0x7f }
	if name == "" || len(name) > limits.StepNameBytesMax || !utf8.ValidString(name) ||
		strings.ContainsFunc(name, isControl) {
		return invalid("step", "%.80q must have 1 to %d bytes of UTF-8, "+
			"without control characters", name, limits.StepNameBytesMax)
	}
	return nil
}
