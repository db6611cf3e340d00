package holdfast

import (
	"context"
	"errors"
	"sync"
	"time"

	pb "holdfast.example/holdfast/api/holdfastv1"
)

const (
	queueKnownFor  = time.Second
	queueRecentFor = 3 * time.Second // After queueKnownFor.
	queueDeniedFor = time.Minute
)

// queueCache reads the options of a worker's queues in the background, with one read in flight per
// queue. During an outage, it keeps the last response. It is safe for concurrent use.
type queueCache struct {
	w       *Worker
	mu      sync.Mutex
	entries map[string]queueEntry
}

type queueEntry struct {
	queue *pb.Queue
	err   error // ErrUnavailable until a node has responded.
	until time.Time

	reading   chan struct{} // Closed at the end of the read in flight. Nil without one.
	readSince time.Time
}

// get waits for a due read until that read has taken probeTimeout.
func (c *queueCache) get(ctx context.Context, name string) (*pb.Queue, error) {
	return c.await(ctx, name, probeTimeout)
}

// recent is like get, but does not wait if the options were read a moment ago.
func (c *queueCache) recent(ctx context.Context, name string) (*pb.Queue, error) {
	if e := c.refresh(name); time.Since(e.until) < queueRecentFor {
		return e.queue, e.err
	}
	return c.get(ctx, name)
}

func (c *queueCache) await(
	ctx context.Context, name string, patience time.Duration,
) (*pb.Queue, error) {
	e := c.refresh(name)
	if e.reading != nil {
		select {
		case <-e.reading:
			e = c.refresh(name)
		case <-time.After(patience - time.Since(e.readSince)):
		case <-ctx.Done():
		}
	}
	return e.queue, e.err
}

// refresh starts a read if one is due.
func (c *queueCache) refresh(name string) queueEntry {
	c.mu.Lock()
	defer c.mu.Unlock()
	e, found := c.entries[name]
	if !found {
		e.err = ErrUnavailable
	}
	if now := time.Now(); e.reading == nil && now.After(e.until) {
		e.reading, e.readSince = make(chan struct{}), now
		c.entries[name] = e
		go c.read(name)
	}
	return e
}

func (c *queueCache) read(name string) {
	queue, err := c.w.client.readQueue(c.w.running, name)
	keep := queueKnownFor
	if errors.Is(err, ErrDenied) {
		keep = queueDeniedFor
	}
	c.mu.Lock()
	defer c.mu.Unlock()
	close(c.entries[name].reading)
	c.entries[name] = queueEntry{queue: queue, err: err, until: time.Now().Add(keep)}
}

// readQueue waits out an outage until ctx ends.
func (c *Client) readQueue(ctx context.Context, name string) (*pb.Queue, error) {
	for {
		queue, err := c.API().GetQueue(ctx, &pb.GetQueueRequest{Name: name})
		if !errors.Is(err, ErrUnavailable) || !sleep(ctx, pauseMin) {
			return queue, err
		}
	}
}
