package holdfast

import (
	"context"
	"runtime"
	"slices"
	"time"

	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/status"
	"google.golang.org/protobuf/types/known/timestamppb"

	pb "holdfast.example/holdfast/api/holdfastv1"
)

const libraryName = "holdfast-go"

const (
	watchInterval = 250 * time.Millisecond
	hintInterval  = time.Second
)

// A vigil says when to leave a silent stream, because keepalive takes 14 s.
type vigil struct {
	quiet time.Duration // Then the stream's node is probed.
	probe time.Duration // Then the other nodes are.
	other time.Duration // The stream is left if one of them responds within this, and its node not.
}

var (
	quickVigil = vigil{quiet: time.Second, probe: 400 * time.Millisecond, other: 250 * time.Millisecond}
	// For a stream whose end releases the running jobs.
	patientVigil = vigil{quiet: 3 * time.Second, probe: probeTimeout, other: probeTimeout / 2}
)

var (
	errSilent   = status.Error(codes.Unavailable, "the node does not answer")
	errDraining = status.Error(codes.Unavailable, "the node is about to stop")
)

// An intake gets the jobs of one feed, and sets their number. It is safe for concurrent use.
type intake interface {
	// receive does not block.
	receive(jobs []*pb.Job)
	// demand returns how many more jobs fit, and which queues the node should skip.
	demand() (jobs int, skipped []string)
	// changed is signalled when the demand or the worker's health may have changed.
	changed() wakeUp
}

// singleJobs is the intake of the queues that share some slots, and whose handlers take one job.
type singleJobs struct {
	w      *Worker
	slots  *slots
	queues []string // Sorted.
}

func (s singleJobs) receive(jobs []*pb.Job) {
	for _, job := range jobs {
		startAttempt(s.w, job)
	}
}

func (s singleJobs) demand() (int, []string) {
	load := s.slots.load()
	p := s.w.blocked.parked(s.queues, load.settlingMax())
	return load.demand(p), p.skipped
}

func (s singleJobs) changed() wakeUp { return s.slots.changed }

// feed keeps one Work stream open at a node that serves. It belongs to one goroutine at a time.
type feed struct {
	w         *Worker
	intake    intake
	cluster   *cluster
	subscribe *pb.Subscribe
	follows   string  // The queue whose leader the stream follows. Empty: none.
	links     []*link // Those that may still be open.
}

func newFeed(w *Worker, intake intake, queues ...string) *feed {
	f := &feed{w: w, intake: intake, cluster: w.client.cluster, subscribe: &pb.Subscribe{
		Queues: queues,
		Lease:  optionalDuration(w.options.Lease),
		Worker: &pb.WorkerIdentity{
			Name: w.options.Name, Version: libraryName, StartTime: timestamppb.Now(),
		},
	}}
	_, f.subscribe.KnowsWaits = intake.(singleJobs)
	if w.options.ReleaseOnDisconnect { // Moving this stream would release the running jobs.
		f.subscribe.OnDisconnect = pb.OnDisconnect_ON_DISCONNECT_RELEASE
		return f
	}
	f.subscribe.ReportsLeases = true
	if len(queues) == 1 {
		f.follows = queues[0]
	}
	return f
}

// run returns when the worker stops and no more jobs follow, or with an error that lasts.
func (f *feed) run() error {
	for failures := 0; f.w.taking.Err() == nil; {
		n := f.cluster.pick(f.follows)
		l, err := openLink(f, n)
		if err == nil {
			if failures > 0 {
				f.cluster.log().Info("holdfast: the worker is connected", "node", n.address)
			}
			f.links = append(slices.DeleteFunc(f.links, (*link).hasEnded), l)
			failures, err = 0, f.serve(l)
		}
		if err == nil || f.w.taking.Err() != nil {
			continue
		}
		// Only a refused subscription counts. An open stream also ends when its token expires, and
		// the next one may have a fresh token.
		failure, isFromCheck := err.(*Error)
		if !isFromCheck {
			failure = n.conn.outcome(err)
		}
		failure.OutcomeUnknown = false
		decides := l == nil && !n.hinted && !f.cluster.mayHaveNewerNode(failure, failures+1)
		if failure.lasting() && decides || failure.Is(ErrWarningRejected) {
			return failure
		}
		if l != nil && failure.foreign != "" { // The address is right. A proxy may have a timeout.
			failure.Message, failure.foreign = "the stream was cut: "+failure.foreign, ""
		}
		if failures++; failure.foreign != "" {
			n.conn.logForeign(failure)
		} else if failures == 1 {
			f.cluster.log().Warn("holdfast: reconnecting", "node", n.address, "error", failure)
		}
		f.cluster.leave(n)
		if nodes := len(f.cluster.nodes); l != nil || failures%nodes == 0 {
			sleep(f.w.taking, max(pause(failures/nodes), failure.RetryAfter))
		}
	}
	return nil
}

