package main

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"os"
	"runtime"
	"slices"
	"strconv"
	"strings"
	"sync"
	"time"

	"holdfast.example/holdfast"
)

// row is a job of the role "endings".
type row struct {
	N                                 int
	Handler, Cancel, Middleware, Gate string
	FollowUp                          string `json:"follow_up"`
}

var (
	errOrdinary = errors.New("an ordinary error")
	hasRun      sync.Map // The ids of the jobs whose handler is error_once.
)

func workOnEndings(hf *holdfast.Client, queue string) {
	worker := holdfast.NewWorker(hf, &holdfast.WorkerOptions{
		Concurrency: must(strconv.Atoi(os.Getenv("ENDINGS_SLOTS"))),
		Timeout:     must(time.ParseDuration(os.Getenv("ENDINGS_TIMEOUT_S") + "s")),
		StopTimeout: 200 * time.Millisecond,
		Middleware:  []holdfast.Middleware{surroundRow},
	})
	holdfast.Handle(worker, queue, actOut)
	worker.Main()
}

func actOut(ctx context.Context, job *holdfast.Job[row]) error {
	r := job.Data
	if err := nameFollowUps(ctx, job, r.FollowUp); err != nil {
		return err
	}
	say("work", fields{"n": r.N, "token": fmt.Sprint(job.Token)})
	if r.Cancel != "-" {
		<-ctx.Done()
		say("cancelled", fields{"n": r.N})
	}
	if r.Middleware == "detach" {
		awaitFile(r.Gate)
	}
	return endAs(ctx, job, r.Handler)
}

func awaitFile(path string) {
	for _, err := os.Stat(path); err != nil; _, err = os.Stat(path) {
		time.Sleep(10 * time.Millisecond)
	}
}

func nameFollowUps(ctx context.Context, job *holdfast.Job[row], kind string) (err error) {
	data := fields{"n": job.Data.N}
	switch kind {
	case "good":
		return job.FollowUp(ctx, "next", data)
	case "bad_queue":
		return job.FollowUp(ctx, "no:such name", data)
	case "bad_group":
		return job.FollowUp(ctx, "next", data, holdfast.Group(strings.Repeat("g", 5000)))
	case "too_many":
		for i := 0; i < 10_001 && err == nil; i++ {
			err = job.FollowUp(ctx, "next", data)
		}
	}
	return err
}

func endAs(ctx context.Context, job *holdfast.Job[row], ending string) error {
	if first, second, both := strings.Cut(ending, "+"); both {
		return errors.Join(endAs(ctx, job, first), endAs(ctx, job, second))
	}
	if inner, wrapped := strings.CutPrefix(ending, "wrapped_"); wrapped {
		return fmt.Errorf("wrapped: %w", endAs(ctx, job, inner))
	}
	if strings.HasPrefix(ending, "suspend") {
		return suspendAs(ctx, job, ending)
	}
	switch ending {
	case "return":
	case "error":
		return errOrdinary
	case "error_once":
		if _, repeated := hasRun.LoadOrStore(job.ID, true); !repeated {
			return errOrdinary
		}
	case "skip":
		return holdfast.Skip()
	case "bury":
		return holdfast.Bury(errOrdinary)
	case "snooze":
		return holdfast.Snooze(time.Hour)
	case "retry":
		return holdfast.Retry(errOrdinary)
	case "retry_later":
		return holdfast.Retry(errOrdinary).After(time.Hour)
	case "crash":
		panic("a crash")
	case "exit":
		runtime.Goexit()
	case "bad_follow_up":
		return nameFollowUps(ctx, job, "bad_queue")
	case "generator":
		job.SetResult(slices.Values([]int{1}))
	case "generators":
		job.SetResult([]any{slices.Values([]int{1})})
	default:
		return holdfast.Bury(fmt.Errorf("there is no ending %q", ending))
	}
	return nil
}

func suspendAs(ctx context.Context, job *holdfast.Job[row], ending string) error {
	call := func() *holdfast.Future[any] {
		return holdfast.Call[any](ctx, job, job.Queue+".children", fields{"n": job.Data.N})
	}
	child := call()
	switch ending {
	case "suspend_pending":
		return nil
	case "suspend_finally":
		defer call()
	}
	_, err := child.Result()
	switch ending {
	case "suspend_caught":
		return nil
	case "suspend_error":
		return errOrdinary
	}
	return err
}

func surroundRow(
	ctx context.Context, job *holdfast.RawJob, next func(context.Context) error,
) error {
	var r row
	if err := json.Unmarshal(job.Body, &r); err != nil {
		return err
	}
	switch r.Middleware {
	case "rescue":
		_ = next(ctx)
	case "fail":
		_ = next(ctx)
		return errOrdinary
	case "repeat":
		if next(ctx) != nil {
			return next(ctx)
		}
	case "forget":
	case "skip":
		return holdfast.Skip()
	case "detach":
		go next(ctx)
	case "limit":
		ctx, cancel := context.WithTimeout(ctx, 300*time.Millisecond)
		defer cancel()
		return next(ctx)
	default:
		return next(ctx)
	}
	return nil
}
