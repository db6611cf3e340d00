package main

import (
	"context"
	"encoding/hex"
	"math"
	"time"

	"holdfast.example/holdfast"
	"holdfast.example/holdfast/api/schedulev1"
)

// command is a line of the role "drive", or one of its items.
type command struct {
	Op, Name, Cron string
	TimeZone       string `json:"time_zone"`
	ID             uint64
	Items          []command
	Data           task
	Hex, Group     *string
	Priority       *uint32
	DelayMs        *int64  `json:"delay_ms"`
	DedupKey       *string `json:"dedup_key"`
	Attributes     map[string]string

	State                            holdfast.JobState
	Prefix, URL, How, Action, Target string
}

func (c command) item() holdfast.Item {
	options := []holdfast.JobOption{holdfast.Attributes(c.Attributes)}
	if c.Priority != nil {
		options = append(options, holdfast.Priority(*c.Priority))
	}
	if c.DelayMs != nil {
		const longest = int64(math.MaxInt64 / time.Millisecond)
		delay := time.Duration(min(*c.DelayMs, longest)) * time.Millisecond
		options = append(options, holdfast.Delay(delay))
	}
	if c.Group != nil {
		options = append(options, holdfast.Group(*c.Group))
	}
	if c.DedupKey != nil {
		options = append(options, holdfast.DedupKey(*c.DedupKey))
	}
	if c.Hex != nil {
		return holdfast.Item{Data: must(hex.DecodeString(*c.Hex)), Options: options}
	}
	return holdfast.Item{Data: c.Data, Options: options}
}

func (c command) items() (items []holdfast.Item) {
	for _, one := range c.Items {
		items = append(items, one.item())
	}
	return items
}

func (c command) execute(ctx context.Context, hf *holdfast.Client, queue string) (fields, error) {
	switch c.Op {
	case "enqueue":
		item := c.item()
		job, err := hf.Enqueue(ctx, queue, item.Data, item.Options...)
		return fields{"id": job.ID, "duplicate": job.Duplicate}, err
	case "many":
		jobs, err := hf.EnqueueMany(ctx, queue, c.items())
		ids := []uint64{}
		for _, job := range jobs {
			ids = append(ids, job.ID)
		}
		return fields{"ids": ids}, err
	case "batch":
		return fields{}, c.batch(ctx, hf, queue)
	case "wait":
		result, err := holdfast.Wait[task](ctx, hf, c.ID, func(p holdfast.Progress) {
			say("progress", fields{"fraction": p.Fraction, "text": p.Text})
		})
		return fields{"text": result.Text}, err
	case "call":
		result, err := holdfast.EnqueueAndWait[task](ctx, hf, queue, c.Data)
		return fields{"text": result.Text}, err
	case "schedule":
		schedule := holdfast.Schedule{Cron: c.Cron, TimeZone: c.TimeZone, Data: c.Data}
		_, err := hf.PutSchedule(ctx, queue, c.Name, schedule)
		return fields{}, err
	case "unschedule":
		request := &schedulev1.DeleteScheduleRequest{Queue: queue, Name: c.Name}
		_, err := hf.Schedules().DeleteSchedule(ctx, request)
		return fields{}, err
	}
	return c.showAbility(ctx, hf, queue)
}

func (c command) batch(ctx context.Context, hf *holdfast.Client, queue string) error {
	onEnd := &holdfast.FollowUp{Queue: queue, Data: c.Data}
	batch, err := hf.OpenBatch(ctx, queue, c.Name, holdfast.BatchOptions{OnEnd: onEnd})
	if err != nil {
		return err
	}
	if _, err := batch.Add(ctx, c.items()); err != nil {
		return err
	}
	return batch.Close(ctx)
}
