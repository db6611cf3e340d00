package holdfast

import (
	"context"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	pb "holdfast.example/holdfast/api/holdfastv1"
)

const (
	reportedLeasesMax = 50_000
	reportsMax        = 64 // In flight.
	reportPatience    = 10 * time.Minute
	reportPauseMax    = 5 * time.Second
	reportAttemptMin  = time.Second
	reportAttemptMax  = 30 * time.Second
)

// heldLeases has every lease that a worker has received and that may still be valid. When a stream
// breaks, the worker reports them, so that the stream's other jobs return at once. It is safe for
// concurrent use.
type heldLeases struct {
	mu      sync.Mutex
	leases  map[leaseKey]*lease // Nil for a job that has ended here, with an unknown outcome.
	reports atomic.Int32
}

func (h *heldLeases) add(l *lease) {
	h.mu.Lock()
	defer h.mu.Unlock()
	if h.leases == nil {
		h.leases = map[leaseKey]*lease{}
	}
	h.leases[keyOf(l.job.Lease)] = l
}

// find returns nil if the job has ended here.
func (h *heldLeases) find(l *pb.Lease) *lease {
	h.mu.Lock()
	defer h.mu.Unlock()
	return h.leases[keyOf(l)]
}

// end forgets a lease, but keeps the key of a lost one for a while, because it may still be valid.
func (h *heldLeases) end(l *lease, outcome Outcome) {
	key := keyOf(l.job.Lease)
	h.mu.Lock()
	defer h.mu.Unlock()
	if outcome != Lost {
		delete(h.leases, key)
		return
	}
	h.leases[key] = nil
	time.AfterFunc(2*l.job.LeaseDuration.AsDuration(), func() {
		h.mu.Lock()
		defer h.mu.Unlock()
		delete(h.leases, key)
	})
}

// list returns false if there are too many for a report.
func (h *heldLeases) list() ([]*pb.Lease, bool) {
	h.mu.Lock()
	defer h.mu.Unlock()
	if len(h.leases) > reportedLeasesMax {
		return nil, false
	}
	leases := make([]*pb.Lease, 0, len(h.leases))
	for key := range h.leases {
		leases = append(leases, &pb.Lease{JobId: key.job, Token: key.token})
	}
	return leases, true
}

// report blocks until the cluster has the report, or cannot get it. The stream's reader must have
// ended. Without a report, the jobs that never arrived wait for their leases.
func (h *heldLeases) report(c *cluster, broken *node, streamKey []byte, queues []string) {
	defer h.reports.Add(-1)
	leases, fits := h.list()
	if h.reports.Add(1) > reportsMax || !fits {
		return
	}
	ctx, cancel := context.WithTimeout(c.open, reportPatience)
	defer cancel()
	request := &pb.ReportLeasesRequest{StreamKey: streamKey, Queues: queues, Leases: leases}
	// It bypasses c.invoke. A report for a stopped shard fails at every node for minutes, which must
	// not move the client's other calls from node to node.
	wait, limit := pauseMin, reportAttemptMin
	for {
		from := c.current.Load()
		for _, n := range slices.Concat(c.nodes[from:], c.nodes[:from]) {
			if n.address == broken.address && len(c.nodes) > 1 && wait == pauseMin {
				continue
			}
			if sendReport(ctx, c, n, request, limit) {
				return
			}
		}
		if !sleep(ctx, jitter(wait)) {
			return
		}
		wait, limit = min(2*wait, reportPauseMax), min(2*limit, reportAttemptMax)
	}
}

// sendReport returns false if a repeat may help.
func sendReport(
	ctx context.Context, c *cluster, n *node, request *pb.ReportLeasesRequest, limit time.Duration,
) bool {
	ctx, cancel := context.WithTimeout(ctx, limit)
	defer cancel()
	_, failure := n.send(ctx, &call{
		method:  pb.Holdfast_ReportLeases_FullMethodName,
		request: request, response: &pb.ReportLeasesResponse{},
	})
	if failure == nil {
		return true
	}
	c.log().Debug("holdfast: could not report the leases of a stream", "error", failure)
	return !failure.transient
}
