package outbox

import (
	"math/rand/v2"
	"regexp"
	"strings"
	"testing"
)

func TestAcceptedNamesStayWholeIdentifiers(t *testing.T) {
	pieces := []string{"a", "_", "1", ".", " ", "\n", `"`, ";", "$", "É", DefaultTable + "2",
		strings.Repeat("x", 25)}
	identifier := regexp.MustCompile(`^("\w{1,63}"\.)?"\w{1,63}"$`)
	random := rand.New(rand.NewPCG(1, 2))
	accepted := 0
	for range 10_000 {
		var text string
		for range random.IntN(6) {
			text += pieces[random.IntN(len(pieces))]
		}
		table, err := ParseTable(text)
		if err != nil {
			continue
		}
		accepted++
		got := table.Rewrite("holdfast_outbox_waiting")
		want := strings.TrimSpace(text) + "_waiting"
		if !identifier.MatchString(got) || strings.ReplaceAll(got, `"`, "") != want {
			t.Fatalf("%q gives %s", text, got)
		}
	}
	if accepted == 0 {
		t.Error("no name was accepted")
	}
}
