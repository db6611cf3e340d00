package holdfast

import (
	"cmp"
	"errors"
	"time"

	pb "holdfast.example/holdfast/api/holdfastv1"
)

const (
	defaultMaxAttempts = 25
	firstBackoff       = 2 * time.Second
	longestBackoff     = 24 * time.Hour
)

// applyBackoff applies the worker's MaxAttempts and Backoff to a failure, unless a policy of the
// server comes first.
func applyBackoff(w *Worker, job *pb.Job, verdict Verdict) Verdict {
	if serverDecides(w, job.Queue) {
		return verdict
	}
	failures := int(job.Failures) + 1
	if failures >= cmp.Or(w.options.MaxAttempts, defaultMaxAttempts) {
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
		w.client.warnOfMissingUnit("Backoff", delay)
	}
	return verdict.After(delay)
}

func serverDecides(w *Worker, name string) bool {
	chosen := w.options.MaxAttempts != 0 || w.options.Backoff != nil
	queue, err := w.queues.get(name)
	if err != nil {
		return !chosen || !errors.Is(err, ErrDenied)
	}
	policy := queue.RetryPolicy
	hasPolicy := policy.GetMaxAttempts() > 0 ||
		policy.GetBackoffMin().AsDuration() > 0 || policy.GetBackoffMax().AsDuration() > 0
	return hasPolicy && !(queue.RetryPolicyIsDefault && chosen)
}
