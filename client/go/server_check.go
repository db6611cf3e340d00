package holdfast

// A node ignores the fields that it does not know. This file decides that a node is too old.

import (
	"context"
	"fmt"
	"slices"
	"time"

	"google.golang.org/grpc/codes"

	pb "holdfast.example/holdfast/api/holdfastv1"
)

// The oldest server that this library works with.
const (
	oldestVersion = "0.5.0"
	oldestLevel   = 9
)

const (
	serverTooOld = "SERVER_TOO_OLD"
	// How long a job waits after it has met a server that is too old.
	upgradeDelay = 30 * time.Second
)

// checkServer fails unless the node is recent enough and has the feature level. It asks the node
// only if no earlier response has shown that. Each caller asks by itself, so that none waits for
// another's deadline. After a failure, the caller's request has certainly not been executed.
func checkServer(ctx context.Context, n *node, level uint32) *Error {
	if n.level.Load() >= max(level, oldestLevel) {
		return nil
	}
	info, err := pb.NewAdminClient(n.conn).GetNodeInfo(ctx, &pb.GetNodeInfoRequest{})
	if failure := n.conn.outcome(err); failure != nil {
		failure.OutcomeUnknown = false
		return failure
	}
	if slices.Compare(versionNumbers(info.Version), versionNumbers(oldestVersion)) < 0 {
		return tooOld("%s has version %.40s, but this library needs %s or later; "+
			"upgrade the servers first", n.address, info.Version, oldestVersion)
	}
	// Version 0.5.0 reports no level. A node below the oldest level rejects calls by itself.
	reported := max(info.FeatureLevel, oldestLevel)
	if n.level.Store(reported); reported < level {
		return tooOld("this call needs feature level %d, which %s (version %.40s) lacks; "+
			"upgrade all nodes, and run `holdfast cluster upgrade`", level, n.address, info.Version)
	}
	return nil
}

// versionNumbers returns 0.0.0 for a text that is not a version.
func versionNumbers(version string) []int {
	numbers := make([]int, 3)
	_, _ = fmt.Sscanf(version, "%d.%d.%d", &numbers[0], &numbers[1], &numbers[2])
	return numbers
}

func tooOld(format string, args ...any) *Error {
	message := fmt.Sprintf(format, args...)
	return &Error{Code: codes.Unimplemented, Reason: serverTooOld, Message: message}
}

// mayHaveNewerNode reports whether the failure is that of an old node, and an endpoint is untried.
func (c *cluster) mayHaveNewerNode(failure *Error, tries int) bool {
	return failure.Reason == serverTooOld && tries < len(c.nodes)
}

// needsUpgrade reports whether err wraps the error of a server that is too old, or whose feature
// level is too low. Such an error is not the fault of a job.
func needsUpgrade(err error) bool {
	return err != nil && slices.ContainsFunc(errorTree(err, stepRowsMax), func(one error) bool {
		e, _ := one.(*Error)
		return e != nil && (e.Reason == serverTooOld || e.Reason == "FEATURE_LEVEL_TOO_LOW")
	})
}

// awaitUpgrade gives a job back without a failure.
func awaitUpgrade(cause error) Verdict {
	return Verdict{outcome: Snoozed, cause: cause}.After(upgradeDelay)
}
