package holdfast_test

import (
	"context"
	"errors"
	"strings"
	"testing"

	"holdfast.example/holdfast"
)

func TestNewFeaturesFailTheJobBelowLevel8EvenIfTheErrorIsIgnored(t *testing.T) {
	f := startFlows(t)
	f.options.MaxAttempts, f.options.Middleware = 1, []holdfast.Middleware{holdfast.AtLevel7}
	features := func(ctx context.Context, job *textJob) map[string]func() {
		call := func(options ...holdfast.CallOption) holdfast.AnyFuture {
			return holdfast.Call[int](ctx, job, "child", 1, options...)
		}
		effect := func(context.Context) (int, error) { return f.count("effect"), nil }
		return map[string]func(){
			"Timer":       func() { holdfast.Timer(ctx, job, day) },
			"Receive":     func() { holdfast.Receive[int](ctx, job, "m") },
			"First":       func() { _, _ = holdfast.First(ctx, job, "", call()) },
			"Cancel":      func() { call().Cancel() },
			"Timeout":     func() { call(holdfast.Timeout(day)) },
			"Concurrency": func() { holdfast.Map[int](ctx, job, "c", []int{1}, holdfast.Concurrency(1)) },
			"Attempts":    func() { _, _ = holdfast.StepWithAttempts(ctx, job, "s", 2, effect) },
			"Patched":     func() { _, _ = holdfast.Patched(ctx, job, "p") },
			"OnAbort":     func() { _ = holdfast.OnAbort(ctx, job, "clean", 1) },
			"Restart":     func() { _ = holdfast.Restart(ctx, job, "") },
		}
	}
	on(f, "q", func(ctx context.Context, job *textJob) (int, error) {
		features(ctx, job)[job.Data]()
		_ = f.act(ctx, job, "effect", 0)
		return 0, nil
	})
	for name := range features(f.ctx, nil) {
		id := f.root(name)
		equal(t, f.drain(), drained{Failed: 1, Buried: 1})
		text := f.lastFailure(id).Message
		if !strings.Contains(text, name) || !strings.Contains(text, "requires feature level 8") {
			t.Errorf("%s failed with %q", name, text)
		}
		equal(t, len(must(f.hf.ListSteps(f.ctx, id))), 0)
		is(t, f.hf.CancelJob(f.ctx, id), nil)
	}
	equal(t, f.runs["effect"], 0)
}

func TestHandledErrorRepeatsWithAWarningBelowLevel8(t *testing.T) {
	f := startFlows(t)
	log := f.logged()
	f.options.Middleware = []holdfast.Middleware{holdfast.AtLevel7}
	on(f, "q", func(ctx context.Context, job *intJob) (int, error) {
		_ = f.act(ctx, job, "card", 9)
		return 0, errors.Join(f.act(ctx, job, "wallet", 0), holdfast.Sleep(ctx, job, day))
	})
	f.root(1)
	equal(t, f.drain(), drained{Done: 1})
	equal(t, f.runs, map[string]int{"q": 2, "card": 2, "wallet": 1})
	equal(t, log.count("workflow_needs_upgrade"), 1)
}
