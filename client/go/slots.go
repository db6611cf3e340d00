package holdfast

import (
	"slices"
	"sync"
	"time"
)

// slots counts the jobs of one pool, and lets them start in order. It is safe for concurrent use.
//
//	arrive ──▶ held, first waiting and then running ──release──▶ settling ──end──▶
//
// The jobs of collectors use none of the capacity, and each of their calls takes one slot.
type slots struct {
	concurrency, capacity int
	changed               wakeUp // Signals new counts to the feed, and after its end to Worker.Run.

	mu                      sync.Mutex
	held, running, settling int
	collected               int // The unfinished jobs of all collectors.
	line                    []claim
	outcomes                map[Outcome]uint64
}

// A wakeUp notifies one goroutine. Signals that it has not yet received count as one.
type wakeUp chan struct{}

func newWakeUp() wakeUp { return make(wakeUp, 1) }

func (w wakeUp) signal() {
	select {
	case w <- struct{}{}:
	default:
	}
}

// A claim waits in line for a slot.
type claim interface {
	// grant is called under the lock of the slots.
	grant()
}

// A ticket is closed when its call has a slot.
type ticket chan struct{}

func (t ticket) grant() { close(t) }

func newSlots(concurrency, prefetch int) *slots {
	return &slots{
		concurrency: concurrency, capacity: concurrency + prefetch,
		changed: newWakeUp(), outcomes: map[Outcome]uint64{},
	}
}

func (s *slots) arrive() {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.held++
}

func (s *slots) request(c claim) {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.line = append(s.line, c)
	s.grant()
}

func (s *slots) grant() {
	if len(s.line) > 0 && s.running < s.concurrency {
		s.line[0].grant()
		s.line[0], s.line = nil, s.line[1:]
		s.running++
	}
}

// withdraw returns false if the claim is not in line.
func (s *slots) withdraw(c claim) bool {
	s.mu.Lock()
	defer s.mu.Unlock()
	place := slices.Index(s.line, c)
	if place >= 0 {
		s.line = slices.Delete(s.line, place, place+1)
	}
	return place >= 0
}

// withdrawJobs leaves only the calls of collectors in line.
func (s *slots) withdrawJobs() (jobs []*attempt) {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.line = slices.DeleteFunc(s.line, func(c claim) bool {
		job, isJob := c.(*attempt)
		if isJob {
			jobs = append(jobs, job)
		}
		return isJob
	})
	return jobs
}

// release takes a job that is not in line.
func (s *slots) release(hasSlot bool) {
	s.mu.Lock()
	defer s.mu.Unlock()
	if hasSlot {
		s.running--
		s.grant()
	}
	s.held--
	s.settling++
	s.changed.signal()
}

// releaseCall frees the slot or the place in line of a collector's call. t may be nil.
func (s *slots) releaseCall(t ticket) {
	if t == nil || s.withdraw(t) {
		return
	}
	s.mu.Lock()
	defer s.mu.Unlock()
	s.running--
	s.grant()
}

func (s *slots) collect(jobs int) {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.collected += jobs
}

func (s *slots) endCollected(outcome Outcome) {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.collected--
	s.outcomes[outcome]++
	s.changed.signal()
}

func (s *slots) end(outcome Outcome) {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.settling--
	s.outcomes[outcome]++
	s.changed.signal()
}

// load is a snapshot of the counts.
type load struct{ capacity, held, settling int }

func (s *slots) load() load {
	s.mu.Lock()
	defer s.mu.Unlock()
	return load{s.capacity, s.held, s.settling}
}

// demand returns how many more jobs fit. Two rounds of jobs may be settling meanwhile, so that new
// jobs need not wait for the deletes of earlier ones.
func (l load) demand(p parked) int {
	return l.capacity - max(l.held-p.inLine, 0) - max(l.settling-p.completing-2*l.capacity, 0)
}

// settlingMax is the number of unsettled jobs that leaves no demand.
func (l load) settlingMax() int { return 3 * l.capacity }

func (s *slots) unfinished() int {
	s.mu.Lock()
	defer s.mu.Unlock()
	return s.held + s.settling + s.collected
}

func (s *slots) awaitIdle(timeout time.Duration) {
	for over := time.After(timeout); s.unfinished() > 0; {
		select {
		case <-s.changed:
		case <-over:
			return
		}
	}
}

func (s *slots) addTo(status *WorkerStatus) {
	s.mu.Lock()
	defer s.mu.Unlock()
	status.Running += s.running
	for outcome, attempts := range s.outcomes {
		status.Outcomes[outcome] += attempts
	}
}
