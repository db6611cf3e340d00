package holdfast

import (
	"context"
	"testing"
	"time"

	pb "holdfast.example/holdfast/api/holdfastv1"
	"holdfast.example/holdfast/internal/duplex"
)

func TestOnlyFrequentEnqueuesAreWorthAStream(t *testing.T) {
	for gap, want := range map[time.Duration]int{time.Second: enqueuesToOpen, time.Minute: 1} {
		var s enqueueStream
		for i := range 2 * enqueuesToOpen {
			s.takes(&pb.EnqueueRequest{}, time.Now().Add(time.Duration(i)*gap))
		}
		if s.enqueues != want {
			t.Errorf("counted %d enqueues that were %v apart, want %d", s.enqueues, gap, want)
		}
	}
}

func TestAdmissionLastsForBothItsTimeAndItsMessages(t *testing.T) {
	for after, want := range map[time.Duration]int{0: 100, time.Hour: admitMessages} {
		s, now, taken := enqueueStream{stream: &duplex.Stream{}}, time.Now(), 0
		s.admit(t.Context(), nil, "q")
		s.freshUntil = now.Add(after)
		for taken < 100 && s.takes(&pb.EnqueueRequest{Queue: "q"}, now.Add(after)) {
			taken++
		}
		if taken != want {
			t.Errorf("after %v, the stream took %d messages, want %d", after, taken, want)
		}
	}
}

// A silent stream once used up all the time of a context with a short deadline.
func TestASilentStreamLeavesTimeForACall(t *testing.T) {
	const short = 400 * time.Millisecond
	ctx, cancel := context.WithTimeout(context.Background(), short)
	defer cancel()
	if got := streamPatience(ctx, time.Minute); got > short/2 {
		t.Errorf("with a short context: %v", got)
	}
	if got := streamPatience(context.Background(), short); got != short/2 {
		t.Errorf("with a short timeout: %v", got)
	}
	if got := streamPatience(context.Background(), time.Minute); got != streamSilence {
		t.Errorf("with a long timeout: %v", got)
	}
}
