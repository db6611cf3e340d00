package holdfast_test

import (
	"context"
	"errors"
	"net"
	"regexp"
	"strconv"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"google.golang.org/genproto/googleapis/rpc/errdetails"
	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/status"

	"holdfast.example/holdfast"
	pb "holdfast.example/holdfast/api/holdfastv1"
)

// lossyProxy passes enqueues to a real node. It loses every other answer to a call, and every
// answer on a stream.
type lossyProxy struct {
	pb.UnimplementedHoldfastServer
	node            pb.HoldfastClient
	calls, messages atomic.Int32
	onLoss          func()
}

func (p *lossyProxy) Enqueue(
	ctx context.Context, r *pb.EnqueueRequest,
) (*pb.EnqueueResponse, error) {
	response, err := p.node.Enqueue(ctx, r)
	if p.calls.Add(1)%2 == 1 {
		p.onLoss()
		return nil, status.Error(codes.Unavailable, "connection reset")
	}
	return response, err
}

func (p *lossyProxy) EnqueueStream(stream pb.Holdfast_EnqueueStreamServer) error {
	_ = stream.Send(&pb.EnqueueStreamResponse{Window: &pb.EnqueueWindow{}})
	m, err := stream.Recv()
	if err == nil {
		request := &pb.EnqueueRequest{
			Queue: m.Queue, Jobs: m.Jobs, RequestId: m.RequestId, RequestIdInSlot: m.RequestIdInSlot,
		}
		_, err = p.node.Enqueue(context.Background(), request)
		p.messages.Add(1)
	}
	<-stream.Context().Done()
	return err
}

func behindProxy(f fixture, onLoss func()) (*holdfast.Client, *lossyProxy) {
	proxy := &lossyProxy{node: f.hf.API(), onLoss: onLoss}
	client := holdfast.MustConnect(serveAsNode(f, proxy), holdfast.WithTimeout(patience))
	f.Cleanup(func() { client.Close() })
	return client, proxy
}

func TestLostAnswersAddNoJobTwice(t *testing.T) {
	f := start(t)
	client, proxy := behindProxy(f, func() {})
	var added uint64
	f.await(func() bool {
		must(client.Enqueue(f.ctx, "q", 1))
		added++
		return proxy.messages.Load() > 0
	})
	equal(t, f.queue().Counts.Ready, added)
}

func TestCancelAfterALostAnswerLeavesTheOutcomeUnknown(t *testing.T) {
	f := start(t)
	ctx, cancel := context.WithCancel(f.ctx)
	client, _ := behindProxy(f, cancel)
	_, err := client.Enqueue(ctx, "q", 1)
	is(t, err, context.Canceled)
	is(t, err, holdfast.ErrOutcomeUnknown)
}

func TestUnsentPartOfABulkEnqueueHasAKnownOutcome(t *testing.T) {
	f := start(t)
	ctx, cancel := context.WithCancel(f.ctx)
	client, _ := behindProxy(f, cancel)
	results, _ := holdfast.Queue[int]("q").EnqueueMany(ctx, client, make([]int, 1001))
	is(t, results[999].Err, holdfast.ErrOutcomeUnknown)
	is(t, results[1000].Err, context.Canceled, "not sent")
	equal(t, errors.Is(results[1000].Err, holdfast.ErrOutcomeUnknown), false)
}

func TestCancelledCallersLeaveOthersTheirOwnAnswers(t *testing.T) {
	f := start(t)
	ids := map[uint64]int{}
	for n := range 150 {
		ids[f.add(n)] = n
		if n > 100 { // By now the stream is open.
			ctx, cancel := context.WithTimeout(f.ctx, time.Duration(150-n)*20*time.Microsecond)
			_, _ = f.hf.Enqueue(ctx, "q", -1)
			cancel()
		}
	}
	equal(t, len(ids), 150)
	for id, n := range ids {
		target := &pb.PeekRequest_JobId{JobId: id}
		request := &pb.PeekRequest{Target: target, View: pb.JobView_JOB_VIEW_FULL}
		job := must(f.hf.API().Peek(f.ctx, request)).Job
		equal(t, string(job.Body), strconv.Itoa(n))
	}
}

