package holdfast

import (
	"context"
	mathrand "math/rand/v2"
	"net"
	"net/netip"
	"reflect"
	"slices"
	"sync/atomic"
	"time"

	"google.golang.org/grpc"
	"google.golang.org/grpc/status"

	pb "holdfast.example/holdfast/api/holdfastv1"
)

const (
	addressSilence  = 500 * time.Millisecond // Before the probe, and again before the witnesses.
	addressGraceMin = 250 * time.Millisecond
	addressesFor    = 30 * time.Second // Then the watch asks again whether the name has several.
	witnessesMax    = 16
)

// addressWatch moves a channel away from an address that hangs, if its host name has several. It
// is safe for concurrent use.
//
// While the channel has open calls and no responses, the watch probes it. If that probe is silent
// too, it probes each address on a new connection. The channel moves only if one of these witnesses
// responds first, so it stays in an evenly slow cluster.
type addressWatch struct {
	channel *channel
	open    atomic.Int32 // Calls.
	heard   atomic.Bool  // A call has succeeded since the last look.
	running atomic.Bool
	stay    atomic.Pointer[stay]
	life    context.Context
	close   context.CancelFunc

	// Only the running goroutine uses these.
	hasSeveral bool
	lookedUpAt time.Time
}

// A stay ends when the channel moves.
type stay struct {
	context.Context
	end context.CancelFunc
}

func newStay() *stay {
	ctx, cancel := context.WithCancel(context.Background())
	return &stay{ctx, cancel}
}

// newAddressWatch returns nil if the host is an IP address.
func newAddressWatch(c *channel) *addressWatch {
	if _, err := netip.ParseAddrPort(c.node.address); err == nil {
		return nil
	}
	w := &addressWatch{channel: c}
	w.life, w.close = context.WithCancel(context.Background())
	w.stay.Store(newStay())
	return w
}

// follow counts a call as open until end. If the channel moves meanwhile, it calls onMove.
func (w *addressWatch) follow(onMove func()) (end func()) {
	stop := context.AfterFunc(w.stay.Load(), onMove)
	w.open.Add(1)
	w.start()
	return func() {
		stop()
		w.open.Add(-1)
	}
}

func (w *addressWatch) start() {
	if !w.running.Load() && !w.running.Swap(true) {
		w.heard.Store(false)
		go w.run()
	}
}

// run also checks after a call that has failed at once, as calls do after a timeout in connecting.
func (w *addressWatch) run() {
	for sleep(w.life, addressSilence) {
		if !w.heard.Swap(false) && w.nameHasSeveral() {
			w.check()
		}
		if w.open.Load() == 0 {
			w.running.Store(false)
			if w.open.Load() > 0 { // This call may have found the goroutine still running.
				w.start()
			}
			return
		}
	}
}

func (w *addressWatch) nameHasSeveral() bool {
	if time.Since(w.lookedUpAt) > addressesFor {
		ctx, cancel := context.WithTimeout(w.life, attemptMax)
		defer cancel()
		if addresses := lookUp(ctx, w.channel.node.address); len(addresses) > 0 {
			w.hasSeveral, w.lookedUpAt = len(addresses) > 1, time.Now()
		}
	}
	return w.hasSeveral
}

func (w *addressWatch) check() {
	ctx, responded := context.WithCancel(w.life)
	defer responded()
	go func() {
		if _, ok := askNode(ctx, w.channel.ClientConn); ok {
			responded()
		}
	}()
	if !sleep(ctx, addressSilence) {
		return
	}
	begin := time.Now()
	address := w.findWitness(ctx)
	if address == "" || !sleep(ctx, max(time.Since(begin), addressGraceMin)) || w.heard.Load() {
		return
	}
	n := w.channel.node
	n.settings.log().Info("holdfast: moving to an address that responds",
		"node", n.address, "address", address)
	n.preferred.Store(&address)
	w.channel.reconnect()
	w.stay.Swap(newStay()).end()
}

// findWitness returns the first address that serves, or "".
func (w *addressWatch) findWitness(ctx context.Context) string {
	ctx, cancel := context.WithTimeout(ctx, probeTimeout)
	defer cancel()
	n := w.channel.node
	addresses := lookUp(ctx, n.address)
	mathrand.Shuffle(len(addresses), reflect.Swapper(addresses))
	addresses = addresses[:min(len(addresses), witnessesMax)]
	results := make(chan string, len(addresses))
	for _, address := range addresses {
		go func() {
			if !servesAt(ctx, n, address) {
				address = ""
			}
			results <- address
		}()
	}
	for range addresses {
		if address := <-results; address != "" {
			return address
		}
	}
	return ""
}

func servesAt(ctx context.Context, n *node, address string) bool {
	dial := func(ctx context.Context, _ string) (net.Conn, error) { return dialTCP(ctx, address) }
	conn, err := grpc.NewClient(n.target(), append(n.dialOptions(), grpc.WithContextDialer(dial))...)
	if err != nil {
		return false
	}
	defer conn.Close()
	info, responded := askNode(ctx, conn)
	return responded && !info.GetDraining()
}

// askNode reports whether Holdfast responds, even if it rejects the token.
func askNode(ctx context.Context, conn *grpc.ClientConn) (_ *pb.NodeInfo, responded bool) {
	info, err := pb.NewAdminClient(conn).GetNodeInfo(ctx, &pb.GetNodeInfoRequest{})
	return info, err == nil || fromStatus(status.Convert(err)).Reason != ""
}

// lookUp returns an endpoint's addresses as IP:PORT, or none after an error.
func lookUp(ctx context.Context, endpoint string) []string {
	host, port, _ := net.SplitHostPort(endpoint)
	addresses, _ := net.DefaultResolver.LookupHost(ctx, host)
	for i, ip := range addresses {
		addresses[i] = net.JoinHostPort(ip, port)
	}
	return addresses
}

// connect begins with the address that a watch has found, for as long as the name has it.
func (n *node) connect(ctx context.Context, endpoint string) (net.Conn, error) {
	if address := n.preferred.Load(); address != nil {
		if slices.Contains(lookUp(ctx, endpoint), *address) {
			if conn, err := dialTCP(ctx, *address); err == nil {
				return conn, nil
			}
		}
		n.preferred.CompareAndSwap(address, nil)
	}
	return dialTCP(ctx, endpoint)
}

func dialTCP(ctx context.Context, address string) (net.Conn, error) {
	return (&net.Dialer{}).DialContext(ctx, "tcp", address)
}
