package holdfast

import (
	"cmp"
	"context"
	"fmt"
	"slices"
	"time"

	"holdfast.example/holdfast/internal/limits"
)

// NoWait is the MaxWait with which a call takes only the jobs that have already arrived.
const NoWait time.Duration = -1

// JobsOptions configure [HandleJobs]. A zero field has its default.
type JobsOptions struct {
	// MaxJobs is the most jobs in one call, from 1 to 1,000. Default: 100.
	MaxJobs int
	// MaxWait is how long the first job of a call waits for more, or [NoWait]. Default: 1 s.
	MaxWait time.Duration
}

// HandleJobs sets a handler that gets many jobs of a queue at once. options may be nil. Each call
// has at least one job, takes one slot of Concurrency or QueueConcurrency, and has one Timeout.
//
// If the handler returns nil, its jobs are done. An error, a panic or a [Verdict] applies to all of
// them, and [RawJob.Fail] to a single one. One bad job cannot bury the others:
//
//   - A job on its last attempt, or one that was lost with a worker, gets a call to itself.
//   - Other jobs that have failed before share calls only with each other. These calls have one
//     job after a failed call, and double in size with each success.
//   - A [Bury] or [Skip] for several jobs counts as a failure of each. They then run alone.
//   - A job whose ttl may end before its retry runs again at once, alone.
//   - A job whose body cannot be decoded fails without reaching the handler.
//
// In a queue with group_runs, a call has each group's jobs in order. If one is not done, the later
// jobs of its group go back to the queue, so skip them. After an error for the whole call, the
// group's jobs run again without a backoff, beginning with the first one alone.
//
// A job that is cancelled or loses its lease has a [RawJob.Err]. The handler's context ends when
// that is true of all its jobs, and otherwise as with [Handle].
//
// HandleJobs panics as Handle does, for invalid options, and if the worker has [Middleware] or a
// Work hook without a [JobsHook]. Those surround a single job.
func HandleJobs[T any](
	w *Worker, queue string, options *JobsOptions, handler func(context.Context, []*Job[T]) error,
) {
	w.checkNewHandler(queue, handler == nil)
	o := *cmp.Or(options, &JobsOptions{})
	o.MaxJobs, o.MaxWait = cmp.Or(o.MaxJobs, 100), cmp.Or(o.MaxWait, time.Second)
	if problem := o.problemFor(w); problem != "" {
		panic(fmt.Sprintf("holdfast: HandleJobs for the queue %q: %s", queue, problem))
	}
	w.collectors[queue] = newCollector(w, queue, o, func(ctx context.Context, call *jobsCall) error {
		jobs, raws := decodeJobs[T](w.client.codec, call)
		if len(jobs) == 0 {
			return nil
		}
		return runInHooks(ctx, w.client.hooks, raws, func(inner context.Context) error {
			err := catch(func() error { return handler(inner, jobs) })
			if err == nil && inner.Err() != nil && ctx.Err() == nil { // A hook has cancelled it.
				return errCancelled(inner)
			}
			return err
		})
	})
}

func (o JobsOptions) problemFor(w *Worker) string {
	isSet := func(m Middleware) bool { return m != nil }
	onlySingle := func(h clientHooks) bool { return h.Work != nil && h.workJobs == nil }
	switch {
	case o.MaxJobs < 1 || o.MaxJobs > limits.ItemsMax:
		return fmt.Sprintf("MaxJobs is %d, but must be from 1 to %d", o.MaxJobs, limits.ItemsMax)
	case o.MaxWait != NoWait && o.MaxWait < time.Millisecond:
		return fmt.Sprintf("MaxWait is %v, but must be NoWait or at least 1ms; "+
			"write 5 * time.Second", o.MaxWait)
	case slices.ContainsFunc(w.options.Middleware, isSet):
		return "Middleware surrounds single jobs; use a second worker, and wrap the handler yourself"
	case slices.ContainsFunc(w.client.hooks, onlySingle):
		return "the client has a Work hook, which surrounds single jobs; add it with WithJobsHook"
	}
	return ""
}

// decodeJobs fails the jobs that it cannot decode. It leaves them out, with the rest of their runs.
func decodeJobs[T any](codec Codec, call *jobsCall) (jobs []*Job[T], raws []*RawJob) {
	broken := make([]bool, len(call.jobs)) // By run.
	for i, raw := range call.jobs {
		if run := call.runOf[i]; broken[run] {
			raw.Fail(Snooze(0))
		} else if job, err := decodeJob[T](codec, raw); err != nil {
			raw.Fail(err)
			broken[run] = true
		} else {
			jobs, raws = append(jobs, job), append(raws, raw)
		}
	}
	return jobs, raws
}

func runInHooks(
	ctx context.Context, hooks []clientHooks, jobs []*RawJob, run func(context.Context) error,
) (err error) {
	for _, h := range hooks {
		if h.workJobs == nil {
			continue
		}
		var end func(error)
		if ctx, end = h.workJobs(ctx, jobs); end != nil {
			defer func() { end(err) }()
		}
	}
	return run(ctx)
}
