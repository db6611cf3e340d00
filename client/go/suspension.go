package holdfast

import (
	"cmp"
	"fmt"
	"slices"
	"strings"

	"google.golang.org/protobuf/proto"

	pb "holdfast.example/holdfast/api/holdfastv1"
	"holdfast.example/holdfast/internal/limits"
)

// This file turns the state of a run into requests. All its methods need the workflow's lock.

const (
	suspensionBytesMax = 15 << 20
	notedMessagesMax   = 10
	longAgoMicros      = 1 // As a wake time, it makes the job ready at once.
)

// outgoing collects what the events of a run ask of the server.
type outgoing struct {
	timers   []*pb.Step
	children []*pb.Child
	cancels  []*pb.ChildRef
	room     int // For new children.
	bytes    int
}

// add returns false if the child must wait for a later round.
func (o *outgoing) add(child *pb.Child) bool {
	if !child.Resend && o.room <= 0 {
		return false
	}
	if o.bytes += proto.Size(child); len(o.children) > 0 && o.bytes > suspensionBytesMax {
		return false
	}
	if o.children = append(o.children, child); !child.Resend {
		o.room--
	}
	return true
}

// wakeNeeds collects the earliest events at which a handler could go on. 0 means none.
type wakeNeeds struct {
	rows     int
	micros   uint64
	messages []string
}

func leastSet[N int | uint64](a, b N) N { return min(cmp.Or(a, b), cmp.Or(b, a)) }

// suspend sets the mark, after which nothing begins.
func (w *workflow) suspend() {
	if !w.suspended {
		w.checkRoom()
	}
	w.suspended = true
	w.branches.release()
}

// checkRoom buries a job whose calls cannot fit. The server checks only one round, so it would run
// the earlier rounds in vain.
func (w *workflow) checkRoom() {
	var open, unsent int
	for call := range w.calls {
		itsOpen, itsUnsent := call.unfinished()
		open, unsent = open+itsOpen, unsent+itsUnsent
	}
	if rows := w.rows.count + open + 2*unsent; unsent > 0 && rows > stepRowsMax {
		w.abort(Bury(fmt.Errorf("the job's calls would give it %d rows of steps, but the limit is "+
			"%d, and a call takes two; nest maps, so that each child maps a part", rows, stepRowsMax)))
	}
}

// startEvents adds to out, which may have resent children.
func (w *workflow) startEvents(out *outgoing) {
	if len(w.events) == 0 {
		return
	}
	out.room = limits.ChildrenMax - w.rows.openCalls()
	for _, e := range w.events {
		e.start(out)
	}
}

// cancelChild cancels an open child, unless an earlier request has done so.
func (w *workflow) cancelChild(name string, out *outgoing) {
	step := w.rows.steps[name]
	if !step.cancelled {
		w.rows.pend(&pb.Step{Kind: pb.StepKind_STEP_KIND_CANCEL, Name: name})
	}
	isListed := func(ref *pb.ChildRef) bool { return ref.Step == name }
	if !step.cancelled || w.resends && !slices.ContainsFunc(out.cancels, isListed) {
		out.cancels = append(out.cancels, &pb.ChildRef{Step: name, Queue: step.call.Queue})
	}
}

// loneSleep returns the sleep that is all that the job waits for, or nil.
func (w *workflow) loneSleep() *timer {
	if len(w.waits) != 1 || len(w.branches.late) > 0 {
		return nil
	}
	t, _ := w.waits[0].(*timer)
	if t == nil || !t.isSleep || w.rows.steps[t.name].hasBegun() {
		return nil
	}
	isOpen := func(e awaitable) bool { return e != t && !isVoid(e) && !hasEnded(e) }
	if slices.ContainsFunc(w.events, isOpen) || w.rows.openCalls() > 0 {
		return nil
	}
	return t
}

