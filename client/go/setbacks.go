package holdfast

import (
	"sync"
	"time"
)

// setback is what the failed attempts of a call have shown. Either error may be nil.
type setback struct {
	last               *Error
	answered           *Error // The latest error from a node, or else the latest foreign one.
	lastAt, answeredAt time.Time
}

func (s *setback) add(failure *Error) {
	s.last, s.lastAt = failure, time.Now()
	if failure.Reason != "" ||
		failure.foreign != "" && (s.answered == nil || s.answered.foreign != "") {
		s.answered, s.answeredAt = failure, s.lastAt
	}
}

// setbacks keeps the latest setback of each queue, for callers whose time ends while they wait for
// a shared call. It is safe for concurrent use.
type setbacks struct {
	mu      sync.Mutex
	byQueue map[string]setback
}

func (s *setbacks) add(queue string, failure *Error) {
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.byQueue == nil || len(s.byQueue) >= routeKeysMax {
		s.byQueue = map[string]setback{}
	}
	latest := s.byQueue[queue]
	latest.add(failure)
	s.byQueue[queue] = latest
}

// since leaves out the attempts that failed before begin.
func (s *setbacks) since(begin time.Time, queue string) setback {
	s.mu.Lock()
	defer s.mu.Unlock()
	latest := s.byQueue[queue]
	if latest.lastAt.Before(begin) {
		latest.last = nil
	}
	if latest.answeredAt.Before(begin) {
		latest.answered = nil
	}
	return latest
}
