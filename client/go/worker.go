package holdfast

import (
	"cmp"
	"context"
	"errors"
	"maps"
	"os"
	"os/signal"
	"slices"
	"sync"
	"sync/atomic"
	"syscall"
	"time"

	"holdfast.example/holdfast/internal/lazy"
)

const (
	cancelGrace  = 3 * time.Second // How long a stopping worker waits for cancelled handlers.
	abandonedMax = 10              // Or the number of slots, if that is more.
)

var (
	// ErrJobTimeout is the cause of a handler's context when its time is over.
	ErrJobTimeout = errors.New("holdfast: the job timed out")
	// ErrJobCancelled is the cause of a handler's context when its job is cancelled or purged, and
	// will not run again. It is also an [ErrLeaseLost].
	ErrJobCancelled error = cancelledError{}
	// ErrStopping is the cause of a handler's context when the worker's StopTimeout is over.
	ErrStopping = errors.New("holdfast: the worker is stopping")
	// ErrStuck means that too many handlers ignore their contexts. Restart the process.
	ErrStuck = errors.New("holdfast: the worker is stuck")
)

type cancelledError struct{}

func (cancelledError) Error() string { return "holdfast: the job was cancelled" }
func (cancelledError) Unwrap() error { return ErrLeaseLost }

// Worker runs the jobs of some queues and renews their leases. Call [Handle] or [HandleJobs] for
// each queue, and then [Worker.Run] once.
type Worker struct {
	client     *Client
	options    WorkerOptions
	handlers   map[string]layer
	collectors map[string]*collector
	started    atomic.Bool
	pools      *pools
	blocked    *blockedQueues
	runs       runs
	queues     *queueCache
	settler    *settler
	rows       rowCache
	leases     heldLeases
	watches    lazy.Timer // Of the running handlers.
	nodes      sync.Map   // From each connected *feed to the address of its node.

	// Run sets these.
	taking  context.Context // Ends when the worker starts no more jobs.
	working context.Context // The parent of the handlers' contexts.
	running context.Context // Ends when Run returns.
	stop    context.CancelFunc
	failure atomic.Pointer[error]
}

// WorkerStatus describes a worker for a health check.
type WorkerStatus struct {
	Node      string             // A node that sends jobs. Empty: disconnected or stopped.
	Running   int                // Handlers that have a slot.
	Abandoned int                // Handlers that still run after their Grace.
	Stuck     bool               // The worker has abandoned as many handlers as it has slots.
	Outcomes  map[Outcome]uint64 // How many attempts have ended in each way.
	Blocked   []BlockedQueue     // Queues whose jobs wait at a limit. A restart does not help.
}

// NewWorker returns a worker without handlers. options may be nil. [Worker.Run] checks them.
func NewWorker(c *Client, options *WorkerOptions) *Worker {
	o := cmp.Or(options, &WorkerOptions{}).withDefaults()
	w := &Worker{
		client: c, options: o,
		handlers: map[string]layer{}, collectors: map[string]*collector{},
		pools:   newPools(o),
		settler: newSettler(c.cluster, o.Name),
	}
	w.queues = &queueCache{w: w, entries: map[string]queueEntry{}}
	w.blocked = newBlockedQueues(w)
	w.watches.Period = min(watchAfter, o.Grace)
	return w
}

// Run works until ctx ends, and then stops gracefully and returns nil. It gives back the jobs that
// have not started, waits up to StopTimeout for the others, cancels them, and waits 3 s more. A
// handler that still runs keeps its lease until the client closes.
//
// Run reconnects after outages of any length. It returns an error only if a retry cannot help,
// such as [ErrInvalid], [ErrDenied], [ErrClosed], [ErrStuck] or [ErrWarningRejected]. It also logs
// that error. Handlers see the values of ctx.
func (w *Worker) Run(ctx context.Context) error {
	err := w.run(ctx)
	if err != nil { // A go statement would drop it.
		w.client.log().Error("holdfast: the worker has failed", "error", err)
	}
	return err
}

