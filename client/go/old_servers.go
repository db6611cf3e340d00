package holdfast

import (
	"context"
	"fmt"
	"slices"
	"strings"

	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/metadata"
	"google.golang.org/protobuf/proto"

	pb "holdfast.example/holdfast/api/holdfastv1"
	"holdfast.example/holdfast/api/managev1"
	"holdfast.example/holdfast/api/pushv1"
)

// checkVersion fails if the node would ignore a part of the request.
func checkVersion(ctx context.Context, n *node, request proto.Message) *Error {
	for name, level := newFieldOrFilterIn(request, n.level.Load()); level > 0; {
		failure := requireLevel(ctx, n, level)
		switch {
		case failure == nil, failure.Code == codes.InvalidArgument, failure.Reason == "NOT_PERMITTED":
			n.level.Store(level)
			name, level = newFieldOrFilterIn(request, level)
			continue
		case failure.Code == codes.Unimplemented:
			failure = tooOld(n, name)
		}
		failure.OutcomeUnknown = false // The request itself was not sent.
		return failure
	}
	return nil
}

// newFieldOrFilterIn also covers Manage. A task whose filter is ignored would change all jobs.
func newFieldOrFilterIn(request proto.Message, known int32) (name string, level int32) {
	switch r := request.(type) {
	case *managev1.StartTaskRequest:
		return newInJobFilter(r.Spec.GetFilter(), known)
	case *managev1.CountJobsRequest:
		return newInJobFilter(r.Filter, known)
	}
	return newFieldIn(request, known)
}

// explainOldNode replaces the failure of a call that the node is too old to understand. Such a node
// lacks the method, or ignores a key and reports that the id is missing.
func explainOldNode(n *node, request proto.Message, failure *Error) *Error {
	feature, isOld := "finding a job by its key", false
	switch r := request.(type) {
	case *pb.PeekRequest:
		isOld = r.GetKey() != nil && failure.Field == "target"
	case *pb.WaitForJobRequest:
		isOld = r.Key != nil && r.JobId == 0 && failure.Field == "job_id"
	case *pb.DeleteJobsRequest:
		isOld = r.Key != nil && len(r.JobIds) == 0 && failure.Field == "job_ids"
	case *pb.UpdateGroupRequest:
		feature, isOld = "a group's overrides", failure.Code == codes.Unimplemented
	case *pb.AddStepsRequest, *pb.ListStepsRequest, *pb.FinishJobRequest:
		feature, isOld = "workflows", failure.Code == codes.Unimplemented
	case *pb.EnqueuePendingRequest:
		feature, isOld = "pending jobs", failure.Code == codes.Unimplemented && failure.Reason == ""
	case *pb.SendMessageRequest:
		feature, isOld = "messages", failure.Code == codes.Unimplemented
	case *pushv1.PutSubscriberRequest, *pushv1.DeleteSubscriberRequest:
		feature, isOld = "changing a single subscriber", failure.Code == codes.Unimplemented
	}
	if isOld {
		return tooOld(n, feature)
	}
	return failure
}

func tooOld(n *node, feature string) *Error {
	message := fmt.Sprintf("%s is too old for %s; upgrade it", n.address, feature)
	return &Error{Code: codes.Unimplemented, Reason: "SERVER_TOO_OLD", Message: message}
}

// requireLevel fails with Unimplemented if the node lacks a feature level. It needs no leader.
func requireLevel(ctx context.Context, n *node, level int32) *Error {
	first, hasVersion := firstVersions[level]
	if !hasVersion { // Version 0.1.0 lacks this method. Later ones reject the empty request.
		_, failure := n.send(ctx, &call{
			method:  pb.Holdfast_WaitForJob_FullMethodName,
			request: &pb.WaitForJobRequest{}, response: &pb.WaitForJobResponse{},
		})
		return failure
	}
	info, err := pb.NewAdminClient(n.conn).GetNodeInfo(ctx, &pb.GetNodeInfoRequest{})
	if err != nil {
		return n.conn.outcome(err)
	}
	version := make([]int, 3) // It stays 0.0.0 if the text is not a version.
	_, _ = fmt.Sscanf(info.Version, "%d.%d.%d", &version[0], &version[1], &version[2])
	if slices.Compare(version, first) < 0 {
		return &Error{Code: codes.Unimplemented}
	}
	return nil
}

var firstMethods = strings.Fields(`Enqueue Reserve Delete Release Touch Bury Kick KickJobs Peek
	ListJobs DeleteJobs PurgeQueue PauseQueue ResumeQueue GetQueue UpdateQueue
	ListQueues DeleteQueue`)

func inEveryRelease(method string) bool {
	name := strings.TrimPrefix(method, "/"+pb.Holdfast_ServiceDesc.ServiceName+"/")
	return slices.Contains(firstMethods, name) || method == pb.Admin_GetNodeInfo_FullMethodName
}

// confirmMissingMethod follows an Unimplemented without a text. Envoy sends that while it has no
// route, and so does an old node with --grpc-server=library. Only the node responds to other calls.
func confirmMissingMethod(
	ctx context.Context, conn *channel, call *call, first *Error,
) (metadata.MD, *Error) {
	_, err := pb.NewAdminClient(conn).GetNodeInfo(ctx, &pb.GetNodeInfoRequest{})
	if err != nil && conn.outcome(err).Reason == "" {
		return nil, first
	}
	if !call.repeatable() {
		message := fmt.Sprintf("%s is too old for %s, or a proxy has no route for it",
			conn.node.address, call.method)
		return nil, &Error{Code: codes.Unimplemented, Message: message, OutcomeUnknown: true}
	}
	header, failure := sendOn(ctx, conn, call)
	if failure != nil && failure.mayLackMethod {
		message := fmt.Sprintf("%s is too old for %s; upgrade it", conn.node.address, call.method)
		return nil, &Error{Code: codes.Unimplemented, Message: message}
	}
	if failure != nil {
		failure.OutcomeUnknown = true // That of the first attempt.
	}
	return header, failure
}
