package outbox

import (
	"errors"
	"strings"
	"testing"

	"holdfast.example/holdfast"
)

func TestWrongQueueNameNeverReachesTheTransaction(t *testing.T) {
	for _, queue := range []string{"", "mail:high", "-a", "a\n", strings.Repeat("a", 201)} {
		if err := Enqueue(t.Context(), Tx{}, queue, 1); !errors.Is(err, holdfast.ErrInvalid) {
			t.Errorf("%q gives %v", queue, err)
		}
	}
}
