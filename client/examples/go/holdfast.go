// A Holdfast producer and worker. Copy this file into your program.

package main

import (
	"context"
	"crypto/rand"
	"encoding/hex"
	"errors"
	"fmt"
	"log"
	"os"
	"runtime/debug"
	"strings"
	"sync/atomic"
	"time"

	"golang.org/x/sync/errgroup"
	"google.golang.org/grpc"
	"google.golang.org/grpc/backoff"
	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/credentials/insecure"
	"google.golang.org/grpc/metadata"
	"google.golang.org/grpc/status"
	"google.golang.org/protobuf/types/known/durationpb"

	pb "example.com/mail/holdfast/v1"
)

const (
	retryFor       = 20 * time.Second // longer than an election
	attemptTimeout = 3 * time.Second  // then the next node gets the call
	reserveWait    = 2 * time.Second  // also how long an idle worker takes to stop
	retryPause     = 100 * time.Millisecond
	reportBytesMax = 8192 // the server keeps no more of a failure's text
)

// A Handler does one job. An error, a panic or runtime.Goexit fails the job.
// ctx ends if the lease is lost or the job times out. The job is then retried, whatever the result.
type Handler func(ctx context.Context, job *pb.Job) error

// A Client has one connection per node. It is safe for concurrent use.
type Client struct {
	// JobTimeout is how long a handler may run. The default is an hour. Set it before Work.
	JobTimeout time.Duration

	nodes   []pb.HoldfastClient
	current atomic.Int32
	token   string
	name    string
}

func wantsTLS() bool {
	switch strings.ToLower(os.Getenv("HOLDFAST_USE_TLS")) {
	case "", "0", "false", "no", "off":
		return os.Getenv("HOLDFAST_CA") != ""
	}
	return true
}

// Connect takes "HOST:PORT,HOST:PORT" and a token, which may be empty.
// For TLS, pass grpc.WithTransportCredentials.
func Connect(endpoints, token string, options ...grpc.DialOption) (*Client, error) {
	if token == "" || !wantsTLS() { // Otherwise gRPC rejects options that have no credentials.
		plain := grpc.WithTransportCredentials(insecure.NewCredentials())
		options = append([]grpc.DialOption{plain}, options...)
	} else if len(options) == 0 {
		return nil, errors.New("HOLDFAST_USE_TLS or HOLDFAST_CA asks for TLS: pass credentials")
	}
	reconnect := backoff.DefaultConfig
	reconnect.MaxDelay = time.Second
	options = append([]grpc.DialOption{
		grpc.WithConnectParams(grpc.ConnectParams{Backoff: reconnect, MinConnectTimeout: attemptTimeout}),
		grpc.WithDefaultCallOptions(grpc.MaxCallRecvMsgSize(128 << 20)),
		grpc.WithNoProxy(),
	}, options...)
	host, _ := os.Hostname()
	c := &Client{token: strings.TrimSpace(token), name: fmt.Sprintf("%s:%d", host, os.Getpid())}
	c.JobTimeout = time.Hour
	for _, endpoint := range strings.Split(endpoints, ",") {
		connection, err := grpc.NewClient(strings.TrimSpace(endpoint), options...)
		if err != nil {
			return nil, err
		}
		c.nodes = append(c.nodes, pb.NewHoldfastClient(connection))
	}
	return c, nil
}

// Enqueue returns the job's id once the job is on stable storage.
func (c *Client) Enqueue(ctx context.Context, queue string, job *pb.JobSpec) (uint64, error) {
	result, err := c.EnqueueWithResult(ctx, queue, job)
	return result.GetJobId(), err
}

// EnqueueWithResult is like Enqueue, and also says whether the job was a duplicate.
func (c *Client) EnqueueWithResult(ctx context.Context, queue string,
	job *pb.JobSpec) (*pb.EnqueueResult, error) {
	request := &pb.EnqueueRequest{Queue: queue, Jobs: []*pb.JobSpec{job}, RequestId: requestID()}
	response, err := call(ctx, c, attemptTimeout, pb.HoldfastClient.Enqueue, request)
	if err != nil {
		return nil, err
	}
	return response.Results[0], status.ErrorProto(response.Results[0].Error)
}

// Work handles jobs until ctx ends, and finishes running jobs. It fails if the server refuses the
// worker, or if more than `concurrency` handlers are still running after their timeout.
func (c *Client) Work(ctx context.Context, queue string, concurrency int, handler Handler) error {
	if concurrency < 1 || c.JobTimeout <= 0 {
		return errors.New("holdfast: concurrency and JobTimeout must be positive")
	}
	var stuck atomic.Int32
	group, ctx := errgroup.WithContext(ctx)
	for i := 0; i < concurrency; i++ {
		group.Go(func() error {
			for ctx.Err() == nil {
				if count := int(stuck.Load()); count > concurrency {
					return fmt.Errorf("holdfast: %d handlers are stuck; restart the worker", count)
				}
				if err := c.workOnce(queue, handler, &stuck); temporary(err) {
					log.Printf("holdfast: %v", err)
				} else if err != nil {
					return err
				}
			}
			return nil
		})
	}
	return group.Wait()
}

