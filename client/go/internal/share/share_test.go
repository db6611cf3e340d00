package share

import (
	"context"
	"slices"
	"testing"
	"testing/synctest"
)

func TestWaitingCallersShareACallAndCanLeave(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		sent := make(chan []int)
		calls := Calls[int, int]{Send: func(_ context.Context, _ string, items []int) []int {
			sent <- items
			return items
		}}
		start := func(item int, want error) context.CancelFunc {
			ctx, cancel := context.WithCancel(t.Context())
			go func() {
				if got, err := calls.Do(ctx, "key", item, 1); err != want || err == nil && got != item {
					t.Errorf("item %d got %d, %v", item, got, err)
				}
			}()
			synctest.Wait()
			return func() { cancel(); synctest.Wait() }
		}
		expect := func(want ...int) {
			if got := <-sent; !slices.Equal(got, want) {
				t.Errorf("sent %v, want %v", got, want)
			}
			synctest.Wait()
		}
		start(1, nil)
		cancelLate := start(2, ErrInFlight)
		cancelEarly := start(3, ErrUnsent)
		start(4, nil)
		cancelEarly()
		expect(1)
		cancelLate()
		expect(2, 4)
		if len(calls.waiting) > 0 {
			t.Error("the idle key is still there")
		}
	})
}

func TestCallerThatLeavesAsItsResultComesHoldsNothingUp(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		for range 1000 {
			ctx, cancel := context.WithCancel(t.Context())
			joined := make(chan struct{})
			calls := Calls[int, int]{Send: func(_ context.Context, _ string, items []int) []int {
				if <-joined; items[0] == 2 {
					cancel()
				}
				return items
			}}
			go calls.Do(t.Context(), "key", 1, 1)
			synctest.Wait()
			go func() {
				if got, err := calls.Do(ctx, "key", 2, 1); got != 2 && err != ErrInFlight {
					t.Errorf("got %d, %v", got, err)
				}
			}()
			synctest.Wait()
			close(joined)
			if synctest.Wait(); len(calls.waiting) > 0 {
				t.Fatal("the key is still busy")
			}
		}
	})
}

func TestCallsAreLimited(t *testing.T) {
	for want, sizes := range map[int][]int{
		1: {BytesMax + 1, 0}, 2: {BytesMax - 1, 1, 1}, ItemsMax: make([]int, ItemsMax+1),
	} {
		if got := Fit(sizes, func(size int) int { return size }); got != want {
			t.Errorf("%d items fit, want %d", got, want)
		}
	}
}
