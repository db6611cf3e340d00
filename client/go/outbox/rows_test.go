package outbox

import (
	"errors"
	"strings"
	"testing"

	"holdfast.example/holdfast"
)

func TestTypedAttributesAreRefusedInsteadOfDropped(t *testing.T) {
	err := Enqueue(t.Context(), Tx{}, "q", 1, holdfast.TypedAttribute("n", "Number", []byte("1")))
	if !errors.Is(err, holdfast.ErrInvalid) || !strings.Contains(err.Error(), "typed attributes") {
		t.Errorf("got %v", err)
	}
}

func TestWrongQueueNameNeverReachesTheTransaction(t *testing.T) {
	for _, queue := range []string{"", "mail:high", "-a", "a\n", strings.Repeat("a", 201)} {
		if err := Enqueue(t.Context(), Tx{}, queue, 1); !errors.Is(err, holdfast.ErrInvalid) {
			t.Errorf("%q gives %v", queue, err)
		}
	}
}
