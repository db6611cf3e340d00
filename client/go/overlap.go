package holdfast

import (
	"context"
	"slices"
	"time"

	"google.golang.org/protobuf/proto"

	pb "holdfast.example/holdfast/api/holdfastv1"
)

const (
	// overlapAfter is how long a node in a fast cluster may be silent before another gets a copy.
	overlapAfter = 500 * time.Millisecond
	// A larger request may just be slow to send, and a copy would slow it further.
	overlapBytesMax = 1 << 20
)

// mayOverlap reports whether two copies of the call may be open at once. Its id makes them count as
// one. A caller's own options could be written by both.
func (c *call) mayOverlap() bool {
	switch c.request.(type) {
	case *pb.EnqueueRequest, *pb.DeleteRequest, *pb.ReleaseRequest, *pb.BuryRequest,
		*pb.CompleteRequest, *pb.AddStepsRequest:
		return c.request.(identified).GetRequestId() != "" && len(c.options) == 0 && c.prepare == nil
	}
	return false
}

// sendWithCopy sends a call to n, and if n stays silent, to other nodes too. It returns only when
// no copy is open, so the caller may use the request's slot again. ctx must have a deadline.
func (c *cluster) sendWithCopy(ctx context.Context, n *node, first *call) *Error {
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	var second *call
	copied, kind := make(chan *Error, 1), first.response.(proto.Message).ProtoReflect().Type()
	timer := time.AfterFunc(c.slowness.limit(overlapAfter), func() {
		second = first.copyFor(kind.New().Interface())
		failure := &Error{Message: "the request is too large for a copy"}
		if proto.Size(first.request) <= overlapBytesMax {
			failure = c.sendElsewhere(ctx, n, second)
		}
		if failure == nil {
			cancel()
		}
		copied <- failure
	})
	failure := c.send(ctx, n, first)
	if timer.Stop() {
		return failure
	}
	if failure == nil || !failure.transient {
		cancel()
	}
	if <-copied == nil && failure != nil {
		proto.Reset(first.response.(proto.Message))
		proto.Merge(first.response.(proto.Message), second.response.(proto.Message))
		c.leave(n)
		return nil
	}
	first.unsure = first.unsure || second.unsure
	return failure
}

// sendElsewhere gives each endpoint but n's one try, until one of them has a response.
func (c *cluster) sendElsewhere(ctx context.Context, n *node, call *call) *Error {
	failure := &Error{Message: "there is no other node"}
	from := c.current.Load()
	for _, other := range slices.Concat(c.nodes[from:], c.nodes[:from]) {
		if other.address == n.address {
			continue
		}
		if failure = c.send(ctx, other, call); failure == nil {
			break
		}
		call.unsure = call.unsure || failure.OutcomeUnknown
		if !failure.transient || failure.busy() || ctx.Err() != nil {
			break
		}
	}
	return failure
}