func TestNodeThatNeverAnswersHoldsNothingUp(t *testing.T) {
	f := start(t)
	silent := must(net.Listen("tcp", "127.0.0.1:0"))
	defer silent.Close()
	f.hf = holdfast.MustConnect(silent.Addr().String(), holdfast.WithTimeout(time.Second/10), quiet)
	t.Cleanup(func() { f.hf.Close() })
	f.work(holdfast.WorkerOptions{}, func(context.Context, *intJob) error { return nil })
	_, err := f.hf.Enqueue(f.ctx, "q", 1)
	is(t, err, holdfast.ErrUnavailable)
	equal(t, errors.Is(err, holdfast.ErrOutcomeUnknown), false)
}

// rejectingRetries loses the response to the first call, and rejects the others.
type rejectingRetries struct {
	pb.UnimplementedHoldfastServer
	rejection error
	calls     atomic.Int32
}

func (r *rejectingRetries) Enqueue(
	context.Context, *pb.EnqueueRequest,
) (*pb.EnqueueResponse, error) {
	if r.calls.Add(1) == 1 {
		return nil, status.Error(codes.Unavailable, "the connection broke")
	}
	return nil, r.rejection
}

// A node with a smaller limit for bodies once denied that another one may have added the job.
func TestEarlyRejectionDoesNotDenyAnEarlierAttempt(t *testing.T) {
	t.Parallel()
	for _, row := range []struct {
		code          codes.Code
		reason, field string
		unknown       bool
	}{
		{codes.Unauthenticated, "NOT_AUTHENTICATED", "", true},
		{codes.InvalidArgument, "INVALID_FIELD", "jobs[0].body", true},
		{codes.InvalidArgument, "INVALID_FIELD", "queue", false},
	} {
		info := &errdetails.ErrorInfo{
			Domain: "holdfast", Reason: row.reason, Metadata: map[string]string{"field": row.field},
		}
		node := &rejectingRetries{rejection: must(status.New(row.code, "no").WithDetails(info)).Err()}
		client := holdfast.MustConnect(serveAsNode(t, node), quiet)
		defer client.Close()
		for _, unknown := range []bool{row.unknown, false} {
			_, err := client.Enqueue(t.Context(), "q", 1)
			equal(t, err.(*holdfast.Error).Reason, row.reason)
			equal(t, errors.Is(err, holdfast.ErrOutcomeUnknown), unknown)
		}
	}
}

// leaderless responds like a node whose shard has stopped.
type leaderless struct{ pb.UnimplementedHoldfastServer }

func (leaderless) Enqueue(context.Context, *pb.EnqueueRequest) (*pb.EnqueueResponse, error) {
	reason := &errdetails.ErrorInfo{Domain: "holdfast", Reason: "NODE_UNAVAILABLE"}
	return nil, must(status.New(codes.Unavailable, "shard 3 has no leader").WithDetails(reason)).Err()
}

func TestStoppedShardIsNamedBesideADeadEndpoint(t *testing.T) {
	t.Parallel()
	dead := must(net.Listen("tcp", "127.0.0.1:0"))
	defer dead.Close()
	go func() {
		for conn, err := dead.Accept(); err == nil; conn, err = dead.Accept() {
			conn.Close()
		}
	}()
	const timeout = 2 * time.Second
	endpoints := serveAsNode(t, leaderless{}) + "," + dead.Addr().String()
	var callers sync.WaitGroup
	for range 8 { // Each client tries its endpoints in a random order.
		client := holdfast.MustConnect(endpoints, holdfast.WithTimeout(timeout), quiet)
		defer client.Close()
		for range 3 { // Two of them wait behind the first.
			callers.Go(func() {
				_, err := client.Enqueue(t.Context(), "q", 1)
				is(t, err, holdfast.ErrUnavailable, "shard 3 has no leader", "NODE_UNAVAILABLE")
				waited := regexp.MustCompile(`after (\S+);`).FindStringSubmatch(err.Error())
				equal(t, waited != nil && must(time.ParseDuration(waited[1])) >= timeout, true)
			})
		}
	}
	callers.Wait()
}

func TestFailedTokenFunctionIsRetried(t *testing.T) {
	f := start(t)
	var calls atomic.Int32
	client := f.node.Client(holdfast.WithTokenFunc(func(context.Context) (string, error) {
		if calls.Add(1) == 1 {
			return "", errors.New("the issuer is down")
		}
		return "two\nlines", nil
	}))
	_, err := client.Enqueue(f.ctx, "q", 1)
	is(t, err, holdfast.ErrDenied, "ASCII")
}
