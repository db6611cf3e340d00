package holdfast

import (
	"cmp"
	"fmt"
	"maps"
	"math"
	"os"
	"slices"
	"sync"
	"time"

	"holdfast.example/holdfast/internal/limits"
)

// NoTimeout lets a handler run without a time limit.
const NoTimeout time.Duration = math.MaxInt64

// WorkerOptions configure a [Worker]. A zero field has its default.
type WorkerOptions struct {
	// Concurrency is how many handlers run at once. A call with many jobs is one. Default: 10.
	Concurrency int
	// QueueConcurrency gives some queues their own slots, apart from the Concurrency that the other
	// queues share. Each number is at least 1, and each queue needs a handler.
	QueueConcurrency map[string]int
	// Prefetch is how many more jobs the worker holds, for the shared slots and for each queue with
	// its own. Raise it for jobs under 5 ms. Together with a concurrency, it is at most 10,000.
	Prefetch int
	// Lease is how long a job stays with a worker that has died. Default: the job's own lease.
	Lease time.Duration
	// Timeout is how long a handler may run before its context ends and its job fails. Default: 1 h.
	Timeout time.Duration
	// QueueTimeouts overrides Timeout for some queues.
	QueueTimeouts map[string]time.Duration
	// Grace is how long a handler may go on after its timeout or the loss of its lease. Then the
	// worker abandons it, and gives its slot to the next job. Default: 30 s.
	Grace time.Duration
	// StopTimeout is how long a stopping worker waits before it cancels handlers. Default: 25 s.
	StopTimeout time.Duration
	// MaxAttempts is the number of failures that ends a job. The lower of this and the queue's
	// limit applies. If neither it nor Backoff is set, the cluster's default policy applies.
	// Otherwise, or if there is no such policy, the default is 25 in queues without a retry policy.
	MaxAttempts int
	// Backoff returns the wait after a job's nth failure. If the queue has its own retry policy,
	// the longer wait applies. Default, like that of MaxAttempts: 2 s, doubling up to a day, ±25 %.
	Backoff func(n int) time.Duration
	// ReleaseOnDisconnect hands jobs out again as soon as the connection breaks, although their
	// handlers may still run.
	ReleaseOnDisconnect bool
	// Name identifies the worker in the console and in records. Default: HOST:PID.
	Name string
	// Middleware surrounds each handler. The first one is the outermost. [HandleJobs] rejects it.
	Middleware []Middleware
	// OnOutcome is called after each attempt, when the server has answered. Calls are concurrent.
	OnOutcome func(job *RawJob, outcome Outcome, err error)
	// OnBlocked is called when the first job of a queue begins to wait for room for its follow-ups,
	// and OnUnblocked when the last one has stopped waiting. They are called one at a time.
	OnBlocked   func(BlockedQueue)
	OnUnblocked func(queue string)
}

// processName is HOST:PID.
var processName = sync.OnceValue(func() string {
	host, _ := os.Hostname()
	return cut(fmt.Sprintf("%s:%d", host, os.Getpid()), 255)
})

func (o WorkerOptions) withDefaults() WorkerOptions {
	o.Name = cut(cmp.Or(o.Name, processName()), 255)
	o.Concurrency = cmp.Or(o.Concurrency, 10)
	o.Timeout = cmp.Or(o.Timeout, time.Hour)
	o.Grace = cmp.Or(o.Grace, 30*time.Second)
	o.StopTimeout = cmp.Or(o.StopTimeout, 25*time.Second)
	o.QueueTimeouts = maps.Clone(o.QueueTimeouts)
	o.QueueConcurrency = maps.Clone(o.QueueConcurrency)
	return o
}

// check takes the queues that have a handler.
func (o WorkerOptions) check(queues []string) error {
	if o.Concurrency < 0 || o.Prefetch < 0 || o.Concurrency > limits.CreditsMax-o.Prefetch {
		return invalid("Concurrency", "and Prefetch must not be negative or exceed %d together, "+
			"but are %d and %d", limits.CreditsMax, o.Concurrency, o.Prefetch)
	}
	for queue, jobs := range o.QueueConcurrency {
		name := fmt.Sprintf("QueueConcurrency[%q]", queue)
		if most := limits.CreditsMax - o.Prefetch; jobs < 1 || jobs > most {
			return invalid(name, "is %d, but must be from 1 to %d", jobs, most)
		}
		if !slices.Contains(queues, queue) {
			return invalid(name, "names a queue without a handler; the worker has %q", queues)
		}
	}
	if o.MaxAttempts < 0 {
		return invalid("MaxAttempts", "must not be negative, but is %d", o.MaxAttempts)
	}
	durations := map[string]time.Duration{
		"Lease": o.Lease, "Timeout": o.Timeout, "Grace": o.Grace, "StopTimeout": o.StopTimeout,
	}
	for queue, timeout := range o.QueueTimeouts {
		durations[fmt.Sprintf("QueueTimeouts[%q]", queue)] = timeout
	}
	for name, d := range durations {
		if d != 0 && d < time.Millisecond {
			return invalid(name, "is %v, but must be at least 1ms; write 30 * time.Second", d)
		}
	}
	return nil
}
