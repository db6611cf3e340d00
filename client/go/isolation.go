package holdfast

import "sync"

const suspectsMax = 10_000

// isolation limits how the failed jobs of one queue share calls. It separates a bad job from its
// neighbours in a few rounds, and lets calls grow after an outage. It is safe for concurrent use.
type isolation struct {
	maxJobs int

	mu       sync.Mutex
	size     int
	suspects map[uint64]bool // The ids of jobs that run alone when they come back.
}

func newIsolation(maxJobs int) *isolation {
	return &isolation{maxJobs: maxJobs, size: 1, suspects: map[uint64]bool{}}
}

// window returns how many jobs that have failed before may share a call.
func (i *isolation) window() int {
	i.mu.Lock()
	defer i.mu.Unlock()
	return i.size
}

// retriesSucceeded takes the size of a successful call whose jobs had failed before.
func (i *isolation) retriesSucceeded(jobs int) {
	i.mu.Lock()
	defer i.mu.Unlock()
	if jobs >= i.size {
		i.size = min(2*i.size, i.maxJobs)
	}
}

func (i *isolation) callFailed() {
	i.mu.Lock()
	defer i.mu.Unlock()
	i.size = 1
}

// suspect forgets an arbitrary job at the limit. That job still runs alone on its last attempt.
func (i *isolation) suspect(id uint64) {
	i.mu.Lock()
	defer i.mu.Unlock()
	for other := range i.suspects {
		if len(i.suspects) < suspectsMax {
			break
		}
		delete(i.suspects, other)
	}
	i.suspects[id] = true
}

func (i *isolation) isSuspect(id uint64) bool {
	i.mu.Lock()
	defer i.mu.Unlock()
	return i.suspects[id]
}

func (i *isolation) forget(id uint64) {
	i.mu.Lock()
	defer i.mu.Unlock()
	delete(i.suspects, id)
}
