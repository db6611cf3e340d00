// Package share lets concurrent callers share one call.
package share

import (
	"context"
	"errors"
	"runtime"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"holdfast.example/holdfast/internal/limits"
)

// The limits of one call. Proxies commonly allow 1 MiB. A larger item is sent alone.
const (
	ItemsMax = limits.ItemsMax
	BytesMax = 800 << 10
)

// The errors of a caller whose context has ended.
var (
	ErrUnsent   = errors.New("the item was not sent")
	ErrInFlight = errors.New("the item is in flight")
)

// Calls keeps one call in flight per key. Items that arrive meanwhile go into the next call, so a
// lone caller never waits. The callers bound the number of items. It is safe for concurrent use.
type Calls[Item, Result any] struct {
	// Send returns one result per item, within a bounded time.
	Send func(ctx context.Context, key string, items []Item) []Result
	// Timeout limits the wait for a shared call, as the caller's context does. 0: no limit.
	Timeout time.Duration

	mu      sync.Mutex
	waiting map[string][]*caller[Item, Result] // A key is present while its call is in flight.
}

type caller[Item, Result any] struct {
	item    Item
	bytes   int
	result  chan Result
	settled atomic.Bool     // Set by the sender of the result, or by the caller as it leaves.
	awake   *sync.WaitGroup // Comes with the result.

	// In place of the last three, for a caller that does not wait.
	done  func(Result, error)
	since time.Time
}

// Do sends an item of the given size. If ctx ends while the item depends on another caller's call,
// Do returns ErrUnsent or ErrInFlight.
func (c *Calls[Item, Result]) Do(
	ctx context.Context, key string, item Item, bytes int,
) (result Result, err error) {
	if ctx.Err() != nil {
		return result, ErrUnsent
	}
	me := c.join(key, item, bytes)
	if me == nil {
		defer func() {
			if callers := c.next(key); callers != nil {
				go c.drain(key, callers)
			}
		}()
		return c.Send(ctx, key, []Item{item})[0], nil
	}
	var over <-chan time.Time
	if c.Timeout > 0 {
		over = time.After(c.Timeout)
	}
	select {
	case result = <-me.result:
		me.awake.Done()
		return result, nil
	case <-ctx.Done():
	case <-over:
	}
	if me.settled.Swap(true) {
		defer func() { me.awake.Done() }()
		return <-me.result, nil
	}
	return result, c.leave(key, me)
}

// Go is like Do, but returns at once. The results of one call go to their done functions in order,
// on one goroutine. An item that has waited for longer than Timeout gets ErrUnsent.
func (c *Calls[Item, Result]) Go(key string, item Item, bytes int, done func(Result, error)) {
	me := &caller[Item, Result]{item: item, bytes: bytes, done: done}
	if c.Timeout > 0 {
		me.since = time.Now()
	}
	c.mu.Lock()
	defer c.mu.Unlock()
	if c.waiting == nil {
		c.waiting = map[string][]*caller[Item, Result]{}
	}
	others, busy := c.waiting[key]
	if c.waiting[key] = append(others, me); !busy {
		go func() { c.drain(key, c.next(key)) }()
	}
}

// join returns nil if no call is in flight. The caller must then send its item itself.
func (c *Calls[Item, Result]) join(key string, item Item, bytes int) *caller[Item, Result] {
	c.mu.Lock()
	defer c.mu.Unlock()
	if c.waiting == nil {
		c.waiting = map[string][]*caller[Item, Result]{}
	}
	others, busy := c.waiting[key]
	if !busy {
		c.waiting[key] = nil
		return nil
	}
	me := &caller[Item, Result]{item: item, bytes: bytes, result: make(chan Result, 1)}
	c.waiting[key] = append(others, me)
	return me
}

func (c *Calls[Item, Result]) leave(key string, me *caller[Item, Result]) error {
	c.mu.Lock()
	defer c.mu.Unlock()
	place := slices.Index(c.waiting[key], me)
	if place < 0 {
		return ErrInFlight
	}
	c.waiting[key] = slices.Delete(c.waiting[key], place, place+1)
	return ErrUnsent
}

func (c *Calls[Item, Result]) next(key string) []*caller[Item, Result] {
	c.mu.Lock()
	defer c.mu.Unlock()
	callers := c.dropOverdue(c.waiting[key])
	if len(callers) == 0 {
		delete(c.waiting, key)
		return nil
	}
	count := Fit(callers, func(one *caller[Item, Result]) int { return one.bytes })
	c.waiting[key] = callers[count:]
	return callers[:count]
}

func (c *Calls[Item, Result]) dropOverdue(callers []*caller[Item, Result]) []*caller[Item, Result] {
	count := 0
	for count < len(callers) && !callers[count].since.IsZero() &&
		time.Since(callers[count].since) > c.Timeout {
		count++
	}
	if count > 0 {
		go notify(callers[:count], make([]Result, count), ErrUnsent)
	}
	return callers[count:]
}

func notify[Item, Result any](callers []*caller[Item, Result], results []Result, err error) {
	for i, one := range callers {
		if one.done != nil {
			one.done(results[i], err)
		}
	}
}

func (c *Calls[Item, Result]) drain(key string, callers []*caller[Item, Result]) {
	var awake sync.WaitGroup
	for ; callers != nil; callers = c.next(key) {
		items := make([]Item, len(callers))
		for i, one := range callers {
			items[i] = one.item
		}
		// No caller's context applies, because one caller must not cancel the others.
		results, anyDone := c.Send(context.Background(), key, items), false
		for i, one := range callers {
			if one.done != nil {
				anyDone = true
			} else if !one.settled.Swap(true) {
				awake.Add(1)
				one.awake = &awake
				one.result <- results[i]
			}
		}
		if anyDone {
			go notify(callers, results, nil)
		}
		// Lets those callers join the next call. With only a yield, another processor would resume
		// this goroutine at once, and the callers would split into two groups that take turns.
		awake.Wait()
		runtime.Gosched()
	}
}

// Fit returns how many of the first items fit into one call. The first one always fits.
func Fit[Item any](items []Item, bytes func(Item) int) int {
	total := 0
	for i, item := range items {
		total += bytes(item)
		if i == ItemsMax || (i > 0 && total > BytesMax) {
			return i
		}
	}
	return len(items)
}