func (w *Worker) run(ctx context.Context) error {
	if err := w.options.check(w.Queues()); err != nil {
		return err
	}
	if len(w.Queues()) == 0 || w.started.Swap(true) {
		return invalid("worker", "needs a handler, and can run only once")
	}
	w.warnOfEndlessContext(ctx)
	w.pools.countSlots(w.Queues())
	var cancel, end context.CancelCauseFunc
	w.running, end = context.WithCancelCause(context.Background())
	defer end(nil)
	w.working, cancel = context.WithCancelCause(context.WithoutCancel(ctx))
	w.taking, w.stop = context.WithCancel(ctx)
	defer context.AfterFunc(w.client.cluster.open, func() {
		w.fail(ErrClosed)
		cancel(ErrStopping)
	})()
	context.AfterFunc(w.taking, w.pools.giveBackWaiting)

	defer w.watchPrograms()()
	var feeding sync.WaitGroup
	feeding.Go(w.warnOfPrefetch)
	for _, collector := range w.collectors {
		feeding.Go(collector.run)
		feeding.Go(func() { collector.warnOfAttempts(w.client.readQueue(w.taking, collector.queue)) })
	}
	for _, feed := range w.newFeeds() {
		defer feed.close()
		feeding.Go(func() {
			if err := feed.run(); err != nil {
				w.fail(err)
			}
		})
	}
	feeding.Wait()
	w.pools.awaitIdle(w.options.StopTimeout)
	cancel(ErrStopping)
	if left := w.pools.awaitIdle(cancelGrace); left > 0 {
		w.client.log().Warn("holdfast: the worker stops with unfinished jobs", "jobs", left)
	}
	if err := w.failure.Load(); err != nil {
		return *err
	}
	return nil
}

// newFeeds gives each pool of slots and each collector a separate stream, because a stream's queues
// share its credits.
func (w *Worker) newFeeds() (feeds []*feed) {
	queuesOf := map[*slots][]string{}
	for _, queue := range slices.Sorted(maps.Keys(w.handlers)) {
		s := w.pools.of(queue)
		queuesOf[s] = append(queuesOf[s], queue)
	}
	for s, queues := range queuesOf {
		feeds = append(feeds, newFeed(w, singleJobs{w, s, queues}, queues...))
	}
	for queue, collector := range w.collectors {
		feeds = append(feeds, newFeed(w, collector, queue))
	}
	return feeds
}

// Main calls [Worker.Run] until SIGTERM or SIGINT, for a program that is only a worker. A second
// signal ends the process at once. If Run fails, Main exits with status 1.
func (w *Worker) Main() {
	ctx, stop := signal.NotifyContext(context.Background(), os.Interrupt, syscall.SIGTERM)
	defer stop()
	context.AfterFunc(ctx, stop)
	if w.Run(ctx) != nil {
		os.Exit(1)
	}
}

// Queues returns the sorted names of the queues that have a handler.
func (w *Worker) Queues() []string {
	queues := slices.AppendSeq(slices.Collect(maps.Keys(w.handlers)), maps.Keys(w.collectors))
	slices.Sort(queues)
	return queues
}

// Options returns the worker's options, with their defaults filled in.
func (w *Worker) Options() WorkerOptions { return w.options.withDefaults() }

// Status may be called from any goroutine at any time.
func (w *Worker) Status() WorkerStatus {
	s := w.pools.status()
	s.Blocked = w.blocked.list()
	for _, address := range w.nodes.Range {
		s.Node = max(s.Node, address.(string))
	}
	return s
}

// signalFeeds makes each feed look at its demand and at the worker's health.
func (w *Worker) signalFeeds() {
	for _, s := range w.pools.all {
		s.changed.signal()
	}
	for _, collector := range w.collectors {
		collector.changed().signal()
	}
}

// fail stops the worker. Run returns the first such error.
func (w *Worker) fail(err error) {
	w.failure.CompareAndSwap(nil, &err)
	w.stop()
}
