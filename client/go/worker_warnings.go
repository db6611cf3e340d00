package holdfast

import (
	"context"
	"errors"
	"slices"

	pb "holdfast.example/holdfast/api/holdfastv1"
	"holdfast.example/holdfast/internal/warnings"
)

// warnOfEndlessContext looks at the context, because Go does not show who listens for a signal.
func (w *Worker) warnOfEndlessContext(ctx context.Context) {
	if ctx.Done() == nil {
		w.client.warn("", newWarning(warnings.NoSignalHandler,
			"The context of Worker.Run never ends, so use signal.NotifyContext or Worker.Main."))
	}
}

// warnOfPrefetch skips the queues that it cannot read.
func (w *Worker) warnOfPrefetch() {
	if w.options.Prefetch == 0 {
		return
	}
	for _, name := range w.Queues() {
		queue, _ := w.client.readQueue(w.taking, name)
		if queue.GetMaxRate().GetJobs() > 0 || queue.GetGroupMaxRate().GetJobs() > 0 {
			w.client.warn(name, newWarning(warnings.PrefetchWithRate,
				"The worker's Prefetch is %d.", w.options.Prefetch))
		}
	}
}

// warnOfAttempts takes the queue, or the error of reading it.
func (c *collector) warnOfAttempts(queue *pb.Queue, err error) {
	warn := func(kind warnings.Kind) {
		c.w.client.warn(c.queue, newWarning(kind, "MaxJobs is %d.", c.options.MaxJobs))
	}
	switch failure, failed := errors.AsType[*Error](err); {
	case c.options.MaxJobs == 1, failed && failure.Reason != "NOT_PERMITTED":
	case limitsOf(c.w, queue, err).lowest() == 1:
		warn(warnings.BulkRunsAlone)
	case failed:
		warn(warnings.BulkAttemptsUnknown)
	}
}

// warnIfDone finds a goroutine that has outlived its handler, and still uses the job.
func (j *RawJob) warnIfDone(what string) {
	if j.isDone.Load() {
		j.client.warn(j.Queue, newWarning(warnings.WorkLeftRunning,
			"Job %d reported %s after its end.", j.ID, what))
	}
}

// A handlerPlace says where a handler runs. Its zero value is its key in the handler's context.
type handlerPlace struct {
	w     *Worker
	queue string
	flow  *workflow // Nil for a handler of many jobs.
}

// repeatedEffects is what a run has done outside its steps, and each replay would do again.
type repeatedEffects struct {
	queue   string // Of an enqueued job.
	message string // The name of a sent one.
}

// noteEnqueue remembers that a handler adds jobs which its replay would add again. A dedup key
// without its own window may end before the replay.
func noteEnqueue(ctx context.Context, queue string, specs ...*pb.JobSpec) {
	repeats := func(spec *pb.JobSpec) bool { return spec.DedupKey == "" || spec.DedupWindow == nil }
	if slices.ContainsFunc(specs, repeats) {
		noteEffect(ctx, func(effects *repeatedEffects) { effects.queue = queue })
	}
}

// noteEffect calls note if ctx is that of a handler outside its steps.
func noteEffect(ctx context.Context, note func(*repeatedEffects)) {
	place, inHandler := ctx.Value(handlerPlace{}).(*handlerPlace)
	if !inHandler || place.flow == nil || ctx.Value(insideStep{place.flow}) != nil {
		return
	}
	w := place.flow
	w.mu.Lock()
	defer w.mu.Unlock()
	if w.running == 0 { // A step's function may use the handler's context in place of its own.
		note(&w.repeats)
	}
}

// warnOfRepeats is for a run that a replay will follow. The caller holds mu.
func (w *workflow) warnOfRepeats() {
	if queue := w.repeats.queue; queue != "" {
		w.warn(warnings.EnqueueOutsideStep, "Job %d enqueues to %q.", w.job.ID, queue)
	}
	if name := w.repeats.message; name != "" {
		w.warn(warnings.SendOutsideStep, "Job %d sends %q.", w.job.ID, name)
	}
}

// warnOfOwnWorker warns if ctx is that of a handler whose slots the awaited queue shares.
func (c *Client) warnOfOwnWorker(ctx context.Context, awaited string) {
	place, inHandler := ctx.Value(handlerPlace{}).(*handlerPlace)
	if !inHandler {
		return
	}
	if w := place.w; w.client == c && w.handles(awaited) &&
		w.pools.of(awaited) == w.pools.of(place.queue) {
		c.warn(awaited, newWarning(warnings.WaitForOwnWorker,
			"The handler of %s waits for this queue.", place.queue))
	}
}
