package holdfast

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"time"

	"google.golang.org/protobuf/proto"
	"google.golang.org/protobuf/types/known/durationpb"

	pb "holdfast.example/holdfast/api/holdfastv1"
	"holdfast.example/holdfast/internal/share"
)

// Enqueued is the result of an enqueue for one job.
type Enqueued struct {
	ID        uint64 // The new job, or with Duplicate the earlier one. 0 if Err is set.
	Duplicate bool   // The dedup key was taken, so nothing was added.
	Replaced  bool   // The job has replaced a waiting one.
	Err       error  // Why this job was not acknowledged.
}

// Item is one job of [Client.EnqueueMany]. Its options override those of the call.
type Item struct {
	Data    any
	Options []JobOption
}

// Items makes an item of each value.
func Items[T any](data ...T) []Item {
	items := make([]Item, len(data))
	for i, one := range data {
		items[i].Data = one
	}
	return items
}

// Enqueue adds a job, and returns when it is on stable storage. The client's [Codec] encodes data.
// Concurrent enqueues for one queue share calls. After an error, the job was not added, unless the
// error is [ErrOutcomeUnknown].
//
// A [TTL] or [Lease] under 1 ms is an error, because it probably lacks its unit.
func (c *Client) Enqueue(
	ctx context.Context, queue string, data any, options ...JobOption,
) (Enqueued, error) {
	spec, err := c.jobSpec(ctx, queue, data, options)
	if err != nil {
		return Enqueued{Err: err}, err
	}
	noteEnqueue(ctx, queue, spec)
	if c.policy.RejectsCalls() { // The server would reject a shared call as a whole.
		result := c.sendShared(ctx, queue, []*pb.JobSpec{spec})[0]
		return result.Enqueued, result.Err
	}
	begin := time.Now()
	result, err := c.enqueues.Do(ctx, queue, spec, proto.Size(spec))
	if err != nil {
		cause := cmp.Or(ctx.Err(), context.DeadlineExceeded)
		failure := interrupted(cause, begin, c.cluster.setbacks.since(begin, queue))
		failure.OutcomeUnknown = errors.Is(err, share.ErrInFlight)
		result.Err = failure
	} else if result.retryAlone {
		ctx, cancel := context.WithDeadline(ctx, begin.Add(c.timeout))
		defer cancel()
		result = c.sendShared(ctx, queue, []*pb.JobSpec{spec})[0]
	}
	return result.Enqueued, result.Err
}

// EnqueueMany adds jobs in order, in calls of up to 1000. If an item cannot be encoded, it adds
// nothing and returns no results. Otherwise there is a result for each item, and the error is the
// first of their errors. The server may accept some items and refuse others.
func (c *Client) EnqueueMany(
	ctx context.Context, queue string, items []Item, options ...JobOption,
) ([]Enqueued, error) {
	specs, err := c.jobSpecs(ctx, queue, items, options)
	if err != nil {
		return nil, err
	}
	return c.sendInParts(ctx, queue, specs, nil)
}

func (c *Client) jobSpecs(
	ctx context.Context, queue string, items []Item, options []JobOption,
) ([]*pb.JobSpec, error) {
	all, err := applyOptions(&pb.JobSpec{}, options)
	if err != nil {
		return nil, err
	}
	if len(items) > 1 && all.DedupKey != "" && all.OnRepeat != pb.OnRepeat_ON_REPEAT_REPLACE {
		return nil, invalid("dedup_key", "would make all items one job; set it on each item")
	}
	specs := make([]*pb.JobSpec, len(items))
	for i, item := range items {
		specs[i], err = c.jobSpec(ctx, queue, item.Data, slices.Concat(options, item.Options))
		if err != nil {
			return nil, fmt.Errorf("item %d: %w", i, err)
		}
	}
	return specs, nil
}

// sendInParts stops at the first call that fails, and gives its error to all remaining jobs.
func (c *Client) sendInParts(
	ctx context.Context, queue string, specs []*pb.JobSpec, batch *pb.BatchSpec,
) ([]Enqueued, error) {
	noteEnqueue(ctx, queue, specs...)
	results := make([]Enqueued, 0, len(specs))
	for len(specs) > 0 {
		count := share.Fit(specs, func(spec *pb.JobSpec) int { return proto.Size(spec) })
		part, err := c.send(ctx, queue, specs[:count], batch)
		if err != nil {
			part = slices.Concat(
				slices.Repeat([]Enqueued{{Err: err}}, count),
				slices.Repeat([]Enqueued{{Err: unsent(err)}}, len(specs)-count))
		}
		results, specs = append(results, part...), specs[len(part):]
	}
	for _, result := range results {
		if result.Err != nil {
			return results, result.Err
		}
	}
	return results, nil
}

// unsent returns the error of a failed call for the jobs that would have followed it.
func unsent(err error) error {
	failure := *err.(*Error)
	failure.Message = "not sent, because an earlier part failed: " + failure.Message
	failure.OutcomeUnknown = false
	return &failure
}

type sharedResult struct {
	Enqueued
	retryAlone bool // The whole call was refused, perhaps because of another caller's job.
}

func (c *Client) sendShared(ctx context.Context, queue string, specs []*pb.JobSpec) []sharedResult {
	results, err := c.send(ctx, queue, specs, nil)
	if err != nil {
		refused := !errors.Is(err, ErrOutcomeUnknown) && !errors.Is(err, ErrUnavailable)
		result := sharedResult{Enqueued{Err: err}, refused && len(specs) > 1}
		return slices.Repeat([]sharedResult{result}, len(specs))
	}
	shared := make([]sharedResult, len(results))
	for i, result := range results {
		shared[i].Enqueued = result
	}
	return shared
}

func (c *Client) send(
	ctx context.Context, queue string, specs []*pb.JobSpec, batch *pb.BatchSpec,
) ([]Enqueued, error) {
	slot := takeSlot()
	defer slot.free()
	request := &pb.EnqueueRequest{
		Queue: queue, Jobs: specs, Batch: batch,
		RequestId: slot.nextID(), RequestIdInSlot: true,
		RequestIdLifetime: durationpb.New(c.idLifetime()),
	}
	response := &pb.EnqueueResponse{}
	err := c.cluster.invoke(ctx, &call{
		method:  pb.Holdfast_Enqueue_FullMethodName,
		request: request, response: response, stream: batch == nil,
	})
	if err != nil {
		return nil, err
	}
	if len(response.Results) != len(specs) {
		return nil, wrongCount(len(response.Results), len(specs))
	}
	results := make([]Enqueued, len(specs))
	for i, r := range response.Results {
		results[i] = Enqueued{r.JobId, r.Deduplicated, r.Replaced, ErrorOf(r.Error)}
	}
	return results, nil
}
