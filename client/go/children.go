package holdfast

import (
	"cmp"
	"context"
	"crypto/sha256"
	"encoding/hex"
	"errors"
	"fmt"
	"slices"
	"strings"
	"sync/atomic"

	"google.golang.org/protobuf/proto"

	pb "holdfast.example/holdfast/api/holdfastv1"
	"holdfast.example/holdfast/internal/jobspec"
	"holdfast.example/holdfast/internal/limits"
	"holdfast.example/holdfast/internal/warnings"
)

const (
	suspensionBytesMax = 15 << 20
	queueInNameMax     = 180    // Leaves room for a counter and an index.
	stepRowsMax        = 20_000 // The server's limit for one job.
)

// A CallOption is [StepName], [WaitOnFailure], or any [JobOption] except those for deduplication.
type CallOption interface{ applyTo(*callSettings) }

type callSettings struct {
	name          *string
	waitOnFailure bool
	job           []JobOption
}

type callOption func(*callSettings)

func (o callOption) applyTo(s *callSettings) { o(s) }
func (o JobOption) applyTo(s *callSettings)  { s.job = append(s.job, o) }

// StepName names a call, whose data may then differ between runs. As for a [Step], a run may use
// the name only once. Default: the name of the queue, with a counter if that is in use.
func StepName(name string) CallOption {
	return callOption(func(s *callSettings) { s.name = &name })
}

// WaitOnFailure keeps a failed child buried. Its parent waits until someone kicks or cancels it.
func WaitOnFailure() CallOption {
	return callOption(func(s *callSettings) { s.waitOnFailure = true })
}

// Future is the result of a [Call] or a [Map]. It is safe for concurrent use.
type Future[R any] struct {
	call   *calling
	err    error
	decode func() (R, error)
}

// Result does not block. While a child is unfinished, it suspends the job for all unfinished calls
// of this run, and returns [ErrSuspended]. If a child has failed, it returns a [*ChildFailed].
func (f *Future[R]) Result() (none R, _ error) {
	if f.err != nil {
		return none, f.err
	}
	if err := f.call.await(); err != nil {
		return none, err
	}
	return f.decode()
}

// Call names a child job whose result has the type R. It does no I/O: the child is added when the
// job is suspended, which also happens if the handler returns nil before the child has ended. The
// child inherits the job's group and priority, unless the options set others.
//
// A call without a [StepName] must have the same encoded data in each run, or the attempt fails. So
// name the calls if your codec is not deterministic. Unnamed calls are numbered in their order, so
// also name those that different goroutines make to one queue.
//
// [Future.Result] returns any error in the arguments. Such an error stops all further steps and
// calls, and fails the job even if the handler returns nil.
func Call[R any](
	ctx context.Context, job AnyJob, queue string, data any, options ...CallOption,
) *Future[R] {
	call, err := job.raw().call(ctx, "Call", queue, []any{data}, options)
	return &Future[R]{call, err, func() (result R, _ error) {
		err := decodeStep(job.raw().client.codec, call.ends[0], &result)
		return result, err
	}}
}

// Map is like [Call], with one child for each item. The steps are named NAME[0], NAME[1] and so on.
// The results are in the order of the items, and are available once all children have ended. More
// than 1,000 children, or 15 MiB of them, run in several rounds. A job has room for 10,000 calls,
// and is buried before it sends a map that does not fit.
func Map[R, T any](
	ctx context.Context, job AnyJob, queue string, items []T, options ...CallOption,
) *Future[[]R] {
	data := make([]any, len(items))
	for i, item := range items {
		data[i] = item
	}
	call, err := job.raw().call(ctx, "Map", queue, data, options)
	return &Future[[]R]{call, err, func() ([]R, error) {
		results := make([]R, len(call.ends))
		for i, end := range call.ends {
			if err := decodeStep(job.raw().client.codec, end, &results[i]); err != nil {
				return nil, err
			}
		}
		return results, nil
	}}
}

