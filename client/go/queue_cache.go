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
	queueDeniedFor = time.Minute
)

// queueCache reads the options of a worker's queues. It is safe for concurrent use.
type queueCache struct {
	client  *Client
	entries sync.Map // From name to *queueEntry.
}

type queueEntry struct {
	mu    sync.Mutex // Held during the call, so that concurrent readers share it.
	until time.Time
	queue *pb.Queue
	err   error
}

func (c *queueCache) get(name string) (*pb.Queue, error) {
	value, _ := c.entries.LoadOrStore(name, &queueEntry{})
	e := value.(*queueEntry)
	e.mu.Lock()
	defer e.mu.Unlock()
	if time.Now().After(e.until) {
		ctx, cancel := context.WithTimeout(context.Background(), probeTimeout)
		defer cancel()
		e.queue, e.err = c.client.API().GetQueue(ctx, &pb.GetQueueRequest{Name: name})
		e.until = time.Now().Add(queueKnownFor)
		if errors.Is(e.err, ErrDenied) {
			e.until = time.Now().Add(queueDeniedFor)
		}
	}
	return e.queue, e.err
}
