package holdfast_test

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"holdfast.example/holdfast"
)

// These endings exist only in Go. tests/clients/handler_endings.txt has those of all libraries.

type nextFunc = func(context.Context) error

// errorList wraps its errors as go-multierror does.
type errorList []error

func (l errorList) Error() string          { return "several errors" }
func (l errorList) As(target any) bool     { return errors.As(errors.Join(l...), target) }
func (l errorList) WrappedErrors() []error { return l }

func TestOrdinaryErrorWinsOverVerdictsAtAnyDepth(t *testing.T) {
	down, skip, snooze := errors.New("down"), holdfast.Skip(), holdfast.Snooze(0)
	for want, errs := range map[holdfast.Outcome][]error{
		holdfast.Done: {nil, errors.Join(skip, nil, fmt.Errorf("row 2: %w", skip)), errorList{skip}},
		holdfast.Failed: {
			fmt.Errorf("rows: %w", errors.Join(errors.Join(skip, down), skip)),
			fmt.Errorf("%w: %w", down, skip), errorList{down, skip}, errorList{},
			errors.Join(snooze, holdfast.Retry(skip)), errors.Join(skip, holdfast.Verdict{}),
		},
		holdfast.Snoozed: {errors.Join(skip, snooze, skip)},
		holdfast.Buried: {
			errors.Join(holdfast.Retry(down), holdfast.Bury(down), snooze),
			holdfast.Bury(errors.Join(down, skip)),
		},
	} {
		for _, err := range errs {
			if got := holdfast.OutcomeOf(err); got != want {
				t.Errorf("%q gives %s, want %s", err, got, want)
			}
		}
	}
}

// outcome runs one job in a new queue, and returns how its first attempt ends.
func (f fixture) outcome(
	queue string, data any, options holdfast.WorkerOptions,
	handler func(context.Context, *intJob) error,
) (outcome holdfast.Outcome, cause error) {
	must(f.hf.Enqueue(f.ctx, queue, data))
	ctx, stop := context.WithCancel(f.ctx)
	defer stop()
	var first sync.Once
	options.OnOutcome = func(_ *holdfast.RawJob, o holdfast.Outcome, err error) {
		first.Do(func() { outcome, cause = o, err })
		stop()
	}
	worker := holdfast.NewWorker(f.hf, &options)
	holdfast.Handle(worker, queue, handler)
	is(f, worker.Run(ctx), nil)
	return outcome, cause
}

func release(ctx context.Context, _ *holdfast.RawJob, next nextFunc) error {
	ctx, cancel := context.WithTimeout(ctx, time.Hour)
	defer cancel()
	return next(ctx)
}

func cancelWith(cause error) holdfast.Middleware {
	return func(ctx context.Context, _ *holdfast.RawJob, next nextFunc) error {
		ctx, cancel := context.WithCancelCause(ctx)
		cancel(cause)
		return next(ctx)
	}
}

func rescue(ctx context.Context, _ *holdfast.RawJob, next nextFunc) error {
	_ = next(ctx)
	return nil
}

func reword(ctx context.Context, _ *holdfast.RawJob, next nextFunc) error {
	return fmt.Errorf("reworded: %v", next(ctx))
}

func deny(context.Context, *holdfast.RawJob, nextFunc) error { return errors.New("denied") }

func cancelOnce(ctx context.Context, job *holdfast.RawJob, next nextFunc) error {
	if cancelWith(nil)(ctx, job, next) == nil {
		return errors.New("next has hidden the cancellation")
	}
	return next(ctx)
}

