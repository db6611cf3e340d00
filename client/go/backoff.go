package holdfast

import (
	"cmp"
	"errors"
	"time"

	pb "holdfast.example/holdfast/api/holdfastv1"
	"holdfast.example/holdfast/internal/warnings"
)

const (
	defaultMaxAttempts = 25
	firstBackoff       = 2 * time.Second
	longestBackoff     = 24 * time.Hour
)

// applyBackoff applies the worker's MaxAttempts and Backoff to a failure, unless a policy of the
// server comes first.
func applyBackoff(w *Worker, job *pb.Job, verdict Verdict) Verdict {
	queue, err := w.queues.get(job.Queue)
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
	delay := jitter(min(firstBackoff<<min(failures-1, 20), longestBackoff))
	if w.options.Backoff != nil {
		if err := catch(func() error { delay = w.options.Backoff(failures); return nil }); err != nil {
			w.client.log().Warn("holdfast: Backoff panicked, so the default applies", "error", err)
		}
		w.client.warn(job.Queue, missingUnit("Backoff", delay))
	}
	return verdict.After(delay)
}

// serverDecides takes the queue, or the error of reading it.
func serverDecides(w *Worker, queue *pb.Queue, err error) bool {
	chosen := w.options.MaxAttempts != 0 || w.options.Backoff != nil
	if err != nil {
		return !chosen || !errors.Is(err, ErrDenied)
	}
	policy := queue.RetryPolicy
	hasPolicy := policy.GetMaxAttempts() > 0 ||
		policy.GetBackoffMin().AsDuration() > 0 || policy.GetBackoffMax().AsDuration() > 0
	return hasPolicy && !(queue.RetryPolicyIsDefault && chosen)
}
