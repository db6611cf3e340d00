package holdfast

import (
	"cmp"
	"errors"
	"math"
	"time"

	pb "holdfast.example/holdfast/api/holdfastv1"
	"holdfast.example/holdfast/internal/warnings"
)

// applyBackoff applies the worker's MaxAttempts and Backoff to a failure, unless a policy of the
// server comes first.
func applyBackoff(w *Worker, job *pb.Job, verdict Verdict) Verdict {
	queue, err := w.queues.get(w.running, job.Queue)
	if errors.Is(err, ErrUnavailable) && w.options.choosesRetries() { // A guess could ignore them.
		queue, err = w.queues.await(w.taking, job.Queue, settlePatience)
	}
	if serverDecides(w, queue, err) {
		w.warnOfIgnoredRetries(queue)
		return verdict
	}
	failures := int(job.Failures) + 1
	if failures >= cmp.Or(w.options.MaxAttempts, defaultMaxAttempts) {
		if target := queue.GetDeadLetterQueue(); target != "" {
			w.client.warn(job.Queue, newWarning(warnings.WorkerSkipsDeadLetters,
				"The dead letter queue is %s.", target))
		}
		return Bury(verdict.cause)
	}
	if verdict.delay != nil {
		return verdict
	}
	delay := jitter(defaultBackoff(failures))
	if w.options.Backoff != nil {
		if err := catch(func() error { delay = w.options.Backoff(failures); return nil }); err != nil {
			w.client.log().Warn("holdfast: Backoff panicked, so the default applies", "error", err)
		}
		w.client.warn(job.Queue, missingUnit("Backoff", delay))
	}
	return verdict.After(delay)
}

func (o *WorkerOptions) choosesRetries() bool { return o.MaxAttempts != 0 || o.Backoff != nil }

// attemptLimits are those that apply. 0: none.
type attemptLimits struct{ queue, own int64 }

// limitsOf takes the queue, or the error of reading it.
func limitsOf(w *Worker, queue *pb.Queue, err error) attemptLimits {
	limits := attemptLimits{queue: int64(queue.GetRetryPolicy().GetMaxAttempts())}
	if !serverDecides(w, queue, err) {
		limits.own = int64(cmp.Or(w.options.MaxAttempts, defaultMaxAttempts))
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

// longestWait returns the server's backoff after the job's next failure, with the most jitter.
func longestWait(policy *pb.RetryPolicy, job *pb.Job) time.Duration {
	factor := float64(cmp.Or(policy.GetMultiplierPercent(), 200)) / 100
	most := float64(cmp.Or(policy.GetBackoffMax().AsDuration(), longestBackoff))
	growth := min(math.Pow(factor, float64(job.Failures)), most)
	return time.Duration(min(float64(policy.GetBackoffMin().AsDuration())*growth, most)) * 5 / 4
}

// serverDecides takes the queue, or the error of reading it.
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
