package holdfast

import (
	"fmt"
	"net/url"
	"sync/atomic"
	"time"

	"google.golang.org/grpc"
	"google.golang.org/grpc/attributes"
	"google.golang.org/grpc/resolver"
	"google.golang.org/grpc/resolver/manual"
	"google.golang.org/grpc/status"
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

	foreignSince atomic.Pointer[time.Time] // Nil unless the latest status was foreign.
	loggedAt     atomic.Pointer[time.Time]
}

func newChannel(n *node, options []grpc.DialOption) (c *channel, err error) {
	c = &channel{node: n, resolver: manual.NewBuilderWithScheme("passthrough")}
	c.resolver.InitialState(c.newTarget())
	c.ClientConn, err = grpc.NewClient("passthrough:///"+url.PathEscape(n.address),
		append(options, grpc.WithResolvers(c.resolver))...)
	return c, err
}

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
		c.resolver.UpdateState(c.newTarget())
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
