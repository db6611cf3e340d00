package holdfast

import (
	"testing"
	"time"
)

func TestLimitOfAnAttemptFollowsTheCluster(t *testing.T) {
	const second = time.Second
	s, now := &slowness{most: 15 * second}, time.Now()
	for _, step := range []struct {
		what               string
		event              func(time.Duration, time.Time)
		later, took, limit time.Duration
	}{
		{"a fast response", s.responded, 0, second / 100, second},
		{"a timeout", s.timedOut, 0, second, 2 * second},
		{"a concurrent timeout", s.timedOut, 0, second, 2 * second},
		{"the next timeout", s.timedOut, 0, 2 * second, 4 * second},
		{"a slow response", s.responded, 0, 4 * second, 12 * second},
		{"a fast read among slow writes", s.responded, second, 0, 12 * second},
		{"a later fast response", s.responded, 6 * second, 0, 6 * second},
		{"another one", s.responded, 4 * second, 0, 3 * second},
		{"a very slow response", s.responded, 0, time.Hour, 15 * second},
	} {
		now = now.Add(step.later)
		if step.event(step.took, now); s.limit(second) != step.limit {
			t.Fatalf("after %s, the limit is %v, want %v", step.what, s.limit(second), step.limit)
		}
	}
	for lease, want := range map[time.Duration]time.Duration{60: 20, 18: 3, 10: 1} {
		if got := s.renewalWait(lease * second); got != want*second {
			t.Errorf("a lease of %d s is renewed after %v, want %d s", lease, got, want)
		}
	}
}
