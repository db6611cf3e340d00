package holdfast

import (
	"cmp"
	"context"
	"errors"
	"sync"
	"sync/atomic"
	"time"

	pb "holdfast.example/holdfast/api/holdfastv1"
	"holdfast.example/holdfast/internal/lazy"
)

const (
	progressInterval = time.Second
	logInterval      = 2 * time.Second
	settleRetry      = 200 * time.Millisecond
)

type leaseKey struct{ job, token uint64 }

func keyOf(l *pb.Lease) leaseKey { return leaseKey{l.GetJobId(), l.GetToken()} }

// lease renews a job's lease whenever a third of it has passed, or sooner in a slow cluster, and
// sends the job's progress and log. It is safe for concurrent use.
type lease struct {
	job     *pb.Job
	settler *settler
	cancel  context.CancelCauseFunc // Of the handler's context.
	loss    atomic.Pointer[error]   // ErrLeaseLost or ErrJobCancelled. Nil while the lease holds.

	cancelRequested atomic.Bool // The job is cancelled, but stays until its lease ends.
	releaseOnce     sync.Once

	// Most leases end before this alarm rings, and so never need their own timer.
	young        lazy.Alarm
	firstRenewal time.Time

	mu        sync.Mutex
	timer     *time.Timer // Nil while the lease is young.
	expiry    time.Time   // By this machine's clock.
	ended     bool
	progress  *pb.JobProgress // The latest report, until it is sent.
	reporting bool
	stopLog   context.CancelFunc // Nil until the handler logs.
}

func keepLease(s *settler, job *pb.Job, cancel context.CancelCauseFunc) *lease {
	l := &lease{job: job, settler: s, cancel: cancel}
	now, left := time.Now(), job.LeaseRemaining.AsDuration()
	wait := s.cluster.slowness.renewalWait(left)
	l.firstRenewal, l.expiry = now.Add(wait), now.Add(left)
	if wait > s.youngLeases.Period {
		s.youngLeases.Start(&l.young, l)
	} else {
		l.Ring()
	}
	return l
}

// Ring starts the timer of the first renewal. Nothing has changed the expiry until then.
func (l *lease) Ring() { l.renewAfter(time.Until(l.firstRenewal), l.expiry) }

func (l *lease) renewAfter(wait time.Duration, expiry time.Time) {
	l.mu.Lock()
	defer l.mu.Unlock()
	if !l.ended {
		l.expiry = expiry
		l.timer = time.AfterFunc(wait, func() { l.renew(expiry) })
	}
}

func (l *lease) renew(expiry time.Time) {
	begin := time.Now()
	answer := l.settler.touch(l.job)
	switch left, err := answer.remaining, answer.err; {
	case err == nil:
		if answer.cancelRequested {
			l.requestCancel()
		}
		l.renewAfter(l.settler.cluster.slowness.renewalWait(left)-time.Since(begin), begin.Add(left))
	case leaseEnded(err) || errors.Is(err, ErrClosed) || time.Now().After(expiry):
		l.lose(l.causeOf(err))
	default:
		l.renewAfter(settleRetry, expiry)
	}
}

func leaseEnded(err error) bool {
	return errors.Is(err, ErrLeaseLost) || errors.Is(err, ErrNotFound)
}

// causeOf returns ErrJobCancelled if err shows that the job was removed under this lease, or else
// ErrLeaseLost. After the expiry, a missing job may instead have been done by another worker.
func (l *lease) causeOf(err error) error {
	l.mu.Lock()
	defer l.mu.Unlock()
	removed := errors.Is(err, ErrNotFound) && time.Now().Before(l.expiry)
	if removed || err == ErrJobCancelled || l.cancelRequested.Load() {
		return ErrJobCancelled
	}
	return ErrLeaseLost
}

func causeOfNotice(reason pb.CancelReason) error {
	switch reason {
	case pb.CancelReason_CANCEL_REASON_DELETED, pb.CancelReason_CANCEL_REASON_PURGED:
		return ErrJobCancelled
	}
	return ErrLeaseLost
}

// requestCancel stops the handler. The renewals go on, so the job keeps its place in its group.
func (l *lease) requestCancel() {
	l.cancelRequested.Store(true)
	l.cancel(ErrJobCancelled)
}

// releaseIfCancelled ends the job after requestCancel. The handler must not be running.
func (l *lease) releaseIfCancelled() bool {
	if !l.cancelRequested.Load() {
		return false
	}
	l.releaseOnce.Do(func() {
		if l.loss.Load() == nil {
			// The server responds with JOB_NOT_FOUND. After any other error, the lease expires.
			_ = l.settler.giveBack(l.job, Verdict{outcome: Snoozed}, nil)
		}
		l.end()
	})
	return true
}

func (l *lease) lose(cause error) {
	l.loss.CompareAndSwap(nil, &cause)
	l.cancel(*l.loss.Load())
	l.end()
}

func (l *lease) end() {
	l.mu.Lock()
	defer l.mu.Unlock()
	l.ended = true
	if l.settler.youngLeases.Stop(&l.young); l.timer != nil {
		l.timer.Stop()
	}
	if l.stopLog != nil {
		l.stopLog()
	}
}

func (l *lease) report(progress *pb.JobProgress) {
	l.mu.Lock()
	defer l.mu.Unlock()
	l.progress = progress
	if !l.reporting {
		l.reporting = true
		go l.sendProgress(nil)
	}
}

// sendProgress sends the latest report, or else the one that could not be sent last time.
func (l *lease) sendProgress(unsent *pb.JobProgress) {
	l.mu.Lock()
	progress := cmp.Or(l.progress, unsent)
	due := progress != nil && !l.ended
	l.progress, l.reporting = nil, due
	l.mu.Unlock()
	if !due {
		return
	}
	answer := l.settler.report(l.job, progress)
	if leaseEnded(answer.err) {
		l.lose(l.causeOf(answer.err))
	} else if answer.err == nil {
		progress = nil
	}
	if answer.cancelRequested {
		l.requestCancel()
	}
	time.AfterFunc(progressInterval, func() { l.sendProgress(progress) })
}

// followLog sends the tail whenever it has changed, until the lease ends.
func (l *lease) followLog(tail *logTail) {
	l.mu.Lock()
	defer l.mu.Unlock()
	if l.stopLog == nil && !l.ended {
		ctx, cancel := context.WithCancel(context.Background())
		l.stopLog = cancel
		go l.sendLogs(ctx, tail)
	}
}

func (l *lease) sendLogs(ctx context.Context, tail *logTail) {
	for sent := ""; sleep(ctx, logInterval); {
		if tail.lines() == sent || !l.settler.awaitLogTurn(ctx) {
			continue
		}
		// The renewals deal with a lost lease.
		if lines := tail.lines(); l.settler.sendLog(l.job, lines) == nil {
			sent = lines
		}
	}
}
