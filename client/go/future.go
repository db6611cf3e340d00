package holdfast

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"

	pb "holdfast.example/holdfast/api/holdfastv1"
)

// ErrFutureCancelled is the result of a [Timer] or [Receive] after [Future.Cancel].
var ErrFutureCancelled = errors.New("holdfast: the handler has cancelled this wait")

// An awaitable is an event: a call, map, timer or receive of one run. Its methods need the
// lock of its workflow.
type awaitable interface {
	state() *eventState
	// endedAt returns false while it has no result.
	endedAt() (position, bool)
	// deliver makes its result final, and returns the result's rows. It must have ended.
	deliver() ([]*pb.Step, error)
	// start adds what the server must get so that it begins or stops.
	start(*outgoing)
	// needs adds what could end it.
	needs(*wakeNeeds)
}

type eventState struct {
	w         *workflow
	name      string
	won       []string // The names of the races that it has won.
	lost      bool     // It has lost a First.
	cancelled bool
	delivered bool
	dropped   bool // Its run has failed, and middleware may have begun another.
}

func (s *eventState) state() *eventState { return s }

func hasEnded(e awaitable) bool {
	_, ended := e.endedAt()
	return ended
}

// isVoid reports whether e will never end. A cancelled call still does.
func isVoid(e awaitable) bool {
	_, isCall := e.(*calling)
	return e.state().cancelled && !isCall
}

// Future is the result of a [Call], [Map], [Timer] or [Receive]. It is safe for concurrent use.
type Future[R any] struct {
	awaitable awaitable // Unless err is set.
	err       error
	decode    func([]*pb.Step) (R, error)
}

// AnyFuture is a [*Future] of any type.
type AnyFuture interface {
	Cancel()
	source() (awaitable, error)
}

func (f *Future[R]) source() (awaitable, error) { return f.awaitable, f.err }

// singleFuture decodes the one row that an event delivers.
func singleFuture[R any](job AnyJob, e awaitable, err error) *Future[R] {
	return &Future[R]{e, err, func(rows []*pb.Step) (result R, _ error) {
		err := decodeStep(job.raw().client.codec, rows[0], &result)
		return result, err
	}}
}

// Result returns the result. If there is none yet, it suspends the job and returns [ErrSuspended].
// It blocks only to let the handler's other goroutines reach their own waits. If a child has
// failed, it returns a [*ChildFailed].
func (f *Future[R]) Result() (none R, _ error) {
	if f.err != nil {
		return none, f.err
	}
	rows, err := f.awaitable.state().w.await(f.awaitable)
	if err != nil {
		return none, err
	}
	return f.decode(rows)
}

// Cancel stops a timer, a receive, or the children of a call with their descendants. It does not
// block, and the future can then no longer fail the job. The Result of a call still waits for the
// child's end, which may be a success.
func (f *Future[R]) Cancel() {
	if f.err != nil {
		return
	}
	s := f.awaitable.state()
	s.w.mu.Lock()
	defer s.w.mu.Unlock()
	if s.w.admit(context.Background(), "Cancel", s.name+":cancel") == nil && !s.delivered {
		s.cancelled = true
	}
}

func (w *workflow) await(e awaitable) ([]*pb.Step, error) {
	w.mu.Lock()
	defer w.mu.Unlock()
	if err := w.refuseInsideStep(context.Background(), "Result"); err != nil {
		return nil, err
	}
	if isVoid(e) {
		return nil, ErrFutureCancelled
	}
	if w.lineUp(e); !hasEnded(e) {
		return nil, w.block(e)
	}
	e.state().delivered = true
	rows, err := e.deliver()
	inBranch := !isBelow(runHandler)
	if inBranch {
		w.crossLine(e)
	}
	w.check.gotResult(inBranch)
	if call, isCall := e.(*calling); isCall && err != nil && !call.asked {
		call.asked = true
		w.release(&seenFailure{name: call.failure.Step, err: err, call: call})
	} else if r, isReceive := e.(*receiving); isReceive && err != nil {
		if r.failure == nil {
			r.failure = err
			w.release(&seenFailure{name: r.name, err: err, receive: r})
		}
		return nil, r.failure
	}
	return rows, err
}

// First returns the future that ends first, even if it has failed. Until one ends, it returns
// [ErrSuspended]. The winner is stored, so use First in place of a select. The name is as for a
// [Step], or "" for an automatic one.
//
// The losers go on, and the handler can wait for them again. They never fail the job, and are
// cancelled when the handler returns. A [Receive] that loses takes no message.
func First(ctx context.Context, job AnyJob, name string, futures ...AnyFuture) (AnyFuture, error) {
	w, err := workflowOf(job, "First")
	if err != nil {
		return nil, err
	}
	w.mu.Lock()
	defer w.mu.Unlock()
	if name, err = w.begin(ctx, "First", cmp.Or(name, "first"), name != ""); err != nil {
		return nil, err
	}
	events := make([]awaitable, len(futures))
	for i, future := range futures {
		if events[i], err = future.source(); err != nil {
			return nil, err
		} else if events[i].state().w != w {
			return nil, w.refuse(invalid("futures", "must belong to this run of the job"))
		}
		w.lineUp(events[i])
	}
	winner, err := w.race(name, slices.DeleteFunc(slices.Clone(events), isVoid))
	if err != nil {
		return nil, err
	}
	for _, e := range events {
		if e != winner {
			e.state().lost = true
			w.leaveLine(e)
		}
	}
	return futures[slices.Index(events, winner)], nil
}

// race returns the stored winner, or else chooses one. The caller holds mu.
func (w *workflow) race(name string, runners []awaitable) (winner awaitable, _ error) {
	if len(runners) == 0 {
		return nil, w.refuse(invalid("futures", "of %q need one that is not cancelled", name))
	}
	choice := w.rows.steps[name].end
	if choice != nil {
		runners = slices.DeleteFunc(runners, func(e awaitable) bool {
			return e.state().name != textOf(choice)
		})
		if len(runners) == 0 {
			return nil, w.refuse(fmt.Errorf("%.200q has won %q in an earlier run, but is no longer "+
				"among its futures; give each future a StepName that stays the same", textOf(choice), name))
		}
	}
	var earliest position
	for _, e := range runners {
		if at, ended := e.endedAt(); ended && (winner == nil || at.before(earliest)) {
			winner, earliest = e, at
		}
	}
	if winner == nil {
		return nil, w.block(runners...)
	}
	winner.state().delivered, winner.state().won = true, append(winner.state().won, name)
	_, _ = winner.deliver() // The handler gets a failure only from Result.
	if call, isCall := winner.(*calling); isCall {
		call.delivered = false // Cancel can still dismiss a failure.
	}
	if choice == nil {
		w.rows.pend(textRow(pb.StepKind_STEP_KIND_CHOICE, name, winner.state().name))
	}
	return winner, nil
}
