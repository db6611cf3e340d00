// Package relay moves the rows of a PostgreSQL outbox table to a Holdfast cluster, exactly once.
// The program holdfast-relay runs it, and a Go service can call [Run] itself.
//
// Each queue has one claim in the database, which goes through this cycle:
//
//	idle --open: new number, row ids--> open --Enqueue with that number--> outcome known
//	  ^                                   \--Enqueue without jobs--------> outcome known
//	  \------------------- settle: delete or set aside the rows <----------------/
//
// Opening and settling are single transactions that do nothing if the claim has changed. Only the
// relay that opened a claim sends its jobs. Any relay may send the call without jobs, which returns
// the results or keeps the jobs from ever being accepted. So timeouts affect only speed.
package relay

import (
	"cmp"
	"context"
	"fmt"
	"log/slog"
	"net"
	"sync"
	"sync/atomic"
	"time"

	"github.com/jackc/pgx/v5/pgxpool"
	"google.golang.org/grpc"

	"holdfast.example/holdfast/api/holdfastv1"
	"holdfast.example/holdfast/outbox"
)

const (
	passesMax = 10_000 // queues in progress, including those that back off
	callsMax  = 16     // queues whose rows are in memory
	stopGrace = 10 * time.Second
)

// Config holds the settings of a relay.
type Config struct {
	// Database is a URL, or key=value pairs as libpq takes them. Required.
	Database string
	// Table is the outbox table.
	Table outbox.Table
	// Poll is how often the relay looks for rows without a notification. Default: 1 s.
	Poll time.Duration
	// Logger gets refusals and outages. Default: slog.Default().
	Logger *slog.Logger
	// HTTP serves /metrics, /healthz and /readyz, without authentication. Run closes it. Optional.
	HTTP net.Listener
}

type relay struct {
	store
	jobs    holdfastv1.HoldfastClient
	admin   holdfastv1.AdminClient
	log     *slog.Logger
	wakeups chan struct{}
	health  health
	full    fullGroups
	isSlow  atomic.Bool // the latest call had a late response, or none

	passes   chan struct{} // a semaphore of passesMax
	calls    chan struct{} // a semaphore of callsMax
	largeRow sync.Mutex    // held while a row above callBytesMax is in memory
	active   sync.Map      // the names of the queues with a pass
	kept     sync.Map      // by queue, the home in which it keeps an inherited series this hour
	running  sync.WaitGroup

	windowsHidden sync.Once // logs that the token may not read a queue's dedup window
}

// Run relays until ctx ends, gives its open calls 10 s to finish, and returns nil. cluster is a
// *holdfast.Client. Any number of relays may work on one table. The client logs the cluster's
// warnings, and rejects no row for them, whatever its mode is.
//
// It waits out outages of the database and of the cluster. It returns an error for a wrong Config,
// or if the database refuses the login or lacks the table at the start.
func Run(ctx context.Context, cluster grpc.ClientConnInterface, config Config) error {
	if config.HTTP != nil {
		defer config.HTTP.Close()
	}
	if config.Poll < 0 {
		return fmt.Errorf("the poll interval %v is negative", config.Poll)
	}
	r, err := newRelay(ctx, cluster, config)
	if err != nil {
		return err
	}
	defer r.pool.Close()
	if config.HTTP != nil {
		defer r.serve(ctx, config.HTTP)()
	}
	if _, err := r.scan(ctx, lastQueue); isSetupError(err) {
		return explain(err)
	}
	work, abort := context.WithCancel(context.WithoutCancel(ctx))
	defer abort()
	r.log.Info("relay started", "table", config.Table.Name())
	r.running.Go(func() { r.listen(ctx) })
	r.running.Go(func() { r.pruneHourly(ctx) })
	r.running.Go(func() { r.watchPolicies(ctx) })
	r.schedule(ctx, work, cmp.Or(config.Poll, time.Second))
	defer time.AfterFunc(stopGrace, abort).Stop()
	r.running.Wait()
	r.log.Info("relay stopped")
	return nil
}

