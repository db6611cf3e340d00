package holdfast

import (
	"context"
	"fmt"
	"sync/atomic"
	"time"

	"google.golang.org/grpc"
	"google.golang.org/grpc/attributes"
	"google.golang.org/grpc/resolver"
	"google.golang.org/grpc/resolver/manual"
	"google.golang.org/grpc/status"
	"google.golang.org/protobuf/proto"
)

const (
	foreignForMax      = 2 * time.Second // Then the connection is replaced.
	foreignLogInterval = time.Minute
)

// channel is a connection that replaces itself while it gives only foreign statuses. A proxy may
// keep an old configuration for as long as a connection lasts. It is safe for concurrent use.
type channel struct {
	*grpc.ClientConn
	node     *node
	resolver *manual.Resolver
	watch    *addressWatch // Nil if the host is an IP address.

	foreignSince atomic.Pointer[time.Time] // Nil unless the latest status was foreign.
	loggedAt     atomic.Pointer[time.Time]
}

func newChannel(n *node) (c *channel, err error) {
	c = &channel{node: n, resolver: manual.NewBuilderWithScheme("passthrough")}
	c.resolver.InitialState(c.newTarget())
	options := append(n.dialOptions(), grpc.WithResolvers(c.resolver))
	if c.watch = newAddressWatch(c); c.watch != nil {
		options = append(options, grpc.WithContextDialer(n.connect))
	}
	c.ClientConn, err = grpc.NewClient(n.target(), options...)
	return c, err
}

// Invoke fails when the channel leaves a hung address, if the call can be repeated. A large request
// goes on, because it may have delayed the probe itself.
func (c *channel) Invoke(
	ctx context.Context, method string, request, response any, options ...grpc.CallOption,
) error {
	if c.watch == nil {
		return c.ClientConn.Invoke(ctx, method, request, response, options...)
	}
	ctx, cancel := context.WithCancelCause(ctx)
	defer cancel(nil)
	message, _ := request.(proto.Message)
	mayFail := (&call{method: method, request: message}).repeatable() &&
		proto.Size(message) <= overlapBytesMax
	defer c.watch.follow(func() {
		if mayFail {
			cancel(errSilent)
		}
	})()
	err := c.ClientConn.Invoke(ctx, method, request, response, options...)
	if err == nil {
		c.watch.heard.Store(true)
	} else if context.Cause(ctx) == errSilent {
		return errSilent
	}
	return err
}

// NewStream gets past a hung address while it waits for a connection.
func (c *channel) NewStream(
	ctx context.Context, kind *grpc.StreamDesc, method string, options ...grpc.CallOption,
) (grpc.ClientStream, error) {
	if c.watch != nil {
		defer c.watch.follow(func() {})()
	}
	return c.ClientConn.NewStream(ctx, kind, method, options...)
}

func (c *channel) Close() error {
	if c.watch != nil {
		c.watch.close()
	}
	return c.ClientConn.Close()
}

// reconnect sends later calls over a new connection.
func (c *channel) reconnect() { c.resolver.UpdateState(c.newTarget()) }

// newTarget differs from all earlier targets. So gRPC opens a connection for it, and closes the old
// one when its calls have ended. Each new connection resolves the name again.
func (c *channel) newTarget() resolver.State {
	unique := attributes.New("connection", new(byte))
	return resolver.State{Addresses: []resolver.Address{{Addr: c.node.address, Attributes: unique}}}
}

// outcome takes the error of a call or stream on this channel. It returns nil for nil.
func (c *channel) outcome(err error) (failure *Error) {
	if err != nil {
		failure = fromStatus(status.Convert(err))
	}
	if failure != nil && failure.foreign != "" {
		failure.Message = fmt.Sprintf("%s responded, but not as Holdfast (%s). "+
			"Check the address, and any proxy in front of it.", c.node.address, failure.foreign)
		c.countForeign(time.Now())
	} else if c.foreignSince.Load() != nil {
		c.foreignSince.Store(nil)
	}
	return failure
}

func (c *channel) countForeign(now time.Time) {
	if since := c.foreignSince.Load(); since == nil {
		c.foreignSince.CompareAndSwap(nil, &now)
	} else if now.Sub(*since) > foreignForMax && c.foreignSince.CompareAndSwap(since, nil) {
		c.reconnect()
	}
}

// logForeign skips a failure that comes soon after the last logged one.
func (c *channel) logForeign(failure *Error) {
	last, now := c.loggedAt.Load(), time.Now()
	due := last == nil || now.Sub(*last) > foreignLogInterval
	if due && c.loggedAt.CompareAndSwap(last, &now) {
		c.node.settings.log().Warn("holdfast: " + failure.Message)
	}
}