// ChildFailed is the error of a child that has ended without a result.
//
// If the handler returns it, even wrapped, the job is buried without retries. The same happens if
// the handler returns nil and has never asked for that result. A kick then repeats the failed
// calls, except those whose errors the handler has received and not returned.
type ChildFailed struct {
	Step    string
	Queue   string
	ChildID uint64
	Outcome string // "failed", "cancelled", "expired", or "lost" for a result that was not kept.

	Type, Message, Stack string // Of the child's last failure, if it had one.

	All []*ChildFailed // All failed children of the Call or Map, beginning with the first.
}

// Error names the step, the queue and the cause.
func (e *ChildFailed) Error() string {
	text := fmt.Sprintf("the step %q in the queue %q ended as %s", e.Step, e.Queue, e.Outcome)
	if len(e.All) > 1 {
		text += fmt.Sprintf(" (one of %d failed items)", len(e.All))
	}
	if cause := cmp.Or(e.Message, e.Type); cause != "" {
		text += ": " + cause
	}
	return text
}

// failureIn returns nil if the row that decides a step has its result.
func failureIn(end *pb.Step, queue string) *ChildFailed {
	outcome, cause := strings.TrimPrefix(end.Outcome.String(), "JOB_OUTCOME_"), end.Failure
	if end.Result.GetFormat() == pb.ResultFormat_RESULT_FORMAT_LOST {
		outcome, cause = "lost", &pb.FailureReport{Message: string(end.Result.Value)}
	} else if end.Kind != pb.StepKind_STEP_KIND_END || end.Outcome == pb.JobOutcome_JOB_OUTCOME_DONE {
		return nil
	}
	return &ChildFailed{
		Step: end.Name, Queue: queue, ChildID: end.ChildId, Outcome: strings.ToLower(outcome),
		Type: cause.GetType(), Message: cause.GetMessage(), Stack: cause.GetStack(),
	}
}

// childFailedIn and wraps survive an Unwrap method that panics.
func childFailedIn(err error) (found *ChildFailed) {
	_ = catch(func() error { found, _ = errors.AsType[*ChildFailed](err); return nil })
	return found
}

func wraps(err, target error) (found bool) {
	_ = catch(func() error { found = errors.Is(err, target); return nil })
	return found
}

// calling is one Call or Map. Once it is in its workflow, only asked changes.
type calling struct {
	w          *workflow
	ends       []*pb.Step // Of the children that have ended.
	unfinished []*pb.Child
	failure    *ChildFailed // Of the first child that has failed, or nil.
	asked      atomic.Bool  // The handler has received the failure.
}

func (j *RawJob) call(
	ctx context.Context, function, queue string, data []any, options []CallOption,
) (*calling, error) {
	w, err := workflowOf(j, function)
	if err != nil {
		return nil, err
	}
	inherit := func(spec *pb.JobSpec) error {
		spec.Group, spec.Priority = j.Group, proto.Uint32(j.Priority)
		return nil
	}
	settings := callSettings{job: []JobOption{inherit}}
	for _, option := range options {
		if option != nil {
			option.applyTo(&settings)
		}
	}
	name, explicit := cut(queue, queueInNameMax), settings.name != nil
	if explicit {
		name = *settings.name
	}
	children, err := j.client.newChildren(ctx, queue, data, settings)
	w.mu.Lock()
	defer w.mu.Unlock()
	if err != nil {
		return nil, w.refuse(fmt.Errorf("the call %q is invalid: %w", name, err))
	}
	if name, err = w.begin(ctx, function, name, explicit); err != nil {
		return nil, err
	}
	for i, child := range children {
		if child.Step = name; function == "Map" {
			if child.Step, err = w.claim(fmt.Sprintf("%s[%d]", name, i), explicit); err != nil {
				return nil, err
			}
		}
	}
	return w.addCall(children)
}

