// Command interpreter runs the generated workflows of tests/clients/workflows.
//
// Usage: interpreter ENDPOINT QUEUE. This file also compiles alone, with the library of 0.3.0.
package main

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"os"
	"strings"
	"sync"
	"time"

	"holdfast.example/holdfast"
)

type program struct {
	ID   string `json:"id"`
	Last string `json:"last"`
	Body block  `json:"body"`
}

// An op keeps its decoded JSON, so that a child gets exactly the same fields.
type (
	op    map[string]any
	block = []any
)

func (o op) text(key string) string { text, _ := o[key].(string); return text }
func (o op) number(key string) int  { number, _ := o[key].(float64); return int(number) }
func (o op) list(key string) block  { list, _ := o[key].(block); return list }

func (o op) hours(key string) time.Duration { return time.Duration(o.number(key)) * time.Hour }

// Declined is the error of a step.
type Declined struct {
	Step     string
	Status   int
	Response *response // A replay lacks it.
}

type response struct{ Body string }

func declined(o op) *Declined {
	err := &Declined{Step: o.text("name"), Status: o.number("status")}
	if err.Status != 0 {
		err.Response = &response{"empty"}
	}
	return err
}

// read returns what a try appends to the name of the step.
func (e *Declined) read(part string) string {
	switch part {
	case "status":
		return fmt.Sprint(":", e.Status)
	case "body":
		return ":" + cmp.Or(e.Response, &response{}).Body
	case "log":
		_ = fmt.Sprintf("%v %+v %#v", e, e, e)
	}
	return ""
}

func (e *Declined) Error() string { return e.Step }

type handle struct {
	future any
	result func() (string, error)
}

// run is one run of the handler.
type run struct {
	ctx     context.Context
	job     *holdfast.Job[program]
	handles sync.Map
	version byte // Of the code, as a digit.
}

type stepFunc = func(context.Context) (string, error)

// events.go extends these.
var (
	sources     = map[string]func(*run, op, string) handle{"call": (*run).call, "map": (*run).mapAll}
	moreOps     = map[string]func(*run, op, string) (string, error){}
	optionsOf   = func(op) []holdfast.CallOption { return nil }
	isTimeout   = func(error) bool { return false }
	pickVersion = func() byte { return '2' }
	step        = func(r *run, o op, fn stepFunc) (string, error) {
		return holdfast.Step(r.ctx, r.job, o.text("name"), fn)
	}
)

var client *holdfast.Client

var (
	counts     = map[string]int{}
	countsLock sync.Mutex
)

func (r *run) count(name string) int {
	countsLock.Lock()
	defer countsLock.Unlock()
	counts[r.job.Data.ID+" "+name]++
	return counts[r.job.Data.ID+" "+name]
}

func (r *run) handle(key string) handle {
	found, _ := r.handles.Load(key)
	return found.(handle)
}

func named(o op) []holdfast.CallOption {
	if o["unnamed"] == true {
		return optionsOf(o)
	}
	return append(optionsOf(o), holdfast.StepName(o.text("name")))
}

func (r *run) call(o op, last string) handle {
	child := program{r.job.Data.ID + "/" + o.text("name"), last, o.list("body")}
	future := holdfast.Call[string](r.ctx, r.job, r.job.Queue, child, named(o)...)
	return handle{future, future.Result}
}

func (r *run) mapAll(o op, last string) handle {
	var children []program
	for i, body := range o.list("bodies") {
		id := fmt.Sprintf("%s/%s.%d", r.job.Data.ID, o.text("name"), i)
		children = append(children, program{id, last, body.(block)})
	}
	future := holdfast.Map[string](r.ctx, r.job, r.job.Queue, children, named(o)...)
	return handle{future, func() (string, error) {
		results, err := future.Result()
		return strings.Join(results, "+"), err
	}}
}

func (r *run) block(ops block, last string) (_ string, err error) {
	for _, o := range ops {
		if last, err = r.do(o.(map[string]any), last); err != nil {
			return "", err
		}
	}
	return last, nil
}

func (r *run) do(o op, last string) (string, error) {
	switch kind, name := o.text("op"), o.text("name"); kind {
	case "start":
		source := op(o["source"].(map[string]any))
		r.handles.Store(source.text("name"), sources[source.text("op")](r, source, last))
	case "await":
		return r.handle(o.text("handle")).result()
	case "step":
		return step(r, o, func(context.Context) (string, error) {
			if o["cancels"] == true {
				_ = client.CancelJob(context.Background(), r.job.ID) // The effects show a failure.
				time.Sleep(50 * time.Millisecond)
			}
			if fmt.Println(r.job.Data.ID, name, last); r.count(name) <= o.number("fails") {
				return "", declined(o)
			}
			return name + "(" + last + ")", nil
		})
	case "sleep":
		if o["unnamed"] == true {
			return last, holdfast.Sleep(r.ctx, r.job, o.hours("hours"))
		}
		return last, holdfast.SleepNamed(r.ctx, r.job, name, o.hours("hours"))
	case "try":
		return r.try(o, last)
	case "if":
		if last == o.text("equals") {
			return r.block(o.list("then"), last)
		}
		return r.block(o.list("else"), last)
	case "all":
		return r.all(o.list("branches"), last)
	case "bury":
		if name == "" || r.count(name) == 1 {
			return "", holdfast.Bury(errors.New("buried"))
		}
	case "crash":
		if r.count(name) == 1 {
			return "", errors.New("crashed")
		}
	default:
		if source := sources[kind]; source != nil {
			return source(r, o, last).result()
		}
		return moreOps[kind](r, o, last)
	}
	return last, nil
}

func (r *run) try(o op, last string) (string, error) {
	value, err := r.block(o.list("body"), last)
	if failed, ok := errors.AsType[*Declined](err); ok {
		return r.block(o.list("catch"), "declined:"+failed.Step+failed.read(o.text("reads")))
	} else if isTimeout(err) {
		return r.block(o.list("catch"), "timeout")
	} else if child, ok := errors.AsType[*holdfast.ChildFailed](err); ok {
		return r.block(o.list("catch"), "child:"+child.Outcome)
	}
	return value, err
}

func (r *run) all(branches block, last string) (string, error) {
	values, errs := make([]string, len(branches)), make([]error, len(branches))
	var all sync.WaitGroup
	for i, branch := range branches {
		all.Go(func() { values[i], errs[i] = r.block(branch.(block), last) })
	}
	all.Wait()
	return strings.Join(values, "+"), errors.Join(errs...)
}

func main() {
	options := &holdfast.WorkerOptions{Concurrency: 16}
	client = holdfast.MustConnect(os.Args[1])
	worker := holdfast.NewWorker(client, options)
	holdfast.Handle(worker, os.Args[2], func(ctx context.Context, job *holdfast.Job[program]) error {
		r := &run{ctx: ctx, job: job, version: pickVersion()}
		result, err := r.block(job.Data.Body, job.Data.Last)
		job.SetResult(result)
		return err
	})
	worker.Main()
}
