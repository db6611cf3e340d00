package holdfast

import (
	"cmp"
	"context"
	"errors"
	"iter"
	"time"

	"google.golang.org/grpc"
	"google.golang.org/protobuf/proto"
	"google.golang.org/protobuf/reflect/protoreflect"
	"google.golang.org/protobuf/types/known/durationpb"
	"google.golang.org/protobuf/types/known/fieldmaskpb"
	"google.golang.org/protobuf/types/known/timestamppb"

	pb "holdfast.example/holdfast/api/holdfastv1"
	"holdfast.example/holdfast/api/schedulev1"
)

// Schedule defines a recurring job. Set either Cron or Every. docs/schedules.md has the rules.
type Schedule struct {
	Cron      string                 // Such as "0 3 * * *" or "@daily".
	TimeZone  string                 // The IANA zone of Cron. Empty: UTC.
	Every     time.Duration          // At least 1 s.
	Start     time.Time              // With Every: the first tick. Zero: the start of 1970.
	Missed    schedulev1.MissedTicks // Which ticks run after an outage. Zero: the latest.
	Grace     time.Duration          // How late a tick may be before it is missed. 0: 60 s.
	NoOverlap bool                   // Skips a tick while the previous job is unfinished.
	Data      any
	Options   []JobOption
}

// PutSchedule creates or replaces a schedule. A repeat changes nothing, so every process may call
// it at its start. [Client.Schedules] has the other calls.
func (c *Client) PutSchedule(
	ctx context.Context, queue, name string, s Schedule,
) (*schedulev1.PutScheduleResponse, error) {
	// No hooks apply, because the ticks do not belong to the caller's trace.
	spec, err := c.newJobSpec(ctx, queue, s.Data, s.Options)
	if err != nil {
		return nil, err
	}
	timing := &schedulev1.Timing{Cron: s.Cron, TimeZone: s.TimeZone, Every: optionalDuration(s.Every)}
	if !s.Start.IsZero() {
		timing.StartTime = timestamppb.New(s.Start)
	}
	return c.Schedules().PutSchedule(ctx, &schedulev1.PutScheduleRequest{
		Queue: queue, Name: name, Timing: timing, Job: spec,
		Missed: s.Missed, Grace: optionalDuration(s.Grace), NoOverlap: s.NoOverlap,
	})
}

// CancelJob removes a job in any state, and keeps its record for at least 5 minutes. Its handler's
// context ends with [ErrJobCancelled]. It returns [ErrNotFound] if the job has finished or never
// existed. In a queue with CANCEL_MODE_WAIT, a reserved job stays until its handler has returned.
func (c *Client) CancelJob(ctx context.Context, id uint64) error {
	return c.cancel(ctx, &pb.DeleteJobsRequest{JobIds: []uint64{id}})
}

// CancelJobByKey is like [Client.CancelJob], for the job that has a [DedupKey]. A retry never
// cancels a later job with that key. The permission to enqueue is enough.
func (c *Client) CancelJobByKey(ctx context.Context, queue, dedupKey string) error {
	return c.cancel(ctx, &pb.DeleteJobsRequest{Key: &pb.JobKey{Queue: queue, DedupKey: dedupKey}})
}

// GetJobByKey returns the job that has a [DedupKey], or its record if it has finished. Without a
// scope, a key names its newest unfinished job even after the dedup window.
// It returns [ErrNotFound] once the queue has forgotten the key.
func (c *Client) GetJobByKey(ctx context.Context, queue, dedupKey string) (*pb.Job, error) {
	response, err := c.API().Peek(ctx, &pb.PeekRequest{
		Target:       &pb.PeekRequest_Key{Key: &pb.JobKey{Queue: queue, DedupKey: dedupKey}},
		WithFinished: true,
	})
	return response.GetJob(), err
}

func (c *Client) cancel(ctx context.Context, request *pb.DeleteJobsRequest) error {
	request.CancelReserved, request.KeepFinished = true, durationpb.New(recordKeepMin)
	response, err := c.API().DeleteJobs(ctx, request)
	_, err = onlyResult(response.GetResults(), err)
	return err
}

// UpdateRetryPolicy reads the policy that a queue follows, lets change edit it, and saves it as
// the queue's own. The UpdateQueue call, in contrast, resets a limit that you leave out.
func (c *Client) UpdateRetryPolicy(
	ctx context.Context, queue string, change func(*pb.RetryPolicy),
) error {
	var current interface{ GetRetryPolicy() *pb.RetryPolicy }
	current, err := c.API().GetQueue(ctx, &pb.GetQueueRequest{Name: queue})
	if errors.Is(err, ErrNotFound) {
		current, err = c.API().GetQueueDefaults(ctx, &pb.GetQueueDefaultsRequest{})
	}
	if err != nil {
		return err
	}
	policy := cmp.Or(current.GetRetryPolicy(), &pb.RetryPolicy{})
	change(policy)
	_, err = c.API().UpdateQueue(ctx, &pb.UpdateQueueRequest{
		Queue:      &pb.Queue{Name: queue, RetryPolicy: policy},
		UpdateMask: &fieldmaskpb.FieldMask{Paths: []string{"retry_policy"}},
	})
	return err
}

// PageRequest is the request of a call that returns pages.
type PageRequest interface {
	proto.Message
	GetPageToken() string
}

// Pages iterates over the pages of a list call, such as API().ListJobs. It ends after an error.
func Pages[Request PageRequest, Page interface{ GetNextPageToken() string }](
	ctx context.Context,
	list func(context.Context, Request, ...grpc.CallOption) (Page, error),
	first Request,
) iter.Seq2[Page, error] {
	return func(yield func(Page, error) bool) {
		request := proto.CloneOf(first)
		token := request.ProtoReflect().Descriptor().Fields().ByName("page_token")
		for {
			page, err := list(ctx, request)
			if !yield(page, err) || err != nil || page.GetNextPageToken() == "" {
				return
			}
			request.ProtoReflect().Set(token, protoreflect.ValueOfString(page.GetNextPageToken()))
		}
	}
}

// itemsOf iterates over the converted items of all pages. It ends after an error.
func itemsOf[Page, Message, Item any](
	pages iter.Seq2[Page, error], messages func(Page) []Message, convert func(Message) *Item,
) iter.Seq2[*Item, error] {
	return func(yield func(*Item, error) bool) {
		for page, err := range pages {
			if err != nil {
				yield(nil, err)
				return
			}
			for _, message := range messages(page) {
				if !yield(convert(message), nil) {
					return
				}
			}
		}
	}
}
