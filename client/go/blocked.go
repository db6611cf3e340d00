package holdfast

import (
	"log/slog"
	"slices"
	"strings"
	"sync"
	"time"
)

const blockedWarningInterval = time.Minute

// BlockedQueue is a queue with jobs that wait for room for their follow-ups. Their handlers have
// ended, and the worker renews their leases.
type BlockedQueue struct {
	Queue   string
	Reason  string // The limit: OUTBOX_FULL, DISK_FULL or IDENTITY_LIMIT.
	Message string // Of the server's latest rejection.
	Jobs    int
}

// blockedQueues counts and reports the jobs that wait at a limit. It has at most one entry for each
// of the worker's queues, and is safe for concurrent use.
type blockedQueues struct {
	options *WorkerOptions
	log     func() *slog.Logger
	changed func()

	reporting sync.Mutex // Keeps the reports in order. It is taken before mu.
	warnings  map[string]blockedWarning

	mu      sync.Mutex
	blocked map[string]BlockedQueue
	inLine  map[string]int // Jobs that wait for an earlier job of their run.
}

type blockedWarning struct {
	at   time.Time
	open bool // The wait that it has reported goes on.
}

func newBlockedQueues(w *Worker) *blockedQueues {
	return &blockedQueues{
		options: &w.options, log: w.client.log, changed: w.signalFeeds,
		warnings: map[string]blockedWarning{},
		blocked:  map[string]BlockedQueue{}, inLine: map[string]int{},
	}
}

// watch returns the functions to call at each rejection of one job's Complete, and after the last.
func (b *blockedQueues) watch(queue string) (rejected func(*Error), ended func()) {
	added := 0
	rejected = func(limit *Error) {
		b.reject(queue, limit, 1-added)
		added = 1
	}
	return rejected, func() {
		if added > 0 {
			b.leave(queue)
		}
	}
}

func (b *blockedQueues) reject(queue string, limit *Error, newJobs int) {
	b.reporting.Lock()
	defer b.reporting.Unlock()
	b.mu.Lock()
	before := b.blocked[queue].Jobs
	now := BlockedQueue{queue, limit.Reason, limit.Message, before + newJobs}
	b.blocked[queue] = now
	b.mu.Unlock()
	b.changed()
	if time.Since(b.warnings[queue].at) >= blockedWarningInterval {
		b.warnings[queue] = blockedWarning{time.Now(), true}
		b.log().Warn("holdfast: jobs wait for room for their follow-ups",
			"queue", queue, "limit", limit.Reason, "error", limit.Message)
	}
	if notify := b.options.OnBlocked; notify != nil && before == 0 {
		b.guard("OnBlocked", func() { notify(now) })
	}
}

func (b *blockedQueues) leave(queue string) {
	b.reporting.Lock()
	defer b.reporting.Unlock()
	b.mu.Lock()
	now := b.blocked[queue]
	if now.Jobs--; now.Jobs > 0 {
		b.blocked[queue] = now
	} else {
		delete(b.blocked, queue)
	}
	b.mu.Unlock()
	b.changed()
	if now.Jobs > 0 {
		return
	}
	if warning := b.warnings[queue]; warning.open {
		b.warnings[queue] = blockedWarning{at: warning.at}
		b.log().Info("holdfast: jobs no longer wait for room", "queue", queue)
	}
	if notify := b.options.OnUnblocked; notify != nil {
		b.guard("OnUnblocked", func() { notify(queue) })
	}
}

func (b *blockedQueues) guard(name string, notify func()) {
	if err := catch(func() error { notify(); return nil }); err != nil {
		b.log().Warn("holdfast: "+name+" panicked", "error", err)
	}
}

func (b *blockedQueues) addInLine(queue string, change int) {
	b.mu.Lock()
	defer b.mu.Unlock()
	b.inLine[queue] += change
}

// parked describes the jobs of blocked queues that need no slot until their waits end.
type parked struct {
	completing, inLine int
	skipped            []string // The queues that have too many of them, sorted.
}

// parked looks only at the given queues, which are sorted.
func (b *blockedQueues) parked(queues []string, jobsMax int) (p parked) {
	b.mu.Lock()
	defer b.mu.Unlock()
	for queue, blocked := range b.blocked {
		if _, found := slices.BinarySearch(queues, queue); !found {
			continue
		}
		p.completing += blocked.Jobs
		p.inLine += b.inLine[queue]
		if blocked.Jobs+b.inLine[queue] >= jobsMax {
			p.skipped = append(p.skipped, queue)
		}
	}
	slices.Sort(p.skipped)
	return p
}

func (b *blockedQueues) list() (all []BlockedQueue) {
	b.mu.Lock()
	defer b.mu.Unlock()
	for _, blocked := range b.blocked {
		all = append(all, blocked)
	}
	slices.SortFunc(all, func(x, y BlockedQueue) int { return strings.Compare(x.Queue, y.Queue) })
	return all
}
