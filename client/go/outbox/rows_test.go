package outbox

import (
	"errors"
	"strings"
	"testing"
	"time"

	"holdfast.example/holdfast"
	"holdfast.example/holdfast/api/holdfastv1"
)

func TestTypedAttributesAreRefusedInsteadOfDropped(t *testing.T) {
	err := Enqueue(t.Context(), Tx{}, "q", 1, holdfast.TypedAttribute("n", "Number", []byte("1")))
	if !errors.Is(err, holdfast.ErrInvalid) || !strings.Contains(err.Error(), "typed attributes") {
		t.Errorf("got %v", err)
	}
}

func TestOptionsThatCanNeverWorkNeverReachTheTransaction(t *testing.T) {
	for field, option := range map[string]holdfast.JobOption{
		"on_repeat":   holdfast.Replace(),
		"dedup_scope": holdfast.DedupUntilDone(),
		"max_delay":   holdfast.MaxDelay(time.Hour),
		"lease":       holdfast.Lease(31 * 24 * time.Hour),
		"group":       holdfast.Group("two\nlines"),
	} {
		err := Enqueue(t.Context(), Tx{}, "q", 1, option)
		if !errors.Is(err, holdfast.ErrInvalid) || !strings.Contains(err.Error(), field) {
			t.Errorf("%s gives %v", field, err)
		}
	}
}

func TestBodyBeyondEveryLimitIsTooLarge(t *testing.T) {
	for _, size := range []int{64<<20 + 1, bytesMax + 1} {
		err := EnqueueSpecs(t.Context(), Tx{}, "q", &holdfastv1.JobSpec{Body: make([]byte, size)})
		if !errors.Is(err, holdfast.ErrTooLarge) || !errors.Is(err, holdfast.ErrInvalid) {
			t.Errorf("%d bytes give %v", size, err)
		}
	}
}

func TestWrongQueueNameNeverReachesTheTransaction(t *testing.T) {
	for _, queue := range []string{"", "mail:high", "-a", "a\n", strings.Repeat("a", 201)} {
		if err := Enqueue(t.Context(), Tx{}, queue, 1); !errors.Is(err, holdfast.ErrInvalid) {
			t.Errorf("%q gives %v", queue, err)
		}
	}
}
