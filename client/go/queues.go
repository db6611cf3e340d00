package holdfast

import (
	"cmp"
	"context"
	"iter"
	"time"

	pb "holdfast.example/holdfast/api/holdfastv1"
	"holdfast.example/holdfast/internal/limits"
)

// QueueInfo describes a queue. Its counts are exact, and all from the same moment.
type QueueInfo struct {
	Name      string
	CreatedAt time.Time

	Ready     int
	Delayed   int
	Reserved  int
	Buried    int
	Suspended int    // The delayed jobs that wait for their children.
	Finished  int    // Records, which are in no other count.
	Bytes     uint64 // Of its jobs.

	TotalEnqueued uint64 // Since the queue was created.
	TotalDeleted  uint64 // In any way, including purges.
	TotalFailed   uint64 // Attempts that a worker has reported as failed.

	Paused      bool
	PauseReason string
	ResumeAt    time.Time // When the pause ends by itself. Zero: it does not.
	Pushes      bool      // See [Client.GetPush].

	// The main options. For a limit, 0 means none.
	DefaultLease    time.Duration
	TTL             time.Duration
	KeepFinished    time.Duration
	MaxAttempts     int
	MaxJobs         uint64
	MaxBytes        uint64
	MaxReserved     uint64
	DeadLetterQueue string
	Labels          map[string]string
}

func queueInfo(m *pb.Queue) *QueueInfo {
	n := cmp.Or(m.Counts, &pb.QueueCounts{})
	return &QueueInfo{
		Name: m.Name, CreatedAt: timeOf(m.CreateTime),
		Ready: int(n.Ready), Delayed: int(n.Delayed), Reserved: int(n.Reserved), Buried: int(n.Buried),
		Suspended: int(n.Suspended), Finished: int(n.Finished), Bytes: n.Bytes,
		TotalEnqueued: n.TotalEnqueued, TotalDeleted: n.TotalDeleted, TotalFailed: n.TotalFailed,
		Paused: m.Paused, PauseReason: m.PauseReason, ResumeAt: timeOf(m.ResumeTime), Pushes: m.Pushes,
		DefaultLease: m.DefaultLease.AsDuration(), TTL: m.Ttl.AsDuration(),
		KeepFinished: m.KeepFinished.AsDuration(), MaxAttempts: int(m.RetryPolicy.GetMaxAttempts()),
		MaxJobs: m.MaxJobs, MaxBytes: m.MaxBytes, MaxReserved: m.MaxReserved,
		DeadLetterQueue: m.DeadLetterQueue, Labels: m.Labels,
	}
}

// GetQueue returns a queue, or else [ErrNotFound]. A queue without options disappears when it has
// been empty for a minute.
func (c *Client) GetQueue(ctx context.Context, queue string) (*QueueInfo, error) {
	message, err := c.API().GetQueue(ctx, &pb.GetQueueRequest{Name: queue})
	if err != nil {
		return nil, err
	}
	return queueInfo(message), nil
}

// ListQueues iterates over the queues whose names start with prefix, in the order of their names.
// The prefix may be empty. The iteration ends after an error.
func (c *Client) ListQueues(ctx context.Context, prefix string) iter.Seq2[*QueueInfo, error] {
	pages := Pages(ctx, c.API().ListQueues, &pb.ListQueuesRequest{Prefix: prefix})
	return itemsOf(pages, (*pb.ListQueuesResponse).GetQueues, queueInfo)
}

// PauseOptions configure [Client.PauseQueue].
type PauseOptions struct {
	Duration time.Duration // 0: until [Client.ResumeQueue].
	Reason   string        // For people. At most 255 bytes.
}

// PauseQueue stops the hand-outs of a queue, and creates the queue if necessary. Its running jobs
// go on, and producers can still enqueue. options may be nil.
func (c *Client) PauseQueue(ctx context.Context, queue string, options *PauseOptions) error {
	o := cmp.Or(options, &PauseOptions{})
	request := &pb.PauseQueueRequest{Queue: queue, Reason: o.Reason, AllowMissing: true}
	if err := setLifetime(&request.Duration, "Duration", o.Duration); err != nil {
		return err
	}
	_, err := c.API().PauseQueue(ctx, request)
	return err
}

// ResumeQueue ends a queue's pause, and the holds of the queue and its groups.
func (c *Client) ResumeQueue(ctx context.Context, queue string) error {
	_, err := c.API().ResumeQueue(ctx, &pb.ResumeQueueRequest{Queue: queue})
	return err
}

// Kick makes up to maxJobs buried jobs ready. It returns their number, also with an error. A job
// stays buried if an unfinished one has its dedup key; see the guard kick_doubles_job. To select
// jobs by a filter, use [Client.RetryJobs].
func (c *Client) Kick(ctx context.Context, queue string, maxJobs int) (int, error) {
	return c.kickFrom(ctx, queue, maxJobs, pb.KickFrom_KICK_FROM_BURIED)
}

// KickDelayed is like [Client.Kick], but takes delayed jobs.
func (c *Client) KickDelayed(ctx context.Context, queue string, maxJobs int) (int, error) {
	return c.kickFrom(ctx, queue, maxJobs, pb.KickFrom_KICK_FROM_DELAYED)
}

func (c *Client) kickFrom(
	ctx context.Context, queue string, maxJobs int, from pb.KickFrom,
) (kicked int, _ error) {
	if maxJobs < 1 {
		return 0, invalid("max_jobs", "is %d, but must be at least 1", maxJobs)
	}
	for {
		part := min(maxJobs-kicked, limits.ItemsMax) // The most for a call with a request id.
		request := &pb.KickRequest{Queue: queue, MaxJobs: uint32(part), From: from}
		response, err := c.API().Kick(ctx, request)
		done := int(response.GetKickedJobs())
		if kicked += done; err != nil || done < part || kicked == maxJobs {
			return kicked, err
		}
	}
}

// KickJob makes one buried or delayed job ready. For a job in another state, the error has the
// reason JOB_NOT_KICKABLE.
func (c *Client) KickJob(ctx context.Context, id uint64) error {
	response, err := c.API().KickJobs(ctx, &pb.KickJobsRequest{JobIds: []uint64{id}})
	_, err = onlyResult(response.GetResults(), err)
	return err
}

// PurgeQueue deletes a queue's jobs in the given states, and returns their number. Without states,
// it deletes all jobs, including running ones. Only [StateFinished] deletes records. The queue
// keeps its options and its dedup keys.
func (c *Client) PurgeQueue(ctx context.Context, queue string, states ...JobState) (int, error) {
	request := &pb.PurgeQueueRequest{Queue: queue}
	for _, state := range states {
		number, err := state.message()
		if err != nil {
			return 0, err
		}
		request.States = append(request.States, number)
	}
	response, err := c.API().PurgeQueue(ctx, request)
	return int(response.GetDeletedJobs()), err
}

// DeleteQueue deletes a queue with its options and all its jobs, and returns the number of jobs.
func (c *Client) DeleteQueue(ctx context.Context, queue string) (int, error) {
	response, err := c.API().DeleteQueue(ctx, &pb.DeleteQueueRequest{Name: queue})
	return int(response.GetDeletedJobs()), err
}
