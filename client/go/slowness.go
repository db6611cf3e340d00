package holdfast

import (
	"sync"
	"sync/atomic"
	"time"
)

const (
	attemptMin    = 250 * time.Millisecond
	latencyMargin = 3 // An attempt may take this many times as long as a recent response.
	// With this bound, a call with the default timeout gets past two silent nodes.
	limitStepMax = 2500 * time.Millisecond
)

// slowness is what a client has learned about the time that one attempt needs. It keeps slow nodes
// from being taken for silent ones. It is safe for concurrent use.
type slowness struct {
	most   time.Duration
	needed atomic.Int64 // A time.Duration. It is 0 in a fast cluster.

	mu        sync.Mutex
	changedAt time.Time
}

// limit returns the time for an attempt that gets the usual time in a fast cluster.
func (s *slowness) limit(usual time.Duration) time.Duration {
	return max(usual, time.Duration(s.needed.Load()))
}

// timedOut takes the attempt's own duration, so that concurrent timeouts count as one.
func (s *slowness) timedOut(after time.Duration, now time.Time) {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.set(s.limit(after+min(after, limitStepMax)), now)
}

// responded raises the limit at once, but lowers it in steps. Reads and repeated requests can be
// fast while writes are slow.
func (s *slowness) responded(after time.Duration, now time.Time) {
	wanted := latencyMargin * after
	if s.limit(wanted) < attemptMin {
		return
	}
	s.mu.Lock()
	defer s.mu.Unlock()
	if half := s.limit(0) / 2; wanted >= 2*half || now.Sub(s.changedAt) > half {
		s.set(max(wanted, half), now)
	}
}

func (s *slowness) set(needed time.Duration, now time.Time) {
	if needed < attemptMin {
		needed = 0
	}
	s.needed.Store(int64(min(needed, s.most)))
	s.changedAt = now
}

// renewalWait returns how much of a lease may pass before its renewal begins.
func (s *slowness) renewalWait(lease time.Duration) time.Duration {
	return max(min(lease/3, lease-s.limit(0)), lease/10)
}
