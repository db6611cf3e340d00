package main

import (
	"errors"
	"math/rand/v2"
	"os"
	"slices"

	"holdfast.example/holdfast"
)

// init adds all that the library of 0.3.0 lacks.
func init() {
	sources["timer"] = func(r *run, o op, _ string) handle {
		future := holdfast.Timer(r.ctx, r.job, o.hours("hours"), named(o)...)
		return handle{future, func() (string, error) { _, err := future.Result(); return "fired", err }}
	}
	sources["receive"] = func(r *run, o op, _ string) handle {
		future := holdfast.Receive[string](r.ctx, r.job, o.text("message"), optionsOf(o)...)
		return handle{future, future.Result}
	}
	moreOps["first"] = (*run).first
	moreOps["cancel"] = func(r *run, o op, last string) (string, error) {
		r.handle(o.text("handle")).future.(holdfast.AnyFuture).Cancel()
		return last, nil
	}
	moreOps["restart"] = func(r *run, o op, last string) (string, error) {
		return "", holdfast.Restart(r.ctx, r.job, program{r.job.Data.ID, last, o.list("body")})
	}
	moreOps["patched"] = (*run).patched
	moreOps["on_abort"] = func(r *run, o op, last string) (string, error) {
		cleanup := program{r.job.Data.ID + "/cleanup", last, o.list("body")}
		return last, holdfast.OnAbort(r.ctx, r.job, r.job.Queue, cleanup)
	}
	pickVersion = func() byte {
		digits, err := os.ReadFile(os.Getenv("INTERPRETER_VERSIONS"))
		if err != nil {
			return '2'
		}
		return digits[rand.N(len(digits))]
	}
	optionsOf = func(o op) (options []holdfast.CallOption) {
		if o["timeout"] != nil {
			options = append(options, holdfast.Timeout(o.hours("timeout")))
		}
		if o["concurrency"] != nil {
			options = append(options, holdfast.Concurrency(o.number("concurrency")))
		}
		return options
	}
	isTimeout = func(err error) bool {
		child, ok := errors.AsType[*holdfast.ChildFailed](err)
		return ok && child.Outcome == "timeout" || errors.Is(err, holdfast.ErrReceiveTimeout)
	}
	step = func(r *run, o op, fn stepFunc) (string, error) {
		return holdfast.StepWithAttempts(r.ctx, r.job, o.text("name"), max(o.number("attempts"), 1), fn)
	}
}

func (r *run) first(o op, _ string) (string, error) {
	var futures []holdfast.AnyFuture
	for _, key := range o.list("handles") {
		futures = append(futures, r.handle(key.(string)).future.(holdfast.AnyFuture))
	}
	winner, err := holdfast.First(r.ctx, r.job, o.text("name"), futures...)
	if err != nil {
		return "", err
	}
	return o.list("handles")[slices.Index(futures, winner)].(string), nil
}

func (r *run) patched(o op, last string) (_ string, err error) {
	isNew := r.version == '3'
	if r.version == '2' {
		if isNew, err = holdfast.Patched(r.ctx, r.job, o.text("name")); err != nil {
			return "", err
		}
	}
	if isNew {
		return r.block(o.list("then"), last)
	}
	return r.block(o.list("else"), last)
}
