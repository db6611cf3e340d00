package holdfast

import (
	"cmp"
	"errors"
	"fmt"
	"math"
	"time"

	pb "holdfast.example/holdfast/api/holdfastv1"
)

// applyBackoff applies the worker's MaxAttempts and Backoff to a failure. Of these and the queue's
// policy, the lower limit and the longer wait count.
func applyBackoff(w *Worker, job *pb.Job, verdict Verdict) Verdict {
	queue, err := w.queues.get(w.running, job.Queue)
	if errors.Is(err, ErrUnavailable) && w.options.choosesRetries() { // The wait depends on it.
		queue, err = w.queues.await(w.taking, job.Queue, settlePatience)
	}
	limits, hasPolicy := limitsOf(w, queue, err), serverDecides(w, queue, err)
	switch {
	case attemptLimits{queue: limits.queue}.isLast(job):
		return verdict
	case limits.isLast(job):
		return Verdict{outcome: Buried, cause: verdict.cause, exhausted: true}
	case verdict.delay != nil, hasPolicy && w.options.Backoff == nil:
		return verdict
	}
	delay := w.ownWait(job)
	if hasPolicy && delay <= serversWait(queue.GetRetryPolicy(), job) {
		return verdict
	}
	return verdict.After(delay)
}

func (w *Worker) ownWait(job *pb.Job) time.Duration {
	failures := int(job.Failures) + 1
	delay := jitter(defaultBackoff(failures))
	if w.options.Backoff != nil {
		if err := catch(func() error { delay = w.options.Backoff(failures); return nil }); err != nil {
			w.client.log().Warn("holdfast: Backoff panicked, so the default applies", "error", err)
		}
		w.client.warn(job.Queue, missingUnit("Backoff", delay))
	}
	return delay
}

// errorIfSpent fails a job that must not start, as happens when its last attempt ended a worker.
func (w *Worker) errorIfSpent(job *pb.Job) error {
	if limit := int64(w.options.MaxAttempts); limit == 0 || int64(job.Failures) < limit {
		return nil
	}
	return fmt.Errorf("it has used up its attempts, with %d failures", job.Failures)
}

func (o *WorkerOptions) choosesRetries() bool { return o.MaxAttempts != 0 || o.Backoff != nil }

// attemptLimits are those that apply. 0: none.
type attemptLimits struct{ queue, own int64 }

// limitsOf takes the queue, or the error of reading it.
func limitsOf(w *Worker, queue *pb.Queue, err error) attemptLimits {
	limits := attemptLimits{
		queue: int64(queue.GetRetryPolicy().GetMaxAttempts()), own: int64(w.options.MaxAttempts),
	}
	if !serverDecides(w, queue, err) {
		limits.own = cmp.Or(limits.own, defaultMaxAttempts)
	}
	return limits
}

func (l attemptLimits) lowest() int64 { return min(cmp.Or(l.queue, l.own), cmp.Or(l.own, l.queue)) }

// isLast counts losses only toward the queue's limit.
func (l attemptLimits) isLast(job *pb.Job) bool {
	next := int64(job.Failures) + 1
	return l.queue > 0 && next+int64(job.Losses) >= l.queue || l.own > 0 && next >= l.own
}

func defaultBackoff(failures int) time.Duration {
	return min(firstBackoff<<min(failures-1, 20), longestBackoff)
}

// serversWait returns the server's backoff after the job's next failure, without jitter.
func serversWait(policy *pb.RetryPolicy, job *pb.Job) time.Duration {
	factor := float64(cmp.Or(policy.GetMultiplierPercent(), 200)) / 100
	most := float64(cmp.Or(policy.GetBackoffMax().AsDuration(), longestBackoff))
	growth := min(math.Pow(factor, float64(job.Failures)), most)
	return time.Duration(min(float64(policy.GetBackoffMin().AsDuration())*growth, most))
}

// serverDecides reports whether the server's policy replaces the settings that the program has not
// chosen. It takes the queue, or the error of reading it.
func serverDecides(w *Worker, queue *pb.Queue, err error) bool {
	chosen := w.options.choosesRetries()
	if err != nil {
		return !chosen || !errors.Is(err, ErrDenied)
	}
	policy := queue.RetryPolicy
	hasPolicy := policy.GetMaxAttempts() > 0 ||
		policy.GetBackoffMin().AsDuration() > 0 || policy.GetBackoffMax().AsDuration() > 0
	return hasPolicy && !(queue.RetryPolicyIsDefault && chosen)
}
