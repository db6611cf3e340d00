package holdfast

import (
	"context"
	"slices"
	"sync"

	"google.golang.org/protobuf/proto"

	pb "holdfast.example/holdfast/api/holdfastv1"
)

const (
	rowCacheBytesMax = 32 << 20
	rowOverheadBytes = 400 // What a decoded row needs beyond its encoded size.
)

// rowCache keeps the rows of long workflows, so that a replay reads only the new ones. When it is
// full, it drops arbitrary jobs. It is safe for concurrent use.
type rowCache struct {
	mu    sync.Mutex
	jobs  map[uint64]cachedRows
	bytes int
}

type cachedRows struct {
	rows  []*pb.Step
	bytes int
}

// read returns all rows of a job that was handed out.
func (c *rowCache) read(
	ctx context.Context, client *Client, job *pb.Job,
) (_ []*pb.Step, err error) {
	if len(job.Steps) >= int(job.StepCount) {
		return job.Steps, nil
	}
	known := c.take(job.Id)
	last := len(known.rows) - 1
	var more []*pb.Step
	if skip := last - int(job.StepsOffset); skip >= 0 && skip < len(job.Steps) {
		more = job.Steps[skip:]
	} else if last >= 0 && last < int(job.StepCount) {
		more, err = client.listStepsFrom(ctx, job.Id, last)
	}
	// The last known row is read again, because a restart or a restore replaces the rows.
	if len(more) > 0 && isSameRow(more[0], known.rows[last]) {
		more = more[1:]
	} else if err == nil {
		known = cachedRows{}
		more, err = client.listStepsFrom(ctx, job.Id, 0)
	}
	if err != nil {
		return nil, err
	}
	for _, row := range more {
		known.rows, known.bytes = append(known.rows, row), known.bytes+proto.Size(row)+rowOverheadBytes
	}
	if known.bytes <= rowCacheBytesMax {
		c.put(job.Id, known)
	}
	return slices.Clip(known.rows), nil
}

func isSameRow(a, b *pb.Step) bool {
	return a.LogMicros == b.LogMicros && a.Kind == b.Kind && a.Name == b.Name
}

func (c *rowCache) take(id uint64) cachedRows {
	c.mu.Lock()
	defer c.mu.Unlock()
	known := c.jobs[id]
	c.bytes -= known.bytes
	delete(c.jobs, id)
	return known
}

func (c *rowCache) put(id uint64, known cachedRows) {
	c.mu.Lock()
	defer c.mu.Unlock()
	if c.jobs == nil {
		c.jobs = map[uint64]cachedRows{}
	}
	c.bytes += known.bytes - c.jobs[id].bytes
	delete(c.jobs, id)
	for other, old := range c.jobs {
		if c.bytes <= rowCacheBytesMax {
			break
		}
		c.bytes -= old.bytes
		delete(c.jobs, other)
	}
	c.jobs[id] = known
}
