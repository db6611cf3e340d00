package holdfast

import (
	"context"
	"regexp"
	"strconv"
	"strings"
	"sync"
	"sync/atomic"
	"time"

	"google.golang.org/grpc/metadata"

	"holdfast.example/holdfast/internal/endpoint"
)

const (
	routeKeysMax = 10_000
	leadersMax   = 32
	avoidFor     = 30 * time.Second
	keepIdleFor  = 5 * time.Minute
)

// hint holds the headers that docs/leader-hints.md describes. It is zero if they are malformed.
type hint struct {
	address string // Empty: stay at the node that gave the hint.
	cluster string
	shards  uint64
}

func readHint(header metadata.MD) hint {
	leader, id := header["holdfast-leader"], header["holdfast-cluster"]
	if len(leader) != 1 || len(id) != 1 || id[0] == "" {
		return hint{}
	}
	shards, err := strconv.ParseUint(strings.Join(header["holdfast-shards"], ","), 10, 32)
	if err != nil || shards == 0 {
		return hint{}
	}
	h := hint{cluster: id[0], shards: shards}
	if address, _ := endpoint.Parse(leader[0]); address == leader[0] {
		h.address = address
	}
	return h
}

var headerValue = regexp.MustCompile(`^[!-~]{1,200}$`)

func askForHint(ctx context.Context, queue string) context.Context {
	if !headerValue.MatchString(queue) {
		return ctx
	}
	return metadata.AppendToOutgoingContext(ctx, "holdfast-queue", queue)
}

// routes remembers the leaders that nodes have named. It is safe for concurrent use.
//
//	named ──▶ checked in the background ──same cluster──▶ in use ──a call fails──▶ avoided
//	                  └───────────── no answer, or another cluster ──────────────────▲
type routes struct {
	settings *settings
	shards   atomic.Uint64 // 0 until the first hint.

	mu        sync.Mutex
	off       bool
	addresses map[string]string  // By route key.
	leaders   map[string]*leader // By address.
}

type leader struct {
	node      *node
	usable    bool
	keepUntil time.Time
}

func newRoutes(s *settings) *routes {
	return &routes{
		settings: s,
		// Without TLS, nothing proves that a named address may see the token.
		off:       s.noHints || s.token != nil && s.tls == nil,
		addresses: map[string]string{},
		leaders:   map[string]*leader{},
	}
}

// find returns nil if no usable leader is known.
func (r *routes) find(key string) *node {
	r.mu.Lock()
	defer r.mu.Unlock()
	l := r.leaders[r.addresses[key]]
	if l == nil || !l.usable {
		return nil
	}
	l.keepUntil = time.Now().Add(keepIdleFor)
	return l.node
}

func (r *routes) learn(key string, h hint) {
	r.mu.Lock()
	defer r.mu.Unlock()
	if r.off || key == "" || h.address == "" {
		return
	}
	for address, l := range r.leaders {
		if time.Now().After(l.keepUntil) {
			delete(r.leaders, address)
			go l.node.close()
		}
	}
	if len(r.addresses) >= routeKeysMax {
		clear(r.addresses)
	}
	r.shards.Store(h.shards)
	r.addresses[key] = h.address
	if r.leaders[h.address] != nil || len(r.leaders) >= leadersMax {
		return
	}
	if n, err := newNode(h.address, r.settings); err == nil {
		n.hinted = true
		r.leaders[h.address] = &leader{node: n, keepUntil: time.Now().Add(avoidFor)}
		go r.check(r.leaders[h.address], key, h.cluster)
	}
}

func (r *routes) check(l *leader, key, clusterID string) {
	header, err := l.node.probe(context.Background(), key, probeTimeout)
	if err != nil || readHint(header).cluster != clusterID {
		l.node.close()
		return
	}
	r.mu.Lock()
	defer r.mu.Unlock()
	l.usable = true
}

func (r *routes) avoid(n *node) {
	r.mu.Lock()
	defer r.mu.Unlock()
	if l := r.leaders[n.address]; l != nil && l.node == n && l.usable {
		l.usable, l.keepUntil = false, time.Now().Add(avoidFor)
		time.AfterFunc(avoidFor/2, func() { n.closing.Store(true) })
		time.AfterFunc(avoidFor, n.close) // Other calls may still finish there.
	}
}

func (r *routes) close() {
	r.mu.Lock()
	defer r.mu.Unlock()
	r.off = true
	for _, l := range r.leaders {
		l.node.close()
	}
	clear(r.leaders)
}
