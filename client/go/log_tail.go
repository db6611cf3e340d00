package holdfast

import (
	"fmt"
	"math"
	"strings"
	"sync"
	"sync/atomic"
	"unicode/utf8"

	pb "holdfast.example/holdfast/api/holdfastv1"
	"holdfast.example/holdfast/internal/limits"
)

const (
	logTailBytesMax      = 4096
	tailProgressBytesMax = 200
)

// logTail keeps the end of an attempt's log and its last progress, for touches and for the
// report of a failure. It is safe for concurrent use.
type logTail struct {
	progress atomic.Pointer[pb.JobProgress]

	mu            sync.Mutex
	text          string
	used, dropped bool
}

// add takes a line of valid UTF-8.
func (t *logTail) add(line string) {
	t.mu.Lock()
	defer t.mu.Unlock()
	if t.used {
		line = t.text + "\n" + line
	}
	if begin := len(line) - logTailBytesMax; begin > 0 {
		for !utf8.RuneStart(line[begin]) {
			begin++
		}
		line, t.dropped = strings.Clone(line[begin:]), true
	}
	t.text, t.used = line, true
}

// lines returns the log, after a mark if its start was dropped.
func (t *logTail) lines() string {
	t.mu.Lock()
	defer t.mu.Unlock()
	return t.linesLocked()
}

func (t *logTail) linesLocked() string {
	if t.dropped {
		return "...\n" + t.text
	}
	return t.text
}

// appendTo cuts the stack so that the tail fits after it. Without a log, it changes nothing.
func (t *logTail) appendTo(stack string) string {
	t.mu.Lock()
	defer t.mu.Unlock()
	if !t.used {
		return stack
	}
	var progress, log string
	if text := describeProgress(t.progress.Load()); text != "" {
		progress = "Last progress: " + text
	}
	if lines := t.linesLocked(); lines != "" {
		log = "Log:\n" + lines
	}
	const gap = "\n\n"
	tail := joinParts(progress, "\n", log)
	stack = cut(stack, limits.FailureStackBytesMax-len(gap)-len(tail))
	return joinParts(strings.TrimRight(stack, "\n"), gap, tail)
}

func describeProgress(progress *pb.JobProgress) string {
	var percent string
	if progress != nil && progress.Fraction != nil {
		percent = fmt.Sprintf("%d%%", int(math.Round(*progress.Fraction*100)))
	}
	return joinParts(percent, " ", cut(progress.GetText(), tailProgressBytesMax))
}

// joinParts leaves out the separator beside an empty part.
func joinParts(first, separator, second string) string {
	if first == "" || second == "" {
		return first + second
	}
	return first + separator + second
}
