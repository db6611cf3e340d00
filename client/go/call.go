package holdfast

import (
	"crypto/rand"
	"slices"
	"strconv"
	"strings"
	"time"

	"google.golang.org/grpc"
	"google.golang.org/protobuf/proto"
	"google.golang.org/protobuf/reflect/protoreflect"
	"google.golang.org/protobuf/types/known/durationpb"

	pb "holdfast.example/holdfast/api/holdfastv1"
	"holdfast.example/holdfast/api/managev1"
	"holdfast.example/holdfast/api/pushv1"
	"holdfast.example/holdfast/api/schedulev1"
)

// call is one unary request with all its attempts.
type call struct {
	method   string
	request  proto.Message
	response any
	options  []grpc.CallOption
	wait     time.Duration // How long the server may hold the call. It extends the time limits.
	attempt  time.Duration // How long a node may take before the next one is tried. 0: the default.
	stream   bool          // This Enqueue may use the node's stream.
	unsure   bool          // An attempt may have been executed.
	level    uint32        // Below this feature level, a node would misread the request. 0: none.
	prepare  func()        // Updates the request before each attempt. It may be nil.

	endsAtLimit bool // The caller waits for room itself, so that it can report the wait.

	// If set, an attempt goes on after its limit, and the first response of any attempt counts.
	responses chan proto.Message
}

// copyFor returns the same request with its own response, for an attempt beside another.
func (c *call) copyFor(response any) *call {
	return &call{method: c.method, request: c.request, response: response, level: c.level}
}

type identified interface{ GetRequestId() string }

// setRequestID gives a request a new id, if it has that field. It returns the id's slot, or nil.
func setRequestID(request proto.Message, lifetime time.Duration) (slot *requestSlot) {
	message := request.ProtoReflect()
	fields := message.Descriptor().Fields()
	enqueue, _ := request.(*pb.EnqueueRequest)
	if flag := fields.ByName("request_id_in_slot"); flag != nil && enqueue.GetRequestSequence() == 0 {
		slot = takeSlot()
		message.Set(fields.ByName("request_id"), protoreflect.ValueOfString(slot.nextID()))
		message.Set(flag, protoreflect.ValueOfBool(true))
	} else if field := fields.ByName("request_id"); field != nil {
		message.Set(field, protoreflect.ValueOfString(rand.Text()))
	}
	if field := fields.ByName("request_id_lifetime"); field != nil && !message.Has(field) {
		message.Set(field, protoreflect.ValueOfMessage(durationpb.New(lifetime).ProtoReflect()))
	}
	return slot
}

// repeatable reports whether a second execution is harmless.
func (c *call) repeatable() bool {
	switch request := c.request.(type) {
	case identified, *pb.GetClusterRequest:
		return true
	case *pushv1.RotatePushSecretRequest:
		return request.Secret != ""
	case *pushv1.RotateSubscriberSecretRequest:
		return request.Secret != ""
	}
	service, _, _ := strings.Cut(strings.TrimPrefix(c.method, "/"), "/")
	switch service {
	case pb.Holdfast_ServiceDesc.ServiceName, pb.Admin_ServiceDesc.ServiceName,
		schedulev1.Schedules_ServiceDesc.ServiceName, pushv1.Push_ServiceDesc.ServiceName,
		managev1.Manage_ServiceDesc.ServiceName:
		return true
	}
	return false
}

// routeKey returns the request's only queue, or the only shard of its leases, or else "".
func routeKey(request proto.Message, shards uint64) string {
	switch r := request.(type) {
	case *pb.EnqueueRequest:
		return r.Queue
	case *pb.EnqueuePendingRequest:
		return r.Queue
	case *pb.ReserveRequest:
		if len(r.Queues) == 1 {
			return r.Queues[0]
		}
	case interface{ GetLease() *pb.Lease }:
		return shardKey(shards, r.GetLease())
	case interface{ GetLeases() []*pb.Lease }:
		return shardKey(shards, r.GetLeases()...)
	}
	return ""
}

func shardKey(shards uint64, leases ...*pb.Lease) string {
	if shards == 0 || len(leases) == 0 {
		return ""
	}
	shard := leases[0].GetJobId() % shards
	if slices.ContainsFunc(leases, func(l *pb.Lease) bool { return l.GetJobId()%shards != shard }) {
		return ""
	}
	return "#" + strconv.FormatUint(shard, 10)
}
