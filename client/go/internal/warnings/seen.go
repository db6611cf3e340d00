package warnings

import (
	"fmt"
	"strings"
	"sync"
	"unicode"
)

const (
	codesMax         = 200
	queuesPerCodeMax = 100
)

// Seen remembers which warnings were logged. It is safe for concurrent use.
type Seen struct {
	mu     sync.Mutex
	queues map[string]map[string]bool // By code. A nil set means that no more are shown.
}

// Line returns what to log for a warning, or "" for a repeat. Each bound is announced once.
func (s *Seen) Line(code, queue, message string) string {
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.queues == nil {
		s.queues = map[string]map[string]bool{}
	}
	queues, known := s.queues[code]
	switch {
	case queues[queue], known && queues == nil, !known && len(s.queues) > codesMax:
		return ""
	case !known && len(s.queues) == codesMax:
		s.queues[code] = nil
		return Format(code, "", "Warnings with this and further codes are not shown.")
	case len(queues) == queuesPerCodeMax:
		s.queues[code] = nil
		return Format(code, "", "Further warnings with this code are not shown.")
	case !known:
		s.queues[code] = map[string]bool{}
	}
	s.queues[code][queue] = true
	return Format(code, queue, message)
}

// Format returns a warning as one line. The queue may be empty.
func Format(code, queue, message string) string {
	if queue != "" {
		message = fmt.Sprintf("queue %s: %s", queue, message)
	}
	return strings.Join(strings.FieldsFunc(message+" ["+code+"]", unicode.IsControl), " ")
}
