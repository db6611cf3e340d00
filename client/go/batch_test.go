package holdfast_test

import (
	"context"
	"errors"
	"net"
	"testing"

	"google.golang.org/grpc"
	"google.golang.org/grpc/codes"
	"google.golang.org/protobuf/types/known/fieldmaskpb"

	"holdfast.example/holdfast"
	pb "holdfast.example/holdfast/api/holdfastv1"
	"holdfast.example/holdfast/api/pushv1"
)

func reasonOf(err error) string {
	if failure, ok := errors.AsType[*holdfast.Error](err); ok {
		return failure.Reason
	}
	return ""
}

func TestBatchAdoptsDuplicates(t *testing.T) {
	f := start(t)
	key := holdfast.DedupKey("k")
	id := f.add(1, key)
	add := func(name string, strict bool) (*holdfast.Batch, error) {
		batch := must(f.hf.OpenBatch(f.ctx, "q", name, holdfast.BatchOptions{Strict: strict}))
		_, err := batch.Add(f.ctx, []holdfast.Item{{Data: 1, Options: jobOptions{key}}, {Data: 2}})
		return batch, err
	}
	members := func(name string) []*pb.Job {
		request := &pb.ListJobsRequest{
			Queue: "q", State: pb.JobState_JOB_STATE_READY, Filter: &pb.JobFilter{Batch: name},
		}
		return must(f.hf.API().ListJobs(f.ctx, request)).Jobs
	}
	equal(t, must(add("plain", false)).Duplicates(), 1)
	equal(t, len(members("plain")), 2)
	equal(t, members("plain")[0].Id, id)

	late, err := add("late", true)
	equal(t, reasonOf(err), "JOB_IN_OTHER_BATCH")
	equal(t, late.Duplicates(), 0)
	is(t, late.Close(f.ctx), holdfast.ErrBatchIncomplete)
}

// releasedNode has the methods of version 0.2.0 that a batch needs, and ignores newer fields.
type releasedNode struct{ pb.UnimplementedHoldfastServer }

func (releasedNode) WaitForJob(
	context.Context, *pb.WaitForJobRequest,
) (*pb.WaitForJobResponse, error) {
	return nil, fromNode(codes.InvalidArgument, "INVALID_FIELD")
}

func (releasedNode) Enqueue(context.Context, *pb.EnqueueRequest) (*pb.EnqueueResponse, error) {
	return &pb.EnqueueResponse{BatchState: pb.BatchState_BATCH_STATE_OPEN}, nil
}

type releasedAdmin struct{ pb.UnimplementedAdminServer }

func (releasedAdmin) GetNodeInfo(context.Context, *pb.GetNodeInfoRequest) (*pb.NodeInfo, error) {
	return &pb.NodeInfo{Version: "0.2.10"}, nil
}

type releasedPush struct{ pushv1.UnimplementedPushServer }

func (releasedPush) UpdatePush(
	context.Context, *pushv1.UpdatePushRequest,
) (*pushv1.UpdatePushResponse, error) {
	return &pushv1.UpdatePushResponse{}, nil
}

func TestOptionsThatAnOlderNodeWouldIgnoreAreNotSent(t *testing.T) {
	listener, server := must(net.Listen("tcp", "127.0.0.1:0")), grpc.NewServer()
	pb.RegisterHoldfastServer(server, releasedNode{})
	pb.RegisterAdminServer(server, releasedAdmin{})
	pushv1.RegisterPushServer(server, releasedPush{})
	go server.Serve(listener)
	defer server.Stop()
	hf, ctx := holdfast.MustConnect(listener.Addr().String(), quiet), t.Context()
	defer hf.Close()

	_, err := hf.OpenBatch(ctx, "q", "b", holdfast.BatchOptions{})
	is(t, err, nil)
	_, err = hf.OpenBatch(ctx, "q", "b", holdfast.BatchOptions{Strict: true})
	equal(t, reasonOf(err), "SERVER_TOO_OLD")
	_, err = hf.API().ListJobs(ctx, &pb.ListJobsRequest{Filter: &pb.JobFilter{Batch: "b"}})
	equal(t, reasonOf(err), "SERVER_TOO_OLD")
	waits := &pb.Queue{CancelMode: pb.CancelMode_CANCEL_MODE_WAIT}
	_, err = hf.API().UpdateQueue(ctx, &pb.UpdateQueueRequest{Queue: waits})
	equal(t, reasonOf(err), "SERVER_TOO_OLD")

	update := func(request *pushv1.UpdatePushRequest) error {
		_, err := hf.Push().UpdatePush(ctx, request)
		return err
	}
	is(t, update(&pushv1.UpdatePushRequest{Settings: &pushv1.PushSettings{ErrorQueue: "e"}}), nil)
	for _, request := range []*pushv1.UpdatePushRequest{
		{Settings: &pushv1.PushSettings{SendAttributes: true}},
		{Settings: &pushv1.PushSettings{NoRetryStatuses: []uint32{410}}},
		{Settings: &pushv1.PushSettings{SecretPerSubscriber: true}},
		{SubscriberSecrets: map[string]string{"a": "whsec_"}},
		{UpdateMask: &fieldmaskpb.FieldMask{Paths: []string{"ironmq"}}},
	} {
		equal(t, reasonOf(update(request)), "SERVER_TOO_OLD")
	}
}
