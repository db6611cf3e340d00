package holdfast

import (
	"context"
	"fmt"

	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/status"
	"google.golang.org/protobuf/proto"

	pb "holdfast.example/holdfast/api/holdfastv1"
	"holdfast.example/holdfast/api/schedulev1"
)

// newFeatureIn names a part of the request that a server of version 0.1.0 would ignore, if any.
func newFeatureIn(request proto.Message) string {
	if r, ok := request.(interface{ GetExpectedRevision() uint64 }); ok {
		if r.GetExpectedRevision() != 0 {
			return "ExpectedRevision"
		}
	}
	switch r := request.(type) {
	case *pb.PurgeQueueRequest:
		if r.ForgetDedupKeys {
			return "ForgetDedupKeys"
		}
	case *pb.EnqueueRequest:
		if r.MustExist {
			return "MustExist"
		}
		if r.Batch != nil {
			return "batches"
		}
		return newOptionIn(r.Jobs...)
	case *schedulev1.PutScheduleRequest:
		return newOptionIn(r.Job)
	case *pb.ListJobsRequest:
		if r.Filter.GetGroup() != "" {
			return "groups"
		}
	}
	return ""
}

func newOptionIn(jobs ...*pb.JobSpec) string {
	for _, job := range jobs {
		switch {
		case job.GetGroup() != "":
			return "groups"
		case job.GetKeepFinished() != nil:
			return "KeepFinished and waits"
		case job.GetMaxDelay() != nil || job.GetRunAt() != nil:
			return "MaxDelay and RunAt"
		case len(job.GetTypedAttributes()) > 0 || job.GetEnvelope() != nil:
			return "typed attributes and envelopes"
		}
	}
	return ""
}

// checkVersion fails if the node would ignore a part of the request. WaitForJob is as new as those
// parts, and without a job id it needs no permission and no leader.
func checkVersion(ctx context.Context, n *node, request proto.Message) *Error {
	feature := newFeatureIn(request)
	if feature == "" || n.upToDate.Load() {
		return nil
	}
	_, err := pb.NewHoldfastClient(n.conn).WaitForJob(ctx, &pb.WaitForJobRequest{})
	failure := fromStatus(status.Convert(err))
	switch failure.Code {
	case codes.OK, codes.InvalidArgument:
		n.upToDate.Store(true)
		return nil
	case codes.Unimplemented:
		failure.Reason = "SERVER_TOO_OLD"
		failure.Message = fmt.Sprintf("%s is too old for %s; upgrade it", n.address, feature)
	}
	failure.OutcomeUnknown = false // The request itself was not sent.
	return failure
}