// serve asks for jobs until the stream must be replaced. Nil means that its node is not at fault.
func (f *feed) serve(l *link) error {
	f.w.nodes.Store(f, l.node.address)
	defer f.w.nodes.Delete(f)
	ctx, cancel := context.WithCancel(context.Background())
	defer cancel()
	moved := make(chan struct{})
	go f.watch(ctx, l, moved)
	for {
		l.topUp()
		select {
		case <-f.intake.changed():
			runtime.Gosched() // Lets other handlers end, so that their credits share a message.
		case <-l.ctx.Done():
			return context.Cause(l.ctx)
		case <-l.draining:
			if !f.w.options.ReleaseOnDisconnect {
				l.close()
			}
			return errDraining
		case <-moved:
			l.stopPushing()
			l.close()
			return nil
		case <-f.w.taking.Done():
			l.stopPushing()
			return nil
		}
	}
}

// watch ends the stream if its node falls silent, and closes moved if the stream belongs elsewhere.
func (f *feed) watch(ctx context.Context, l *link, moved chan<- struct{}) {
	v := quickVigil
	if f.w.options.ReleaseOnDisconnect {
		v = patientVigil
	}
	heard, heardAt, probedAt := l.messages.Load(), time.Now(), time.Now()
	for sleep(ctx, watchInterval) {
		leader := f.cluster.routes.find(f.follows)
		if leader != nil && leader.address != l.node.address || l.node.closing.Load() {
			close(moved)
			return
		}
		if messages := l.messages.Load(); messages != heard {
			heard, heardAt = messages, time.Now().Add(-watchInterval)
		}
		isQuiet := time.Since(heardAt) >= v.quiet && f.cluster.canLeave(l.node)
		wantsHint := l.hasHints && time.Since(probedAt) >= hintInterval && probedAt.Before(heardAt)
		if !isQuiet && !wantsHint {
			continue
		}
		if f.isSilent(ctx, l, v) {
			f.cluster.leave(l.node) // Before the reader reports its leases.
			l.cancel(errSilent)
		}
		heardAt, probedAt = time.Now(), time.Now()
	}
}

// isSilent probes the stream's node, and learns its hint. In an evenly slow cluster, it is false.
func (f *feed) isSilent(ctx context.Context, l *link, v vigil) bool {
	heard, responded := l.messages.Load(), make(chan struct{})
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	go func() {
		header, err := l.node.probe(ctx, f.follows, probeTimeout+v.probe+v.other)
		f.cluster.routes.learn(f.follows, readHint(header))
		if status.Code(err) != codes.DeadlineExceeded {
			close(responded)
		}
	}()
	respondsWithin := func(wait time.Duration) bool {
		select {
		case <-responded:
			return true
		case <-time.After(wait):
			return l.messages.Load() != heard
		}
	}
	if respondsWithin(v.probe) {
		return false
	}
	if !f.cluster.hasFasterNode(ctx, l.node, v.other) {
		// The others may be slow too, or may have needed a connection first.
		return !respondsWithin(probeTimeout-v.probe) &&
			f.cluster.hasFasterNode(ctx, l.node, probeTimeout/2) && !respondsWithin(0)
	}
	return !respondsWithin(v.other)
}

func (f *feed) close() {
	for _, l := range f.links {
		l.close()
	}
	for _, l := range f.links {
		sleep(l.ctx, watchInterval)
	}
}