func (c *Client) workOnce(queue string, handler Handler, stuck *atomic.Int32) error {
	// A stop must not cancel these calls: a job would stay leased with nobody working on it.
	ctx := context.Background()
	reserved, err := call(ctx, c, reserveWait+attemptTimeout, pb.HoldfastClient.Reserve,
		&pb.ReserveRequest{
			Queues: []string{queue}, Wait: durationpb.New(reserveWait), RequestId: requestID(),
			Worker: &pb.WorkerIdentity{Name: c.name},
		})
	if err != nil || len(reserved.Jobs) == 0 {
		return err
	}
	job := reserved.Jobs[0]
	leased, cancel := context.WithCancel(ctx)
	defer cancel()
	go c.renew(leased, job, cancel)

	leases := []*pb.Lease{job.Lease}
	failure := c.await(leased, handler, job, stuck)
	if failure != nil {
		failure.Worker = c.name
		_, err = call(ctx, c, attemptTimeout, pb.HoldfastClient.Release, &pb.ReleaseRequest{
			Leases: leases, Mode: pb.ReleaseMode_RELEASE_MODE_FAIL, RequestId: requestID(),
			Failure: failure,
		})
	} else if leased.Err() == nil { // Otherwise, the handler may have returned early.
		_, err = call(ctx, c, attemptTimeout, pb.HoldfastClient.Delete, &pb.DeleteRequest{Leases: leases})
	}
	return err
}

// await returns nil if the handler succeeds in time. It abandons a handler that times out.
func (c *Client) await(ctx context.Context, handler Handler, job *pb.Job,
	stuck *atomic.Int32) *pb.FailureReport {
	outcome := make(chan *pb.FailureReport, 1)
	go run(ctx, handler, job, outcome)
	timer := time.NewTimer(c.JobTimeout)
	defer timer.Stop()
	select {
	case failure := <-outcome:
		return failure
	case <-timer.C:
		log.Printf("holdfast: job %d timed out after %v", job.Id, c.JobTimeout)
		stuck.Add(1)
		go func() { <-outcome; stuck.Add(-1) }()
		return report("Timeout", fmt.Sprintf("the job ran longer than %v", c.JobTimeout), nil)
	}
}

func run(ctx context.Context, handler Handler, job *pb.Job, outcome chan<- *pb.FailureReport) {
	var err error
	returned := false // recover gives nil after panic(nil) and runtime.Goexit
	defer func() {
		if cause := recover(); cause != nil {
			outcome <- report("panic", fmt.Sprintf("panic: %v", cause), debug.Stack())
		} else if !returned {
			outcome <- report("panic", "the handler did not return", debug.Stack())
		} else if err != nil {
			outcome <- report(fmt.Sprintf("%T", err), fmt.Sprint(err), nil)
		} else {
			outcome <- nil
		}
	}()
	err = handler(ctx, job)
	returned = true
}

func report(kind, message string, stack []byte) *pb.FailureReport {
	clean := func(text string) string {
		return strings.ToValidUTF8(fmt.Sprintf("%.*s", reportBytesMax, text), "?")
	}
	return &pb.FailureReport{Type: kind, Message: clean(message), Stack: clean(string(stack))}
}

// renew touches the lease until ctx ends. It calls lost if it cannot keep the lease.
func (c *Client) renew(ctx context.Context, job *pb.Job, lost func()) {
	defer lost()
	interval := job.LeaseDuration.AsDuration() / 3
	timeout := attemptTimeout
	if interval < timeout {
		timeout = interval
	}
	request := &pb.TouchRequest{Leases: []*pb.Lease{job.Lease}}
	for renewed := time.Now(); time.Since(renewed) < 3*interval && pause(ctx, interval); {
		if response, err := call(ctx, c, timeout, pb.HoldfastClient.Touch, request); err == nil {
			if response.Results[0].Error != nil {
				return
			}
			renewed = time.Now()
		}
	}
}

// call repeats a request at one node after another. Its request id makes that safe.
func call[Request, Response any](ctx context.Context, c *Client, timeout time.Duration,
	method func(pb.HoldfastClient, context.Context, Request, ...grpc.CallOption) (Response, error),
	request Request) (Response, error) {
	if c.token != "" {
		ctx = metadata.AppendToOutgoingContext(ctx, "authorization", "Bearer "+c.token)
	}
	for start := time.Now(); ; {
		node := c.current.Load()
		attempt, cancel := context.WithTimeout(ctx, timeout)
		response, err := method(c.nodes[node], attempt, request)
		cancel()
		if !temporary(err) || time.Since(start) > retryFor || !pause(ctx, retryPause) {
			return response, err
		}
		c.current.CompareAndSwap(node, (node+1)%int32(len(c.nodes)))
	}
}

func temporary(err error) bool {
	switch status.Code(err) {
	case codes.Unavailable, codes.Unknown, codes.Canceled, codes.DeadlineExceeded,
		codes.ResourceExhausted, codes.Internal, codes.DataLoss:
		return true
	}
	return false
}

// pause returns false if ctx ends first.
func pause(ctx context.Context, duration time.Duration) bool {
	timer := time.NewTimer(duration)
	defer timer.Stop()
	select {
	case <-timer.C:
		return true
	case <-ctx.Done():
		return false
	}
}

func requestID() string {
	var id [16]byte
	if _, err := rand.Read(id[:]); err != nil {
		panic(err)
	}
	return hex.EncodeToString(id[:])
}