func (c *Client) newChildren(
	ctx context.Context, queue string, data []any, settings callSettings,
) ([]*pb.Child, error) {
	if violation := jobspec.CheckQueue(queue); violation != nil {
		return nil, violated(violation)
	}
	ctx = warnings.Tolerate(ctx) // Children are added by a completion.
	children := make([]*pb.Child, len(data))
	for i, one := range data {
		spec, err := c.jobSpec(ctx, queue, one, settings.job)
		if err != nil {
			return nil, err
		}
		if spec.DedupKey != "" {
			return nil, invalid("dedup_key", "cannot be set for a child, which has only one parent")
		}
		if violation := jobspec.Check(spec); violation != nil {
			return nil, violated(violation)
		}
		children[i] = &pb.Child{Queue: queue, Job: spec, WaitOnFailure: settings.waitOnFailure}
		if settings.name == nil {
			sum := sha256.Sum256(spec.Body)
			children[i].Digest = hex.EncodeToString(sum[:8])
		}
	}
	return children, nil
}

// addCall matches the children with the stored steps. The caller holds mu.
func (w *workflow) addCall(children []*pb.Child) (*calling, error) {
	call := &calling{w: w}
	var failures []*ChildFailed
	for _, child := range children {
		stored := w.stored[child.Step]
		if old := stored.call.GetDigest(); old != "" && child.Digest != "" && old != child.Digest {
			return nil, w.refuse(fmt.Errorf("the call %q has other data than in an earlier run: "+
				"code outside steps must give the same data each time; "+
				"compute the data in a Step, or give each call its own distinct StepName", child.Step))
		}
		if stored.call != nil {
			child.Queue, child.Resend = stored.call.Queue, true
		}
		if stored.end == nil {
			call.unfinished = append(call.unfinished, child)
		} else if failure := failureIn(stored.end, child.Queue); failure != nil {
			failures = append(failures, failure)
		} else {
			call.ends = append(call.ends, stored.end)
		}
	}
	if len(failures) > 0 {
		// A copy, so that the error has no cycle, which would break encoders and loggers.
		first := *failures[0]
		first.All, call.failure = failures, &first
	}
	w.calls = append(w.calls, call)
	return call, nil
}

// await returns nil if all children have results.
func (c *calling) await() error {
	c.w.mu.Lock()
	defer c.w.mu.Unlock()
	if err := c.w.refuseInsideStep(context.Background(), "Result"); err != nil {
		return err
	}
	if len(c.unfinished) > 0 {
		if c.w.stopped() == nil && !c.w.suspendForChildren() {
			return invalid("future", "belongs to an earlier run of the handler")
		}
		return c.w.stopped()
	}
	if c.failure == nil {
		return nil
	}
	c.asked.Store(true)
	return c.failure
}

// suspendForChildren sets the mark, or buries a job whose calls cannot fit. It returns false if all
// calls have ended. The caller holds mu.
func (w *workflow) suspendForChildren() bool {
	var open, unsent []*pb.Child
	for _, call := range w.calls {
		for _, child := range call.unfinished {
			if child.Resend {
				open = append(open, child)
			} else {
				unsent = append(unsent, child)
			}
		}
	}
	// The server checks only one round, so it would run the earlier rounds in vain.
	rows := int(w.rows) + len(open) + 2*len(unsent)
	if len(unsent) > 0 && rows > stepRowsMax && w.suspension == nil {
		verdict := Bury(fmt.Errorf("the job's calls would give it %d rows of steps, but the limit is "+
			"%d, and a call takes two; nest maps, so that each child maps a part", rows, stepRowsMax))
		w.fatal = cmp.Or(w.fatal, &verdict)
		return true
	}
	children, bytes := slices.Concat(open, unsent), 0
	for i, child := range children {
		if bytes += proto.Size(child); i == limits.ChildrenMax || i > 0 && bytes > suspensionBytesMax {
			children = children[:i]
			break
		}
	}
	if len(children) > 0 && w.suspension == nil {
		w.suspension = &pb.CompleteRequest{
			Mode: pb.CompleteMode_COMPLETE_MODE_SUSPEND, Children: children,
		}
	}
	return len(children) > 0
}
