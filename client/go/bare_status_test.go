package holdfast

import (
	"strings"
	"testing"

	"google.golang.org/grpc/codes"
)

func TestOnlyKnownTextsMeanTooLarge(t *testing.T) {
	for text, want := range map[string]bool{
		"Received message larger than max (9 vs. 8)":                        true,
		"trying to send message larger than max (9 vs. 8)":                  true,
		"grpc: received message larger than max (134217729 vs. 134217728)":  true,
		"grpc: received message larger than max (1752460652 vs. 134217728)": false, // "<html"
		"The node is overloaded.":                                           false,
		"local_rate_limited":                                                false,
	} {
		e := fromBareStatus(codes.ResourceExhausted, text)
		if e.Is(ErrTooLarge) != want || e.Is(ErrUnavailable) == want {
			t.Errorf("%q gives %#v", text, e)
		}
	}
}

func TestForeignTextIsShortAndPrintable(t *testing.T) {
	got := fromBareStatus(codes.Unknown, "\x1b\n"+strings.Repeat("x", 9000)).foreign
	if want := `gRPC status Unknown, "\x1b\n` + strings.Repeat("x", 98) + `"`; got != want {
		t.Errorf("got %s, want %s", got, want)
	}
}
