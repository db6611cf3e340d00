package holdfast

import (
	"context"
	"io"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	pb "holdfast.example/holdfast/api/holdfastv1"
)

// linkPatience is how long a node may take to confirm that no more jobs follow.
const linkPatience = 2 * time.Second

// link is one Work stream. Its own goroutine reads it, and only the feed writes to it. Writes
// ignore errors, because the reader gets the stream's status.
type link struct {
	w         *Worker
	intake    intake
	node      *node
	stream    pb.Holdfast_WorkClient
	ctx       context.Context // Ends with the stream. Its cause is the stream's error.
	cancel    context.CancelCauseFunc
	hasHints  bool
	skipped   []string     // As last sent.
	abandoned int          // As last reported.
	credits   atomic.Int64 // Jobs that the node may still send.
	messages  atomic.Uint64
	draining  chan struct{}
	stopped   chan struct{}
}

// openLink subscribes without credits, so that no job is leased before the stream can be reported.
func openLink(f *feed, n *node) (*link, error) {
	w, subscribe, follows := f.w, f.subscribe, f.follows
	l := &link{
		w: w, intake: f.intake, node: n, draining: make(chan struct{}), stopped: make(chan struct{}),
	}
	ctx := askForHint(context.Background(), follows)
	l.ctx, l.cancel = context.WithCancelCause(ctx)
	if watch := n.conn.watch; watch != nil {
		context.AfterFunc(l.ctx, watch.follow(l.leaveHungAddress))
	}
	begin, slowness := time.Now(), &f.cluster.slowness
	opening, cancel := context.WithTimeout(w.taking, l.patience())
	defer cancel()
	defer context.AfterFunc(opening, func() { l.cancel(errSilent) })()

	var first *pb.WorkResponse
	var err error
	if failure := checkServer(opening, n, oldestLevel); failure != nil {
		err = failure
	} else if l.stream, err = pb.NewHoldfastClient(n.conn).Work(l.ctx); err == nil {
		if err = l.stream.Send(&pb.WorkRequest{Subscribe: subscribe}); err == nil || err == io.EOF {
			first, err = l.stream.Recv()
		}
	}
	if err != nil {
		if opening.Err() != nil && w.taking.Err() == nil {
			slowness.timedOut(time.Since(begin), time.Now())
		}
		l.cancel(err)
		return nil, context.Cause(l.ctx)
	}
	slowness.responded(time.Since(begin), time.Now())
	header, _ := l.stream.Header()
	h := readHint(header)
	l.hasHints = h.shards > 0
	w.client.cluster.routes.learn(follows, h)
	go func() {
		// After an orderly end, the node has given back what it did not send.
		if key := first.Window.GetStreamKey(); l.read(first) != io.EOF && len(key) > 0 {
			w.leases.report(f.cluster, n, key, subscribe.Queues)
		}
	}()
	return l, nil
}

// leaveHungAddress keeps a stream whose end would release jobs. That one ends by keepalive.
func (l *link) leaveHungAddress() {
	if !l.w.options.ReleaseOnDisconnect || l.messages.Load() == 0 {
		l.cancel(errSilent)
	}
}

// read returns the error of the stream.
func (l *link) read(response *pb.WorkResponse) error {
	drain := sync.OnceFunc(func() { close(l.draining) })
	stop := sync.OnceFunc(func() { close(l.stopped) })
	var err error
	for ; err == nil; response, err = l.stream.Recv() {
		l.messages.Add(1)
		l.w.client.takeWarnings(l.ctx, response)
		l.intake.receive(response.Jobs)
		l.credits.Add(-int64(len(response.Jobs)))
		l.intake.changed().signal()
		for _, cancelled := range response.Cancelled {
			if held := l.w.leases.find(cancelled.Lease); held != nil && cancelled.LeaseContinues {
				held.requestCancel()
			} else if held != nil {
				held.lose(causeOfNotice(cancelled.Reason))
			}
		}
		if response.Drain != nil {
			drain()
		}
		if response.PushingStopped {
			stop()
		}
	}
	l.cancel(err)
	return err
}

// topUp asks for as many jobs as fit, and reports a change of health or of the skipped queues.
func (l *link) topUp() {
	// In this order, a job that arrives meanwhile counts twice rather than not at all.
	credits := l.credits.Load()
	demand, skipped := l.intake.demand()
	more, abandoned := max(int64(demand)-credits, 0), int(l.w.pools.abandoned.Load())
	sameSkips := slices.Equal(skipped, l.skipped)
	if more == 0 && abandoned == l.abandoned && sameSkips || l.w.taking.Err() != nil {
		return
	}
	request := &pb.WorkRequest{AddCredits: uint32(more)}
	if !sameSkips {
		l.skipped, request.Skip = skipped, &pb.SkippedQueues{Queues: skipped}
	}
	if abandoned != l.abandoned {
		l.abandoned = abandoned
		request.Health = &pb.WorkerHealth{
			AbandonedHandlers: uint32(abandoned), Stuck: l.w.pools.isStuck(abandoned),
		}
	}
	l.credits.Add(more)
	_ = l.stream.Send(request)
}

// stopPushing waits until no more jobs follow. The stream stays open.
func (l *link) stopPushing() {
	_ = l.stream.Send(&pb.WorkRequest{StopPushing: true})
	select {
	case <-l.stopped:
	case <-l.ctx.Done():
	case <-time.After(linkPatience):
	}
}

// close half-closes the stream. The reader still takes the jobs that are in flight.
func (l *link) close() {
	_ = l.stream.CloseSend()
	time.AfterFunc(l.patience(), func() { l.cancel(errSilent) })
}

// patience is how long the node may take to open or to end the stream.
func (l *link) patience() time.Duration {
	return min(l.w.client.cluster.slowness.limit(attemptMax), 2*attemptMax)
}

func (l *link) hasEnded() bool { return l.ctx.Err() != nil }
