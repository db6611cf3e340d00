package lazy

import (
	"context"
	"errors"
	"math/rand/v2"
	"testing"
	"testing/synctest"
	"time"
)

var errParent, errOwn, errLate = errors.New("parent"), errors.New("own"), errors.New("late")

// The two layers of a worker, beside those of the standard library, under random events.
func TestContextEndsLikeTheStandardOne(t *testing.T) {
	for seed := range uint64(2000) {
		synctest.Test(t, func(t *testing.T) { compareContexts(t, seed) })
	}
}

func compareContexts(t *testing.T, seed uint64) {
	random := rand.New(rand.NewPCG(seed, 0))
	parent, endParent := context.WithCancelCause(context.WithValue(t.Context(), t, "value"))
	defer endParent(nil)
	wantOuter, cancel := context.WithCancelCause(parent)
	defer cancel(nil)
	want, release := context.WithTimeoutCause(wantOuter, 5*time.Second, errLate)
	defer release()
	var outer, got Context
	outer.Init(parent)
	got.InitWithTimeout(&outer, 5*time.Second, errLate)
	for range 4 {
		switch random.IntN(6) {
		case 0:
			endParent(errParent)
		case 1:
			cancel(errOwn)
			outer.Cancel(errOwn)
		case 2:
			time.Sleep(3 * time.Second)
		case 3:
			got.Done()
		case 4:
			release()
			got.Release()
		}
		synctest.Wait()
		if got.Err() != want.Err() || context.Cause(&got) != context.Cause(want) {
			t.Fatalf("seed %d: ended with %v, want %v", seed, context.Cause(&got), context.Cause(want))
		}
	}
	child, stop := context.WithCancel(&got)
	defer stop()
	gotDeadline, _ := child.Deadline()
	wantDeadline, _ := want.Deadline()
	if child.Err() != want.Err() || gotDeadline != wantDeadline || child.Value(t) != "value" {
		t.Fatalf("seed %d: the child has %v, %v, %v", seed, child.Err(), gotDeadline, child.Value(t))
	}
}

type bell struct {
	Alarm
	rings int
}

func (b *bell) Ring() { b.rings++ }

func TestAlarmEitherStopsOrRingsOnce(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		timer := Timer{Period: time.Second}
		for range 2 {
			bells := make([]bell, 100)
			for i := range bells {
				timer.Start(&bells[i].Alarm, &bells[i])
			}
			for i := len(bells) - 1; i >= 0; i -= 3 {
				if !timer.Stop(&bells[i].Alarm) {
					t.Errorf("could not stop alarm %d", i)
				}
			}
			time.Sleep(time.Second)
			synctest.Wait()
			for i := range bells {
				if want := min(i%3, 1); bells[i].rings != want || timer.Stop(&bells[i].Alarm) {
					t.Errorf("alarm %d rang %d times, want %d", i, bells[i].rings, want)
				}
			}
		}
	})
}
