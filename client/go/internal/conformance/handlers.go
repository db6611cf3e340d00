package main

import (
	"bytes"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"os"
	"os/exec"
	"runtime"
	"strings"
	"time"

	"holdfast.example/holdfast"
)

func work(ctx context.Context, job *holdfast.Job[task]) error {
	t, line := job.Data, fields{"n": job.Data.N, "attempt": job.Attempt}
	say("start", line)
	if err := misbehave(ctx, t.Kind); err != nil {
		return err
	}
	time.Sleep(time.Duration(t.Ms) * time.Millisecond)
	switch {
	case errors.Is(context.Cause(ctx), holdfast.ErrLeaseLost):
		say("lost", line)
	case t.Kind == "poison" || t.Kind == "fail_once" && job.Attempt == 1:
		say("failed", line)
		panic(t.Kind)
	default:
		say("done", line)
	}
	return nil
}

func misbehave(ctx context.Context, kind string) error {
	switch kind {
	case "slow":
		time.Sleep(3 * time.Second)
	case "hang":
		time.Sleep(time.Hour)
	case "give_up":
		<-ctx.Done()
	case "caused":
		return fmt.Errorf("outer: %w", errors.New("inner"))
	case "garbled":
		return errors.New("garbled \xff" + strings.Repeat("x", 80<<20))
	case "exit_thread":
		runtime.Goexit()
	case "panic_nil":
		panic(nil)
	case "nil_error":
		return (*os.PathError)(nil)
	}
	return nil
}

func hoard(ctx context.Context, job *holdfast.Job[task]) error {
	held := bytes.Repeat([]byte{1}, 20<<20)
	defer runtime.KeepAlive(held)
	say("held", fields{"n": job.Data.N})
	switch job.Data.Kind {
	case "fail":
		return errors.New("the job asks to fail")
	case "snooze":
		return holdfast.Snooze(time.Hour)
	case "program":
		return exec.Command("conformance-program").Run()
	case "suspend":
		_, err := holdfast.Call[any](ctx, job, job.Queue+".children", job.Data).Result()
		return err
	}
	return nil
}

func surround(ctx context.Context, job *holdfast.RawJob, next func(context.Context) error) error {
	var t task
	if err := json.Unmarshal(job.Body, &t); err != nil {
		return err
	}
	say("before", fields{"n": t.N})
	if t.Kind == "veto" {
		return holdfast.Bury(errors.New(t.Text))
	}
	err := next(ctx)
	say("after", fields{"n": t.N})
	if t.Kind == "rescue" {
		return nil
	}
	return err
}

func serve(ctx context.Context, job *holdfast.Job[task]) error {
	t := job.Data
	say("start", fields{"n": t.N})
	if t.Kind == "progress" {
		job.Progress(0.5, t.Text)
	}
	for t.Gate != "" && ctx.Err() == nil {
		if _, err := os.Stat(t.Gate); err == nil {
			break
		}
		time.Sleep(10 * time.Millisecond)
	}
	say("end", fields{"n": t.N})
	return endByKind(ctx, job)
}

func endByKind(ctx context.Context, job *holdfast.Job[task]) error {
	text := job.Data.Text
	chain := func() error {
		return job.FollowUp(ctx, job.Queue+".next", job.Data, holdfast.Group(text))
	}
	switch job.Data.Kind {
	case "bury":
		return holdfast.Bury(errors.New(text))
	case "snooze":
		return holdfast.Snooze(time.Hour)
	case "retry":
		return holdfast.Retry(errors.New(text)).After(time.Hour)
	case "hold_group":
		return holdfast.Snooze(0).HoldGroup(30 * time.Minute)
	case "hold_queue":
		return holdfast.Snooze(0).HoldQueue(30 * time.Minute)
	case "chain":
		return chain()
	case "chain_fail":
		return errors.Join(chain(), errors.New(text))
	case "fail", "rescue":
		return errors.New(text)
	case "describe":
		note := job.Attributes["note"]
		text = fmt.Sprintf("%d %s %d %s %s", job.ID, job.Queue, job.Attempt, job.Group, note)
	case "summary":
		batch := job.EndedBatch
		text = fmt.Sprintf("%d/%d/%d", batch.Done, batch.Failed, batch.Total)
	}
	job.SetResult(fields{"text": text})
	return nil
}
