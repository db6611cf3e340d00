package main

import (
	"context"
	"errors"
	"time"

	"holdfast.example/holdfast"
)

// trial is a line of the role "warn".
type trial struct {
	N           int
	Queue       string
	Work        bool
	DelayMs     int64  `json:"delay_ms"`
	TTLMs       int64  `json:"ttl_ms"`
	FollowUp    string `json:"follow_up"`
	MaxAttempts int    `json:"max_attempts"`
}

func (t trial) execute(ctx context.Context, hf *holdfast.Client) {
	event, run := "added", t.enqueue
	if t.Work {
		event, run = "done", t.workOnce
	}
	err := run(ctx, hf)
	if failure, ok := errors.AsType[*holdfast.Error](err); ok {
		say("rejected", fields{"n": t.N, "reason": failure.Reason, "message": failure.Message})
		return
	}
	say(must(event, err), fields{"n": t.N})
}

func (t trial) enqueue(ctx context.Context, hf *holdfast.Client) error {
	_, err := hf.Enqueue(ctx, t.Queue, task{N: t.N},
		holdfast.Delay(time.Duration(t.DelayMs)*time.Millisecond),
		holdfast.TTL(time.Duration(t.TTLMs)*time.Millisecond))
	return err
}

func (t trial) workOnce(ctx context.Context, hf *holdfast.Client) error {
	ctx, stop := context.WithCancel(ctx)
	defer stop()
	worker := holdfast.NewWorker(hf, &holdfast.WorkerOptions{
		Concurrency: 1, MaxAttempts: t.MaxAttempts,
	})
	holdfast.Handle(worker, t.Queue, func(ctx context.Context, job *holdfast.Job[task]) error {
		stop() // The worker still completes this job.
		if t.FollowUp == "" {
			return nil
		}
		return job.FollowUp(ctx, t.FollowUp, job.Data)
	})
	return worker.Run(ctx)
}
