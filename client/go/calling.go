package holdfast

import (
	"math"

	pb "holdfast.example/holdfast/api/holdfastv1"
)

// calling is the event of one Call or Map.
type calling struct {
	eventState
	children []*pb.Child
	window   int    // The most children that may be open. 0: all.
	timeout  *timer // Nil: none.

	failure *ChildFailed // Of the first child that has failed. Set by deliver.
	asked   bool         // The handler has received the failure.
}

// calls iterates over the calls and maps of this run. The caller holds mu.
func (w *workflow) calls(yield func(*calling) bool) {
	for _, e := range w.events {
		if call, isCall := e.(*calling); isCall && !yield(call) {
			return
		}
	}
}

// unfinished counts the children that have been sent, and those that will be.
func (c *calling) unfinished() (open, unsent int) {
	for _, child := range c.children {
		if step := c.w.rows.steps[child.Step]; step.isOpenCall() {
			open++
		} else if step.end == nil && !c.cancelled {
			unsent++
		}
	}
	return open, unsent
}

func (c *calling) endedAt() (last position, _ bool) {
	for _, child := range c.children {
		switch step := c.w.rows.steps[child.Step]; {
		case step.end == nil && (step.call != nil || !c.cancelled):
			return last, false
		case step.end == nil:
			last.micros = math.MaxUint64
		case last.before(step.ended):
			last = step.ended
		}
	}
	return last, true
}

// deliver also works before all children have ended, to find the failures so far.
func (c *calling) deliver() (ends []*pb.Step, _ error) {
	var failures []*ChildFailed
	for _, child := range c.children {
		step := c.w.rows.steps[child.Step]
		if step.end == nil {
			if c.cancelled && step.call == nil {
				failures = append(failures,
					&ChildFailed{Step: child.Step, Queue: child.Queue, Outcome: "cancelled"})
			}
		} else if failure := failureIn(step.end, child.Queue); failure != nil {
			due, isDue := c.timeout.endedAt()
			if failure.Outcome == "cancelled" && isDue && due.before(step.ended) {
				failure.Outcome = "timeout"
			}
			failures = append(failures, failure)
		}
		ends = append(ends, step.end)
	}
	if len(failures) == 0 {
		return ends, nil
	}
	if c.failure == nil {
		// A copy, so that the error has no cycle, which would break encoders and loggers.
		first := *failures[0]
		first.All, c.failure = failures, &first
	}
	return nil, c.failure
}

func (c *calling) resend(out *outgoing) {
	for _, child := range c.children {
		if child.Resend && c.w.rows.steps[child.Step].end == nil {
			out.add(child)
		}
	}
}

func (c *calling) start(out *outgoing) {
	open, _ := c.unfinished()
	timedOut := open > 0 && !c.cancelled && hasEnded(c.timeout)
	if timedOut {
		_, _ = c.timeout.deliver() // A timer cannot fail.
	}
	for _, child := range c.children {
		switch step := c.w.rows.steps[child.Step]; {
		case step.isOpenCall() && (c.cancelled || timedOut):
			c.w.cancelChild(child.Step, out)
		case step.call != nil || step.end != nil || c.cancelled:
		case (c.window == 0 || open < c.window) && out.add(child):
			open++
		}
	}
	c.timeout.keepIf(open > 0 && !c.cancelled, out)
}

func (c *calling) needs(wake *wakeNeeds) {
	open, _ := c.unfinished()
	wake.rows = leastSet(wake.rows, max(open, 1))
}

// needsUnasked adds the wakes that the call needs even if the handler does not wait for it.
func (c *calling) needsUnasked(wake *wakeNeeds) {
	open, unsent := c.unfinished()
	if open > 0 && !c.cancelled {
		c.timeout.needs(wake)
	}
	if unsent > 0 && c.window > 0 {
		wake.rows = 1
	} else if unsent > 0 && open > 0 {
		wake.rows = leastSet(wake.rows, open)
	}
}

// resets returns the rows that make the failed children run again.
func (c *calling) resets() (rows []*pb.Step) {
	for _, item := range c.failure.All {
		rows = append(rows, resetRow(item.Step))
	}
	return append(rows, c.raceResets()...)
}

func (s *eventState) raceResets() (rows []*pb.Step) {
	for _, race := range s.won {
		rows = append(rows, resetRow(race))
	}
	return rows
}

func resetRow(name string) *pb.Step {
	return &pb.Step{Kind: pb.StepKind_STEP_KIND_RESET, Name: name}
}