// suspension returns the request that suspends or restarts the job.
func (w *workflow) suspension() *pb.CompleteRequest {
	request := &pb.CompleteRequest{
		Mode: pb.CompleteMode_COMPLETE_MODE_SUSPEND, SeenSteps: uint32(w.rows.count),
		Progress: w.job.tail.progress.Load(), UnreadMessages: w.unread(),
	}
	w.pendErrors(allErrors)
	if w.restart != nil && w.rows.openCalls() == 0 {
		request.Steps, request.UnreadRows = w.restartRows(), w.unreadRows()
		return request
	}
	w.warnOfRepeats()
	var out outgoing
	if w.resends {
		for call := range w.calls {
			call.resend(&out)
		}
	}
	sleep := w.loneSleep()
	w.startEvents(&out)
	if sleep != nil {
		w.noteMessages(nil)
		request.Delay = sleep.delay
		request.Steps = append(w.rows.takePending(),
			&pb.Step{Kind: pb.StepKind_STEP_KIND_SLEEP, Name: sleep.name, Delay: sleep.delay})
	} else {
		request.Wait = w.wait(&out)
		request.Steps = append(w.rows.takePending(), out.timers...)
	}
	request.Children, request.Cancel = out.children, out.cancels
	return request
}

// wait returns when the job should wake once the server has got out.
func (w *workflow) wait(out *outgoing) *pb.Wait {
	wait := &pb.Wait{OpenChildren: uint32(w.rows.openCalls())}
	if w.restart != nil {
		for name, step := range w.rows.steps {
			if step.isOpenCall() {
				w.cancelChild(name, out)
			}
		}
		return wait
	}
	for _, row := range callRows(out.children) {
		w.rows.fold(row)
	}
	var wake wakeNeeds
	for _, e := range w.waits {
		// A row may have arrived while the step of another goroutine was running.
		if e.needs(&wake); hasEnded(e) {
			wake.micros = longAgoMicros
		}
	}
	if w.returned && len(w.waits) == 0 {
		for call := range w.calls {
			if open, _ := call.unfinished(); !call.cancelled {
				wake.rows += open
			}
		}
	}
	for call := range w.calls {
		call.needsUnasked(&wake)
	}
	if late := w.branches.late; len(late) > 0 {
		w.rows.pend(textRow(pb.StepKind_STEP_KIND_NOTE, branchesNote, strings.Join(late, "\n")))
		wake.micros = longAgoMicros
	}
	w.noteMessages(wake.messages)
	// Without a number, a worker that lacks knows_waits can still run the job.
	if wait.WakeAtMicros = wake.micros; len(wake.messages) > 0 || wake.rows < w.rows.openCalls() {
		wait.WakeAfter = uint32(wake.rows)
	}
	return wait
}

// noteMessages lets `holdfast why` name the awaited messages, and Patched see how far the job is.
func (w *workflow) noteMessages(names []string) {
	if count := w.receiveCount(); len(names) > 0 && count > max(w.rows.receiveCount, 1) {
		w.rows.pend(textRow(pb.StepKind_STEP_KIND_NOTE, receiveCountNote, fmt.Sprint(count)))
	}
	names = slices.Compact(slices.Sorted(slices.Values(names)))
	text := strings.Join(names[:min(len(names), notedMessagesMax)], "\n")
	if text != w.rows.receives {
		w.rows.pend(textRow(pb.StepKind_STEP_KIND_NOTE, receivesNote, text))
	}
}

func (w *workflow) receiveCount() (count int) {
	for _, e := range w.events {
		if _, isReceive := e.(*receiving); isReceive {
			count++
		}
	}
	return count
}

// callRows returns the rows that the server adds for new children.
func callRows(children []*pb.Child) (rows []*pb.Step) {
	for _, child := range children {
		rows = append(rows, &pb.Step{
			Kind: pb.StepKind_STEP_KIND_CALL, Name: child.Step, Queue: child.Queue, Digest: child.Digest,
		})
	}
	return rows
}