func newRelay(ctx context.Context, cluster grpc.ClientConnInterface, c Config) (*relay, error) {
	settings, err := parseDatabase(c.Database)
	if err != nil {
		return nil, err
	}
	pool, err := pgxpool.NewWithConfig(ctx, settings)
	if err != nil {
		return nil, err
	}
	return &relay{
		store:   store{pool: pool, table: c.Table},
		jobs:    holdfastv1.NewHoldfastClient(cluster),
		admin:   holdfastv1.NewAdminClient(cluster),
		log:     cmp.Or(c.Logger, slog.Default()),
		wakeups: make(chan struct{}, 1),
		passes:  make(chan struct{}, passesMax),
		calls:   make(chan struct{}, callsMax),
	}, nil
}

func (r *relay) wake() {
	select {
	case r.wakeups <- struct{}{}:
	default:
	}
}

// schedule starts passes until ctx ends. Steps that have begun go on until work ends.
func (r *relay) schedule(ctx, work context.Context, poll time.Duration) {
	database := outage{log: r.log, what: "reading the outbox table"}
	for ctx.Err() == nil {
		began := time.Now()
		err := r.startPasses(ctx, work)
		database.note(ctx, err)
		r.health.noteScan(err)
		if err != nil {
			pause(ctx, retryPause)
			continue
		}
		// Under a stream of notifications, this makes calls larger and spares a busy database.
		pause(ctx, min(5*time.Millisecond+4*time.Since(began), 250*time.Millisecond))
		select {
		case <-r.wakeups:
		case <-time.After(poll):
		case <-ctx.Done():
		}
	}
}

func (r *relay) startPasses(ctx, work context.Context) error {
	for before := lastQueue; ; {
		page, err := r.scan(ctx, before)
		if err != nil {
			return err
		}
		for _, found := range page {
			before = &found.Queue
			_, busy := r.active.Load(found.Queue)
			if busy || !found.Due || !acquire(ctx, r.passes) {
				continue
			}
			r.active.Store(found.Queue, true)
			r.running.Go(func() {
				p := &pass{queue: found.Queue, snapshot: found.Snapshot, last: found.LastID}
				p.skipped = r.full.resting(found.Queue)
				r.runPass(ctx, work, p)
				r.active.Delete(found.Queue)
				<-r.passes
				r.wake()
			})
		}
		if len(page) < scanQueuesMax {
			return nil
		}
	}
}

// runPass gives up its slot after each step, so queues take turns.
func (r *relay) runPass(ctx, work context.Context, p *pass) {
	for p.after < p.last && acquire(ctx, r.calls) {
		began := time.Now()
		r.health.steps.Store(p.queue, began)
		wait, err := r.step(work, p)
		r.health.steps.Delete(p.queue)
		<-r.calls
		if err != nil {
			r.health.noteFailure(&r.health.database, p.queue, describe(err))
			r.log.Warn("could not relay a queue; retrying", "queue", p.queue, "error", err)
			if isRejection(err) {
				_ = r.reportFailure(work, p.queue, err) // The log has the cause in any case.
			}
			pause(ctx, retryPause)
			return
		}
		if p.after >= p.last && len(p.skipped) > 0 {
			// The last step may have read past all skipped rows.
			wait = max(wait, min(skippingRest+4*time.Since(began), 5*time.Second))
		}
		pause(ctx, wait)
	}
}

func (r *relay) pruneHourly(ctx context.Context) {
	pruning := outage{log: r.log, what: "removing old claims"}
	for ctx.Err() == nil {
		pruning.note(ctx, cmp.Or(r.pruneHolders(ctx), r.prune(ctx)))
		pause(ctx, time.Hour)
		r.kept.Clear()
	}
}

func acquire(ctx context.Context, semaphore chan<- struct{}) bool {
	if ctx.Err() != nil {
		return false
	}
	select {
	case semaphore <- struct{}{}:
		return true
	case <-ctx.Done():
		return false
	}
}

func pause(ctx context.Context, length time.Duration) {
	select {
	case <-time.After(length):
	case <-ctx.Done():
	}
}
