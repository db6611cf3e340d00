package holdfast

import (
	"context"
	"fmt"
	"slices"

	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/status"
	"google.golang.org/protobuf/proto"

	pb "holdfast.example/holdfast/api/holdfastv1"
)

// checkVersion fails if the node would ignore a part of the request.
func checkVersion(ctx context.Context, n *node, request proto.Message) *Error {
	for name, level := newFieldIn(request, n.level.Load()); level > 0; {
		err := requireLevel(ctx, n, level)
		failure := fromStatus(status.Convert(err))
		switch {
		case err == nil, failure.Code == codes.InvalidArgument, failure.Reason == "NOT_PERMITTED":
			n.level.Store(level)
			name, level = newFieldIn(request, level)
			continue
		case failure.Code == codes.Unimplemented:
			failure.Reason = "SERVER_TOO_OLD"
			failure.Message = fmt.Sprintf("%s is too old for %s; upgrade it", n.address, name)
		}
		failure.OutcomeUnknown = false // The request itself was not sent.
		return failure
	}
	return nil
}

// requireLevel fails with Unimplemented if the node lacks a feature level. It needs no leader.
func requireLevel(ctx context.Context, n *node, level int32) error {
	first, hasVersion := firstVersions[level]
	if !hasVersion { // Version 0.1.0 lacks this method. Later ones reject the empty request.
		_, err := pb.NewHoldfastClient(n.conn).WaitForJob(ctx, &pb.WaitForJobRequest{})
		return err
	}
	info, err := pb.NewAdminClient(n.conn).GetNodeInfo(ctx, &pb.GetNodeInfoRequest{})
	if err != nil {
		return err
	}
	version := make([]int, 3) // It stays 0.0.0 if the text is not a version.
	_, _ = fmt.Sscanf(info.Version, "%d.%d.%d", &version[0], &version[1], &version[2])
	if slices.Compare(version, first) < 0 {
		return status.Error(codes.Unimplemented, "version "+info.Version)
	}
	return nil
}
