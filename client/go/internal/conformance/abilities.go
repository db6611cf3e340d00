package main

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"iter"
	"reflect"
	"runtime"
	"strings"
	"time"

	"holdfast.example/holdfast"
)

// reserved is the job from the last "reserve".
var reserved *holdfast.ReservedJob

// pending is the job from the last "pend".
var pending *holdfast.PendingJob

// showAbility executes the commands for the table of abilities.
func (c command) showAbility(
	ctx context.Context, hf *holdfast.Client, queue string,
) (fields, error) {
	switch c.Op {
	case "get_job":
		return describe(hf.GetJob(ctx, c.ID))
	case "list_jobs":
		ids, err := collect(hf.ListJobs(ctx, queue, c.State),
			func(job *holdfast.JobInfo) any { return job.ID })
		return fields{"ids": ids}, err
	case "get_queue":
		q, err := hf.GetQueue(ctx, queue)
		if err != nil {
			return nil, err
		}
		return fields{
			"ready": q.Ready, "delayed": q.Delayed, "reserved": q.Reserved, "buried": q.Buried,
			"paused": q.Paused,
		}, nil
	case "list_queues":
		names, err := collect(hf.ListQueues(ctx, c.Prefix),
			func(q *holdfast.QueueInfo) any { return q.Name })
		return fields{"names": names}, err
	case "pause":
		return fields{}, hf.PauseQueue(ctx, queue, nil)
	case "resume":
		return fields{}, hf.ResumeQueue(ctx, queue)
	case "kick":
		return fields{}, hf.KickJob(ctx, c.ID)
	case "purge":
		_, err := hf.PurgeQueue(ctx, queue)
		return fields{}, err
	case "push":
		update := holdfast.PushUpdate{Subscribers: []holdfast.Subscriber{{URL: c.URL}}}
		_, err := hf.UpdatePush(ctx, queue, update)
		return fields{}, err
	case "unpush":
		return fields{}, hf.DeletePush(ctx, queue)
	case "reserve":
		return reserve(ctx, hf, queue)
	case "settle":
		return fields{}, c.settle(ctx)
	case "pend":
		return pend(ctx, hf, queue, c.Data)
	case "commit":
		result, _ := pending.Release(ctx)
		return fields{}, result.Err
	case "bulk":
		ended, err := c.startTask(ctx, hf, queue)
		if err == nil {
			ended, err = hf.WaitForTask(ctx, ended.ID)
		}
		return fields{"changed": ended.Changed}, err
	case "typed":
		job, err := holdfast.Queue[task](queue).Enqueue(ctx, hf, c.Data)
		return fields{"id": job.ID}, err
	case "test_job":
		return fields{"data": holdfast.NewJob(c.Data).Data}, nil
	case "words":
		return fields{"snooze": nameOf(holdfast.Snooze), "close": nameOf((*holdfast.Batch).Close)}, nil
	}
	return nil, fmt.Errorf("there is no op %q", c.Op)
}

func describe(job *holdfast.JobInfo, err error) (fields, error) {
	if err != nil {
		return nil, err
	}
	var data json.RawMessage
	err = job.Decode(&data)
	return fields{
		"id": job.ID, "state": job.State, "queue": job.Queue, "priority": job.Priority,
		"group": job.Group, "failures": job.Failures, "data": data,
	}, err
}

func collect[T any](items iter.Seq2[T, error], pick func(T) any) ([]any, error) {
	picked := []any{}
	for item, err := range items {
		if err != nil {
			return nil, err
		}
		picked = append(picked, pick(item))
	}
	return picked, nil
}

func reserve(ctx context.Context, hf *holdfast.Client, queue string) (fields, error) {
	jobs, err := hf.Reserve(ctx, &holdfast.ReserveOptions{Wait: 5 * time.Second}, queue)
	if err != nil {
		return nil, err
	} else if len(jobs) == 0 {
		return nil, errors.New("no job became ready")
	}
	reserved = jobs[0]
	return describe(&reserved.JobInfo, nil)
}

func pend(ctx context.Context, hf *holdfast.Client, queue string, data task) (_ fields, err error) {
	if pending, err = hf.EnqueuePending(ctx, queue, data); err != nil {
		return nil, err
	}
	return fields{"id": pending.ID}, nil
}

func (c command) settle(ctx context.Context) error {
	switch {
	case reserved == nil:
		return errors.New("no job is reserved")
	case c.How == "touch":
		return reserved.Touch(ctx, 0)
	case c.How == "release":
		return reserved.Release(ctx, 0)
	case c.How == "bury":
		return reserved.Bury(ctx, nil)
	case c.How == "delete":
		return reserved.Delete(ctx, nil)
	}
	return fmt.Errorf("there is no settlement %q", c.How)
}

func (c command) startTask(
	ctx context.Context, hf *holdfast.Client, queue string,
) (holdfast.Task, error) {
	options := []holdfast.TaskOption{holdfast.InState(c.State)}
	if c.Group != nil {
		options = append(options, holdfast.InGroup(*c.Group))
	}
	switch c.Action {
	case "move":
		return hf.MoveJobs(ctx, queue, c.Target, options...)
	case "send_back":
		return hf.SendBackJobs(ctx, queue, options...)
	case "retry":
		return hf.RetryJobs(ctx, queue, options...)
	case "delete":
		return hf.DeleteMatchingJobs(ctx, queue, c.State, options...)
	}
	return holdfast.Task{}, fmt.Errorf("there is no action %q", c.Action)
}

func nameOf(function any) string {
	name := runtime.FuncForPC(reflect.ValueOf(function).Pointer()).Name()
	return name[strings.LastIndexByte(name, '.')+1:]
}
