package holdfast

import (
	"cmp"
	"context"
	"crypto/sha256"
	"encoding/hex"
	"errors"
	"fmt"
	"slices"
	"strconv"
	"strings"

	"google.golang.org/protobuf/proto"

	pb "holdfast.example/holdfast/api/holdfastv1"
	"holdfast.example/holdfast/internal/jobspec"
	"holdfast.example/holdfast/internal/warnings"
)

// Call names a child job whose result has the type R. It does no I/O: the child is added at the
// next step or suspension. If the handler returns nil first, the job still waits for the child. The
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
	return singleFuture[R](job, call, err)
}

// Map is like [Call], with one child for each item. The steps are named NAME[0], NAME[1] and so on.
// The results are in the order of the items, and are available once all children have ended. More
// than 1,000 children, or 15 MiB of them, run in several rounds. A job has room for 10,000 calls,
// and is buried before it sends a map that does not fit.
//
// Without an [ItemKey], the list must have the same length and order in each run.
func Map[R, T any](
	ctx context.Context, job AnyJob, queue string, items []T, options ...CallOption,
) *Future[[]R] {
	data := make([]any, len(items))
	for i, item := range items {
		data[i] = item
	}
	call, err := job.raw().call(ctx, "Map", queue, data, options)
	return &Future[[]R]{call, err, func(ends []*pb.Step) ([]R, error) {
		results := make([]R, len(ends))
		for i, end := range ends {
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
// calls, except those whose errors the handler has received and not returned. If it has
// gone on to undo earlier work, only [Retry] or [Client.KickStep] repeats the call.
type ChildFailed struct {
	Step    string
	Queue   string
	ChildID uint64
	Outcome string // "failed", "cancelled", "expired", "timeout", or "lost" for a result not kept.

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

// childFailedIn and matches survive an Unwrap method that panics.
func childFailedIn(err error) (found *ChildFailed) {
	_ = catch(func() error { found, _ = errors.AsType[*ChildFailed](err); return nil })
	return found
}

func matches(err, target error) (found bool) {
	_ = catch(func() error { found = errors.Is(err, target); return nil })
	return found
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
	settings, automatic := settingsOf(options), cut(queue, automaticNameBytesMax)
	settings.job = slices.Insert(settings.job, 0, inherit)
	call := &calling{children: []*pb.Child{{Queue: queue}}}
	if function == "Map" || settings.name == nil || !w.hasFinished(*settings.name) {
		call.children, err = j.client.newChildren(ctx, queue, data, settings)
	}
	if err == nil {
		err = labelChildren(call.children, data, function, settings)
	}
	w.mu.Lock()
	defer w.mu.Unlock()
	if err != nil {
		name := *cmp.Or(settings.name, &automatic)
		return nil, w.refuse(fmt.Errorf("the call %q is invalid: %w", name, err))
	}
	if call.eventState, err = w.beginEvent(ctx, function, automatic, settings); err != nil {
		return nil, err
	}
	return call, w.addCall(call, function, settings)
}

func (w *workflow) hasFinished(call string) bool {
	w.mu.Lock()
	defer w.mu.Unlock()
	return w.rows.steps[call+w.job.round].end != nil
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
	}
	return children, nil
}

// labelChildren sets each child's digest, and the part of its name that follows the call's.
func labelChildren(children []*pb.Child, data []any, function string, s callSettings) error {
	for i, child := range children {
		if s.key != nil {
			key, err := s.key(data[i])
			if child.Step = "[" + key + "]"; err != nil {
				return err
			}
			continue
		}
		if s.name == nil || function == "Map" {
			sum := sha256.Sum256(child.Job.Body)
			child.Digest = hex.EncodeToString(sum[:8])
		}
		if function == "Map" {
			if child.Step = "[" + strconv.Itoa(i) + "]"; s.name != nil {
				child.Digest += "/" + strconv.Itoa(len(children))
			}
		}
	}
	return nil
}

// addCall names the children, and matches them with the stored steps. The caller holds mu.
func (w *workflow) addCall(call *calling, function string, s callSettings) (err error) {
	for _, child := range call.children {
		name := call.name
		if function == "Map" {
			if name, err = w.claim(name+child.Step, s.name != nil || s.key != nil); err != nil {
				return err
			}
		}
		child.Step = name + w.job.round
		w.job.passPath(child.Job, name)
		sent := w.rows.steps[child.Step].call
		if sent == nil {
			continue
		}
		child.Queue, child.Resend = sent.Queue, true
		old := hashIn(sent.Digest)
		if s.name == nil && s.key == nil && old != "" && old != child.Digest {
			return w.refuse(fmt.Errorf("the call %q has other data than in an earlier run: "+
				"code outside steps must give the same data each time; "+
				"compute the data in a Step, or give each call its own distinct StepName", name))
		}
	}
	if function == "Map" && s.name != nil && s.key == nil {
		if err := w.checkNamedMap(call); err != nil {
			return err
		}
	}
	if call.timeout, err = w.timeoutOf(call.name+w.job.round, s.timeout); err != nil {
		return err
	}
	call.window, w.events = *cmp.Or(s.window, new(int)), append(w.events, call)
	return nil
}

// passPath gives a child the base of its step keys, unless it can derive that or has no room.
func (j *RawJob) passPath(child *pb.JobSpec, name string) {
	if child == nil || j.ParentID == 0 && j.round == "" {
		return
	}
	if child.Attributes == nil {
		child.Attributes = map[string]string{}
	}
	if child.Attributes[pathAttribute] = j.StepKey(name); jobspec.Check(child) != nil {
		delete(child.Attributes, pathAttribute)
	}
}

// hashIn takes a digest, which is HASH or, in a named map, HASH/LENGTH.
func hashIn(digest string) string {
	hash, _, _ := strings.Cut(digest, "/")
	return hash
}

// checkNamedMap fails if results would go to the wrong items. The caller holds mu.
func (w *workflow) checkNamedMap(call *calling) error {
	first := w.rows.steps[call.name+"[0]"+w.job.round].call.GetDigest()
	_, length, hasLength := strings.Cut(first, "/")
	var gone []string
	come := map[string]bool{}
	for _, child := range call.children {
		old, now := hashIn(w.rows.steps[child.Step].call.GetDigest()), hashIn(child.Digest)
		if old != now {
			if come[now] = true; old != "" {
				gone = append(gone, old)
			}
		}
	}
	shifted := hasLength && length != strconv.Itoa(len(call.children)) ||
		slices.ContainsFunc(gone, func(hash string) bool { return come[hash] })
	if shifted {
		return w.refuse(fmt.Errorf("the list of the map %q has another length or order than in an "+
			"earlier run; build the list in a Step, or identify its items with ItemKey", call.name))
	} else if len(gone) > 0 {
		w.warn(warnings.MapDataChanged, "The map is %q.", call.name)
	}
	return nil
}