func TestNestedMiddlewareForgivesOnlyOrdinaryErrors(t *testing.T) {
	f := start(t)
	type chain = []holdfast.Middleware
	down, snooze, cancel := errors.New("down"), holdfast.Snooze(time.Hour), cancelWith(nil)
	for name, c := range map[string]struct {
		chain   chain
		returns error
		want    holdfast.Outcome
	}{
		"released_afterwards":   {chain{release, release}, nil, holdfast.Done},
		"rescued_and_released":  {chain{release, rescue, release}, down, holdfast.Done},
		"repeated_after_cancel": {chain{rescue, cancelOnce}, nil, holdfast.Done},
		"skip_after_cancel":     {chain{cancel, rescue}, holdfast.Skip(), holdfast.Done},
		"rescue_outside_cancel": {chain{rescue, reword, cancel}, nil, holdfast.Failed},
		"rescue_inside_cancel":  {chain{cancel, rescue}, down, holdfast.Failed},
		"cause_is_a_skip":       {chain{cancelWith(holdfast.Skip())}, nil, holdfast.Failed},
		"cause_is_the_workers":  {chain{cancelWith(holdfast.ErrJobTimeout)}, nil, holdfast.Failed},
		"handler_never_ran":     {chain{rescue, deny}, nil, holdfast.Failed},
		"reworded_verdict":      {chain{rescue, reword}, snooze, holdfast.Snoozed},
		"error_beside_verdict":  {chain{rescue}, errors.Join(down, snooze), holdfast.Snoozed},
	} {
		got, cause := f.outcome(name, 1, holdfast.WorkerOptions{Middleware: c.chain},
			func(context.Context, *intJob) error { return c.returns })
		if got != c.want {
			t.Errorf("%s: got %s with %v, want %s", name, got, cause, c.want)
		}
	}

	succeed := func(context.Context, *intJob) error { return nil }
	rescued := holdfast.WorkerOptions{Middleware: chain{rescue}}
	got, _ := f.outcome("undecodable", "x", rescued, succeed)
	equal(t, got, holdfast.Failed)
	for want, hook := range map[holdfast.Outcome]holdfast.Middleware{
		holdfast.Done: release, holdfast.Failed: cancel,
	} {
		f.hf = f.node.Client(quiet, holdfast.WithHooks(holdfast.Hooks{Work: hook}))
		got, _ = f.outcome(string(want), 1, holdfast.WorkerOptions{}, succeed)
		equal(t, got, want)
	}
}

// Middleware that buries on any error must not bury the jobs that a worker gives back at its stop.
func TestWorkersOwnCancellationAddsNoErrorForMiddleware(t *testing.T) {
	f := start(t)
	watch := func(ctx context.Context, _ *holdfast.RawJob, next nextFunc) error {
		is(t, next(ctx), nil)
		return nil
	}
	options := holdfast.WorkerOptions{
		Timeout: time.Millisecond, Middleware: []holdfast.Middleware{watch},
	}
	_, cause := f.outcome("q", 1, options, func(ctx context.Context, _ *intJob) error {
		<-ctx.Done()
		return nil
	})
	is(t, cause, holdfast.ErrJobTimeout)
}

func TestChannelOrIteratorInTheResultFailsTheJob(t *testing.T) {
	f := start(t)
	run := func(queue string, result any, returns error) (holdfast.Outcome, error) {
		return f.outcome(queue, 1, holdfast.WorkerOptions{}, func(_ context.Context, j *intJob) error {
			j.SetResult(result)
			return returns
		})
	}
	type export struct {
		Rows   <-chan int
		Cancel func() `json:"-"`
		done   chan int
	}
	cycle := map[string]any{}
	cycle["a"], cycle["b"] = cycle, []any{cycle}
	for name, c := range map[string]struct {
		result any
		kind   string
	}{
		"channel":  {make(chan error), "chan error"},
		"iterator": {slices.Values([]int{1}), "iter.Seq[int]"},
		"nested":   {[]any{cycle, map[int]*export{1: {Rows: make(chan int)}}}, "<-chan int"},
	} {
		got, cause := run(name, c.result, nil)
		equal(t, got, holdfast.Failed)
		equal(t, strings.Contains(fmt.Sprint(cause), "holds a "+c.kind), true)
	}
	got, _ := run("finished", []any{cycle, export{Cancel: func() {}, done: make(chan int)}}, nil)
	equal(t, got, holdfast.Done)
	got, _ = run("callback", struct{ OnClose func() }{func() {}}, nil)
	equal(t, got, holdfast.Done)
	got, _ = run("skipped", make(chan error), holdfast.Skip())
	equal(t, got, holdfast.Done)
}
