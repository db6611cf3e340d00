// Package holdfast is the Go client of Holdfast, a durable job queue.
//
// A [Client] adds jobs, and a [Worker] runs them. Both move to another node when one fails, and a
// retry never adds a job twice. The guide is docs/go.md in Holdfast's repository.
package holdfast

import (
	"context"
	"sync/atomic"
	"time"

	"google.golang.org/grpc"
	"google.golang.org/protobuf/proto"
	"google.golang.org/protobuf/types/known/durationpb"

	pb "holdfast.example/holdfast/api/holdfastv1"
	"holdfast.example/holdfast/api/managev1"
	"holdfast.example/holdfast/api/pushv1"
	"holdfast.example/holdfast/api/schedulev1"
	"holdfast.example/holdfast/internal/endpoint"
	"holdfast.example/holdfast/internal/share"
)

// Client talks to one cluster. It is safe for concurrent use, so create one per process.
type Client struct {
	settings
	cluster  *cluster
	enqueues share.Calls[*pb.JobSpec, sharedResult]
	async    asyncEnqueues
	zeros    readZeros
	renewals pendingRenewals

	pendingCalls atomic.Int32 // The enqueues, releases and cancellations of pending jobs in flight.
}

// Connect returns a client for endpoints such as "node-1:7400,node-2:7400". It fails only for
// invalid arguments, because connections open at their first use. It reads only the variables
// HOLDFAST_WARNINGS and HOLDFAST_SILENCE_WARNINGS. For the others, see [FromEnvironment].
func Connect(endpoints string, options ...ClientOption) (*Client, error) {
	addresses, err := endpoint.ParseList(endpoints)
	if err != nil {
		return nil, invalid("endpoints", "are invalid: %w", err)
	}
	c := &Client{settings: settings{timeout: 15 * time.Second, codec: JSON{}}}
	for _, option := range options {
		if err := option(&c.settings); err != nil {
			return nil, err
		}
	}
	if c.policy, err = c.readPolicy(); err != nil {
		return nil, err
	}
	if c.cluster, err = newCluster(addresses, &c.settings); err != nil {
		return nil, err
	}
	c.warnOfPlainToken(addresses)
	c.enqueues.Send, c.enqueues.Timeout = c.sendShared, c.timeout
	c.async.calls.Send, c.async.calls.Timeout = c.sendAsync, c.timeout
	return c, nil
}

// MustConnect is like [Connect], but panics if an argument is invalid.
func MustConnect(endpoints string, options ...ClientOption) *Client {
	c, err := Connect(endpoints, options...)
	if err != nil {
		panic(err)
	}
	return c
}

// Close ends all calls and workers with [ErrClosed]. For a graceful stop, end the workers first.
// Calls for a [PendingJob] get up to 3 s to finish, and [Client.EnqueueAsync] gets the client's
// timeout.
func (c *Client) Close() error {
	c.async.await(c.timeout)
	defer c.async.await(time.Second) // The rest learn of ErrClosed.
	c.awaitPendingCalls()
	c.renewals.warnOfOpen(c)
	c.cluster.close()
	return nil
}

// API returns the calls for queues, jobs, groups and batches. See [Client.Invoke] for retries.
func (c *Client) API() pb.HoldfastClient { return pb.NewHoldfastClient(c) }

// Schedules returns the calls for recurring jobs.
func (c *Client) Schedules() schedulev1.SchedulesClient { return schedulev1.NewSchedulesClient(c) }

// Push returns the calls for queues that push their jobs to URLs.
func (c *Client) Push() pushv1.PushClient { return pushv1.NewPushClient(c) }

// Manage returns the calls for daily operation: problems, workers, failures and tasks.
func (c *Client) Manage() managev1.ManageClient { return managev1.NewManageClient(c) }

// Invoke implements [grpc.ClientConnInterface], so that generated clients get failover, leader
// hints and the client's timeout. A request without a request id is copied and gets a new one.
// Errors have the type [*Error].
func (c *Client) Invoke(
	ctx context.Context, method string, request, response any, options ...grpc.CallOption,
) error {
	message, ok := request.(proto.Message)
	if !ok || !message.ProtoReflect().IsValid() {
		return invalid("request", "is nil or not a protobuf message")
	}
	if r, ok := request.(identified); ok && r.GetRequestId() == "" {
		message = proto.Clone(message)
		slot := setRequestID(message, c.idLifetime())
		defer slot.free()
	}
	call := &call{method: method, request: message, response: response, options: options}
	if r, ok := request.(interface{ GetWait() *durationpb.Duration }); ok {
		call.wait = min(max(r.GetWait().AsDuration(), 0), 24*time.Hour)
	}
	if r, ok := request.(*pb.ResumeQueueRequest); ok && r.OnlyHolds {
		call.level = 10 // A node of 0.5.0 would end the pause too.
	}
	return c.cluster.invoke(ctx, call)
}

// NewStream implements [grpc.ClientConnInterface]. The stream stays at one node, without retries.
func (c *Client) NewStream(
	ctx context.Context, kind *grpc.StreamDesc, method string, options ...grpc.CallOption,
) (grpc.ClientStream, error) {
	n := c.cluster.pick("")
	if failure := checkServer(ctx, n, oldestLevel); failure != nil {
		return nil, failure
	}
	stream, err := n.conn.NewStream(c.withPolicy(ctx), kind, method, options...)
	if err != nil {
		return nil, err
	}
	return warningStream{stream, &c.settings}, nil
}
