package holdfast

import (
	"cmp"
	"context"
	mathrand "math/rand/v2"
	"sync/atomic"
	"time"

	"google.golang.org/grpc/codes"
	"google.golang.org/protobuf/proto"

	pb "holdfast.example/holdfast/api/holdfastv1"
)

const (
	pauseMin   = 50 * time.Millisecond
	pauseMax   = 400 * time.Millisecond
	attemptMax = 5 * time.Second
)

// cluster chooses a node for each call, and retries at others. It is safe for concurrent use.
type cluster struct {
	*settings
	nodes    []*node
	current  atomic.Int32 // An index into nodes.
	routes   *routes
	slowness slowness
	setbacks setbacks        // Of enqueues.
	open     context.Context // Ends when the client closes.
	cancel   context.CancelFunc
}

func newCluster(addresses []string, s *settings) (*cluster, error) {
	c := &cluster{settings: s, routes: newRoutes(s), slowness: slowness{most: s.timeout}}
	c.open, c.cancel = context.WithCancel(context.Background())
	for _, i := range mathrand.Perm(len(addresses)) { // Spreads the clients over the nodes.
		n, err := newNode(addresses[i], s)
		if err != nil {
			c.close()
			return nil, invalid("endpoints", "are invalid: %w", err)
		}
		c.nodes = append(c.nodes, n)
	}
	return c, nil
}

func (c *cluster) close() {
	c.cancel()
	c.routes.close()
	for _, n := range c.nodes {
		n.close()
	}
}

// pick returns the known leader for a route key, or else the current endpoint.
func (c *cluster) pick(key string) *node {
	return cmp.Or(c.routes.find(key), c.nodes[c.current.Load()])
}

func (c *cluster) canLeave(n *node) bool { return n.hinted || len(c.nodes) > 1 }

// leave sends later calls elsewhere. Concurrent failures at one node move on only once.
func (c *cluster) leave(n *node) {
	c.routes.avoid(n)
	if i := c.current.Load(); c.nodes[i].address == n.address {
		c.current.CompareAndSwap(i, (i+1)%int32(len(c.nodes)))
	}
}

// hasFasterNode reports whether an endpoint other than n responds within the limit.
func (c *cluster) hasFasterNode(ctx context.Context, n *node, limit time.Duration) bool {
	ctx, cancel := context.WithTimeout(ctx, limit)
	defer cancel()
	var found atomic.Bool
	for _, other := range c.nodes {
		if other.address == n.address {
			continue
		}
		go func() {
			if _, err := other.probe(ctx, "", limit); err == nil || other.conn.outcome(err).Reason != "" {
				found.Store(true)
				cancel()
			}
		}()
	}
	<-ctx.Done()
	return found.Load()
}

// invoke runs a call until it has an answer or its time is over. The error is an *Error.
func (c *cluster) invoke(ctx context.Context, call *call) error {
	begin := time.Now()
	// This comes before the new context, whose timer would wake another thread.
	if call.stream && c.tryStream(ctx, call) {
		c.takeWarnings(ctx, call.response)
		return nil
	}
	ctx, cancel := context.WithDeadline(ctx, begin.Add(c.timeout+call.wait))
	defer cancel()
	failure := c.retry(c.withPolicy(ctx), call, begin)
	if failure == nil {
		c.takeWarnings(ctx, call.response)
		return nil
	}
	// An invalid request was invalid in every attempt, but another node may take a larger body.
	refused := failure.Reason == "INVALID_FIELD" && failure.Field != "request_id" &&
		!failure.tooLarge()
	failure.OutcomeUnknown = call.unsure && !refused
	return failure
}

func (c *cluster) tryStream(ctx context.Context, call *call) bool {
	n := c.pick(routeKey(call.request, 0))
	return ctx.Err() == nil && c.open.Err() == nil &&
		n.stream.try(ctx, call, streamPatience(ctx, c.timeout))
}

