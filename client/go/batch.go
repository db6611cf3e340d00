package holdfast

import (
	"context"
	"errors"
	"sync"
	"sync/atomic"
	"time"

	pb "holdfast.example/holdfast/api/holdfastv1"
)

// ErrBatchIncomplete means that a batch stays open, because one of its adds has failed.
var ErrBatchIncomplete = errors.New("holdfast: the batch stays open, because an add has failed")

// FollowUp is a job that is added exactly once when a batch ends.
type FollowUp struct {
	Queue   string
	Data    any
	Options []JobOption
}

// BatchOptions say what happens at the end of a batch.
type BatchOptions struct {
	OnSuccess *FollowUp     // Added if all jobs were done.
	OnEnd     *FollowUp     // Added in any case.
	Keep      time.Duration // How long the batch can be read after its end. 0: one day.

	// Strict makes a cancel also delete the batch's buried jobs, and those that it has adopted.
	//
	// A batch succeeds exactly if all the work that was added is done. It adopts the earlier job of
	// a duplicate, and counts kicked jobs again. Below feature level 10, only a strict batch does
	// this.
	Strict bool
}

// Batch adds jobs that are counted together. It is safe for concurrent use.
type Batch struct {
	client      *Client
	queue, name string
	incomplete  atomic.Bool
	duplicates  atomic.Int64

	mu     sync.RWMutex // Adds share it, so that Close waits for them.
	closed bool
}

// OpenBatch opens a batch in a queue, or continues an open one of that name.
func (c *Client) OpenBatch(
	ctx context.Context, queue, name string, options BatchOptions,
) (_ *Batch, err error) {
	spec := &pb.BatchSpec{Name: name, Keep: optionalDuration(options.Keep), Strict: options.Strict}
	if spec.OnSuccess, err = c.followUp(ctx, options.OnSuccess); err != nil {
		return nil, err
	}
	if spec.OnEnd, err = c.followUp(ctx, options.OnEnd); err != nil {
		return nil, err
	}
	if _, err := c.send(ctx, queue, nil, spec); err != nil {
		return nil, err
	}
	return &Batch{client: c, queue: queue, name: name}, nil
}

func (c *Client) followUp(ctx context.Context, f *FollowUp) (*pb.FollowUp, error) {
	if f == nil {
		return nil, nil
	}
	spec, err := c.jobSpec(ctx, f.Queue, f.Data, f.Options)
	return &pb.FollowUp{Queue: f.Queue, Job: spec}, err
}

// Add adds jobs to the batch, with the results of [Client.EnqueueMany]. After Close it returns
// [ErrInvalid]. A duplicate of a job in another batch is an error with the reason
// JOB_IN_OTHER_BATCH; see [BatchOptions].
func (b *Batch) Add(
	ctx context.Context, items []Item, options ...JobOption,
) (results []Enqueued, err error) {
	b.mu.RLock()
	defer b.mu.RUnlock()
	if b.closed {
		return nil, invalid("batch", "is closed")
	}
	specs, err := b.client.jobSpecs(ctx, b.queue, items, options)
	if err == nil {
		results, err = b.client.sendInParts(ctx, b.queue, specs, &pb.BatchSpec{Name: b.name})
	}
	if err != nil {
		b.incomplete.Store(true)
	}
	for _, result := range results {
		if result.Duplicate {
			b.duplicates.Add(1)
		}
	}
	return results, err
}

// Duplicates returns how many jobs of this value's adds had a dedup key that was taken.
func (b *Batch) Duplicates() int { return int(b.duplicates.Load()) }

// Close lets the batch end when its jobs have ended. After a failed add it returns
// [ErrBatchIncomplete], so that no follow-up takes a part for the whole. Then cancel the batch, or
// open it again and add the rest.
func (b *Batch) Close(ctx context.Context) error {
	b.mu.Lock()
	defer b.mu.Unlock()
	if b.closed {
		return nil
	}
	if b.incomplete.Load() {
		return ErrBatchIncomplete
	}
	_, err := b.client.send(ctx, b.queue, nil, &pb.BatchSpec{Name: b.name, Close: true})
	b.closed = err == nil
	return err
}
