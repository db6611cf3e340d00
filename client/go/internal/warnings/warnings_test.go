package warnings

import (
	"slices"
	"strconv"
	"strings"
	"testing"
)

func TestEachBoundIsAnnouncedOnce(t *testing.T) {
	for bound, warn := range map[int]func(*Seen, string) string{
		queuesPerCodeMax: func(s *Seen, name string) string { return s.Line("code", name, "Text.") },
		codesMax:         func(s *Seen, name string) string { return s.Line(name, "q", "Text.") },
	} {
		var seen Seen
		var lines []string
		for i := range 1000 {
			if line := warn(&seen, strconv.Itoa(i/2)); line != "" {
				lines = append(lines, line)
			}
		}
		announces := func(line string) bool { return strings.Contains(line, "not shown") }
		if len(lines) != bound+1 || slices.IndexFunc(lines, announces) != bound {
			t.Errorf("a bound of %d gives %d lines: %q", bound, len(lines), lines)
		}
	}
}

func TestWarningTakesOneLine(t *testing.T) {
	if got := Format("code", "q", "One.\r\nTwo."); got != "queue q: One. Two. [code]" {
		t.Errorf("got %q", got)
	}
}

func TestHeaderListsOnlyWhatTheServerShouldReject(t *testing.T) {
	policy := NewPolicy(true, []string{"later, DELAY_BEYOND_TTL,"})
	codes := strings.Split(policy.Headers()[rejectHeader], ",")
	for kind, want := range map[Kind]bool{
		JobWithoutGroup: true, DelayBeyondTtl: false, FollowUpDropped: false, TinyDuration: false,
	} {
		if slices.Contains(codes, kind.Code) != want {
			t.Errorf("%s is wrong in %q", kind.Code, codes)
		}
	}
	if got := NewPolicy(false, nil).Headers(); len(got) > 0 {
		t.Errorf("the default sends %q", got)
	}
}

func TestHeaderAcceptsOnlyWellFormedCodes(t *testing.T) {
	policy := NewPolicy(false, []string{"later, DELAY_BEYOND_TTL,", "no\ncode"})
	if got := policy.Headers()[acceptHeader]; got != "later,delay_beyond_ttl" {
		t.Errorf("got %q", got)
	}
}