func (c *cluster) retry(ctx context.Context, call *call, begin time.Time) *Error {
	var failures setback
	deadline, _ := ctx.Deadline()
	patience := cmp.Or(call.attempt, min(time.Until(deadline)/3, attemptMax))
	key := routeKey(call.request, c.routes.shards.Load())
	for tries := 1; ctx.Err() == nil; tries++ {
		n := c.pick(key)
		failure := c.attempt(ctx, n, call, patience)
		if failure == nil {
			return nil
		}
		call.unsure = call.unsure || failure.OutcomeUnknown
		if c.open.Err() != nil {
			return &Error{Code: codes.Canceled, Message: "the client is closed", cause: ErrClosed}
		}
		// If a hinted node refuses the client, the configured endpoints decide.
		doubtful := n.hinted &&
			(failure.Code == codes.Unauthenticated || failure.Code == codes.Unimplemented)
		if !failure.transient && !doubtful && !c.mayHaveNewerNode(failure, tries) {
			return failure
		}
		if ctx.Err() != nil {
			break
		}
		failures.add(failure)
		if failure.foreign != "" {
			n.conn.logForeign(failure)
		}
		if call.stream {
			c.setbacks.add(key, failure)
		}
		if !failure.busy() {
			c.leave(n)
		}
		if call.unsure && !call.repeatable() {
			return failure
		}
		c.log().DebugContext(ctx, "holdfast: retrying", "node", n.address, "error", failure)
		if failure.busy() || !n.hinted && tries%len(c.nodes) == 0 {
			if call.endsAtLimit && failure.isLimit() && !call.unsure {
				return failure
			}
			sleep(ctx, max(pause(tries/len(c.nodes)), failure.RetryAfter))
		}
	}
	return interrupted(ctx.Err(), begin, failures)
}

// attempt tries one node, and learns from the time that this takes. usual is the attempt's limit in
// a fast cluster.
func (c *cluster) attempt(ctx context.Context, n *node, call *call, usual time.Duration) *Error {
	var failure *Error
	begin, limit := time.Now(), c.slowness.limit(usual)
	switch {
	case !c.canLeave(n) || !call.repeatable():
		failure = c.send(ctx, n, call)
	case call.responses != nil:
		failure = c.sendOverlapping(ctx, n, call, limit)
	default:
		limited, cancel := context.WithTimeout(ctx, limit+call.wait)
		if call.mayOverlap() {
			failure = c.sendWithCopy(limited, n, call)
		} else {
			failure = c.send(limited, n, call)
		}
		cancel()
	}
	now := time.Now()
	switch took := now.Sub(begin) - call.wait; {
	case failure == nil || !failure.transient:
		if took >= 0 {
			c.slowness.responded(took, now)
		}
	case took >= usual*9/10 && failure.foreign == "": // A node may see the deadline first.
		c.slowness.timedOut(took, now)
		if ctx.Err() != nil { // A silent node must not take the whole time of the next call too.
			c.leave(n)
		}
	}
	return failure
}

// sendOverlapping returns at the limit, but leaves its request in flight until ctx ends.
func (c *cluster) sendOverlapping(
	ctx context.Context, n *node, shared *call, limit time.Duration,
) *Error {
	result := shared.response.(proto.Message)
	response, failed := result.ProtoReflect().New().Interface(), make(chan *Error, 1)
	go func() {
		own := shared.copyFor(response)
		if failure := c.send(ctx, n, own); failure != nil {
			failed <- failure
			return
		}
		select {
		case shared.responses <- response:
		default:
		}
	}()
	select {
	case first := <-shared.responses:
		proto.Merge(result, first)
		return nil
	case failure := <-failed:
		return failure
	case <-time.After(limit):
		return n.conn.outcome(errSilent)
	}
}

func (c *cluster) send(ctx context.Context, n *node, call *call) *Error {
	if failure := checkServer(ctx, n, call.level); failure != nil {
		return failure
	}
	if call.prepare != nil {
		call.prepare()
	}
	header, failure := n.send(ctx, call)
	if failure != nil {
		return failure
	}
	if hint := readHint(header); hint.address != "" {
		c.routes.learn(routeKey(call.request, hint.shards), hint)
	}
	if call.stream {
		n.stream.admit(c.open, n, call.request.(*pb.EnqueueRequest).Queue)
	}
	return nil
}

// pause returns the time to wait after some rounds of failures.
func pause(rounds int) time.Duration {
	return jitter(min(pauseMin<<min(max(rounds-1, 0), 10), pauseMax))
}

// jitter changes a duration by up to 25 %.
func jitter(d time.Duration) time.Duration { return d*3/4 + mathrand.N(d/2+1) }

// sleep returns false if ctx ends first.
func sleep(ctx context.Context, d time.Duration) bool {
	select {
	case <-ctx.Done():
		return false
	case <-time.After(d):
		return true
	}
}
