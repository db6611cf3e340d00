package holdfast

import (
	"context"
	"sync"
	"sync/atomic"
	"time"

	"google.golang.org/protobuf/proto"

	pb "holdfast.example/holdfast/api/holdfastv1"
	"holdfast.example/holdfast/internal/share"
)

const (
	asyncJobsMax  = 10_000
	asyncBytesMax = 64 << 20
)

// asyncEnqueues holds the jobs of EnqueueAsync. It is safe for concurrent use.
type asyncEnqueues struct {
	calls share.Calls[*pb.JobSpec, Enqueued]
	open  atomic.Int64 // The jobs whose done functions have not returned.

	mu    sync.Mutex
	bytes int           // A small job counts as much as one of asyncJobsMax.
	freed chan struct{} // Nil while nobody waits for room.
}

// EnqueueAsync is like [Client.Enqueue], but returns before the job is stored, so that one
// goroutine can add jobs at full speed. It calls done once, with any error in [Enqueued.Err]. If
// done is nil, an error is logged. Calls of done may run at the same time. They must not block, or
// close the client.
//
// A queue gets the jobs in the order of these calls. With 10,000 jobs or 64 MiB on their way, it
// waits for room, and ctx ends only this wait. [Client.Close] waits for the jobs.
//
// With a handler's context it waits like Enqueue, so that no job is done before those that it adds.
func (c *Client) EnqueueAsync(
	ctx context.Context, queue string, data any, done func(Enqueued), options ...JobOption,
) {
	if done == nil {
		done = func(result Enqueued) {
			if result.Err != nil {
				c.log().Error("holdfast: an enqueue has failed", "queue", queue, "error", result.Err)
			}
		}
	}
	if ctx.Value(handlerPlace{}) != nil {
		result, _ := c.Enqueue(ctx, queue, data, options...)
		done(result)
		return
	}
	spec, err := c.jobSpec(ctx, queue, data, options)
	if err != nil {
		done(Enqueued{Err: err})
		return
	}
	begin, bytes := time.Now(), proto.Size(spec)
	weight := max(bytes, asyncBytesMax/asyncJobsMax+1)
	if err := c.async.takeRoom(ctx, weight, c.timeout); err != nil {
		done(c.neverSent(err, begin, queue))
		return
	}
	c.async.open.Add(1)
	c.async.calls.Go(queue, spec, bytes, func(result Enqueued, err error) {
		defer c.async.open.Add(-1)
		if c.async.freeRoom(weight); err != nil {
			result = c.neverSent(context.DeadlineExceeded, begin, queue)
		}
		done(result)
	})
}

func (c *Client) neverSent(cause error, begin time.Time, queue string) Enqueued {
	return Enqueued{Err: interrupted(cause, begin, c.cluster.setbacks.since(begin, queue))}
}

func (a *asyncEnqueues) takeRoom(ctx context.Context, weight int, timeout time.Duration) error {
	var over <-chan time.Time
	for ctx.Err() == nil {
		freed := a.tryRoom(weight)
		if freed == nil {
			return nil
		}
		if over == nil {
			over = time.After(timeout)
		}
		select {
		case <-freed:
		case <-ctx.Done():
		case <-over:
			return context.DeadlineExceeded
		}
	}
	return ctx.Err()
}

// tryRoom returns nil if it has taken the room. The last job may exceed the limit.
func (a *asyncEnqueues) tryRoom(weight int) <-chan struct{} {
	a.mu.Lock()
	defer a.mu.Unlock()
	if a.bytes < asyncBytesMax {
		a.bytes += weight
		return nil
	}
	if a.freed == nil {
		a.freed = make(chan struct{})
	}
	return a.freed
}

func (a *asyncEnqueues) freeRoom(weight int) {
	a.mu.Lock()
	defer a.mu.Unlock()
	if a.bytes -= weight; a.freed != nil {
		close(a.freed)
		a.freed = nil
	}
}

func (a *asyncEnqueues) await(timeout time.Duration) {
	for end := time.Now().Add(timeout); a.open.Load() > 0 && time.Now().Before(end); {
		time.Sleep(time.Millisecond)
	}
}

// sendAsync halves a call that is rejected as a whole, until the jobs at fault are alone.
func (c *Client) sendAsync(ctx context.Context, queue string, specs []*pb.JobSpec) []Enqueued {
	ctx, cancel := context.WithTimeout(ctx, c.timeout)
	defer cancel()
	results := make([]Enqueued, 0, len(specs))
	var send func(part []*pb.JobSpec)
	send = func(part []*pb.JobSpec) {
		shared := c.sendShared(ctx, queue, part)
		if shared[0].retryAlone && ctx.Err() == nil {
			send(part[:len(part)/2])
			send(part[len(part)/2:])
			return
		}
		for _, result := range shared {
			results = append(results, result.Enqueued)
		}
	}
	send(specs)
	return results
}
