package relay

import (
	"sync"
	"time"

	"google.golang.org/genproto/googleapis/rpc/errdetails"
	"google.golang.org/grpc/status"

	"holdfast.example/holdfast/api/holdfastv1"
)

// The rows of a full group wait without holding up the other rows of their queue. A pass skips all
// further rows of such a group, which keeps them in order. A later pass tries them from the start.

const (
	// With more full groups than this, the other rows of their queue wait too.
	skippedGroupsMax = 10_000
	// Skipped rows look like a backlog to the scan, so the next pass must not start at once.
	skippingRest = 100 * time.Millisecond
)

// fullGroupOf returns the group that lacks room for a job, or "" if that is not the obstacle.
func fullGroupOf(result *holdfastv1.EnqueueResult) string {
	for _, detail := range status.FromProto(result.Error).Details() {
		if info, ok := detail.(*errdetails.ErrorInfo); ok {
			return info.Metadata["group"]
		}
	}
	return ""
}

type groupOfQueue struct{ queue, group string }

type groupWait struct {
	firstRow int64 // that was rejected
	stalls   int   // tries since that row became the first
	until    time.Time
}

// fullGroups remembers when each full group gets its next try, because each try is an entry in the
// cluster's log. It is safe for concurrent use.
type fullGroups struct {
	mu    sync.Mutex
	waits map[groupOfQueue]groupWait
}

// note records a rejection, and returns how often that row has been rejected before.
func (f *fullGroups) note(key groupOfQueue, firstRow int64) int {
	f.mu.Lock()
	defer f.mu.Unlock()
	wait := groupWait{firstRow: firstRow}
	if before := f.waits[key]; before.firstRow == firstRow {
		wait.stalls = before.stalls + 1
	}
	wait.until = time.Now().Add(backoffAfter(wait.stalls))
	if f.waits == nil {
		f.waits = map[groupOfQueue]groupWait{}
	}
	f.waits[key] = wait
	return wait.stalls
}

// resting returns the groups that a new pass skips. The result is never nil, which SQL would take
// for NULL.
func (f *fullGroups) resting(queue string) []string {
	f.mu.Lock()
	defer f.mu.Unlock()
	groups, now := []string{}, time.Now()
	for key, wait := range f.waits {
		if now.Sub(wait.until) > time.Minute {
			delete(f.waits, key)
		} else if key.queue == queue && now.Before(wait.until) {
			groups = append(groups, key.group)
		}
	}
	return groups
}

// skipFullGroups makes the pass leave out the groups that have rejected rows of its latest call.
func (r *relay) skipFullGroups(p *pass, o outcome) {
	stalls := 0
	for group, firstRow := range o.fullGroups {
		p.skipped = append(p.skipped, group)
		stalls = max(stalls, r.full.note(groupOfQueue{p.queue, group}, firstRow))
	}
	if len(p.skipped) > skippedGroupsMax {
		p.end()
	}
	r.logObstacle(claim{Queue: p.queue, Stalls: stalls}, o.obstacle)
}
