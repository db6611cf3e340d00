package holdfast

// These are the rules that all libraries share, by the cases in client/rules/.

import (
	"os"
	"strconv"
	"strings"
	"testing"
	"time"

	"google.golang.org/protobuf/types/known/durationpb"

	pb "holdfast.example/holdfast/api/holdfastv1"
)

type ruleCase []string

func (c ruleCase) number(i int) uint32 {
	n, _ := strconv.ParseUint(c[i], 10, 32)
	return uint32(n)
}

func (c ruleCase) seconds(i int) time.Duration { return time.Duration(c.number(i)) * time.Second }

func forCases[T comparable](t *testing.T, file, kind string, check func(ruleCase) (got, want T)) {
	t.Helper()
	text, err := os.ReadFile("../rules/" + file)
	if err != nil || !strings.Contains(string(text), "\n"+kind+" | ") {
		t.Fatalf("%s has no case of the kind %s: %v", file, kind, err)
	}
	for line := range strings.Lines(strings.ReplaceAll(string(text), "~", strings.Repeat("x", 100))) {
		if cells, found := strings.CutPrefix(strings.TrimSpace(line), kind+" | "); found {
			if got, want := check(strings.Split(cells, " | ")); got != want {
				t.Errorf("%s: got %v", strings.TrimSpace(line), got)
			}
		}
	}
}

func TestSharedRetryRules(t *testing.T) {
	forCases(t, "retries.txt", "wait", func(c ruleCase) (got, want time.Duration) {
		policy := &pb.RetryPolicy{
			BackoffMin: durationpb.New(c.seconds(0)), BackoffMax: durationpb.New(c.seconds(1)),
			MultiplierPercent: c.number(2),
		}
		return serversWait(policy, &pb.Job{Failures: c.number(3)}), c.seconds(4)
	})
	forCases(t, "retries.txt", "own", func(c ruleCase) (got, want time.Duration) {
		return defaultBackoff(int(c.number(0)) + 1), c.seconds(1)
	})
	forCases(t, "retries.txt", "last", func(c ruleCase) (got, want bool) {
		limits := attemptLimits{int64(c.number(0)), int64(c.number(1))}
		return limits.isLast(&pb.Job{Failures: c.number(2), Losses: c.number(3)}), c[4] == "yes"
	})
	forCases(t, "retries.txt", "decides", func(c ruleCase) (got, want bool) {
		policy := &pb.RetryPolicy{MaxAttempts: c.number(0), BackoffMin: durationpb.New(c.seconds(1))}
		queue, w := &pb.Queue{RetryPolicy: policy, RetryPolicyIsDefault: c[2] == "yes"}, &Worker{}
		if c[3] == "yes" {
			w.options.MaxAttempts = 9
		}
		return serverDecides(w, queue, nil), c[4] == "server"
	})
	forCases(t, "retries.txt", "cache | go", func(c ruleCase) (got, want time.Duration) {
		return queueKnownFor, c.seconds(0)
	})
}

func TestSharedStepRules(t *testing.T) {
	forCases(t, "steps.txt", "names", func(c ruleCase) (got, want string) {
		var w workflow
		for name := range strings.FieldsSeq(c[0]) {
			if _, err := w.claim(name, false); err != nil {
				t.Fatal(err)
			}
		}
		return strings.Join(w.names, " "), c[1]
	})
	forCases(t, "steps.txt", "key", func(c ruleCase) (got, want string) {
		return joinKey(c[0], c[1]), c[2]
	})
	forCases(t, "steps.txt", "kick", func(c ruleCase) (got, want string) {
		return kickOf(7, c[0]), c[1]
	})
}
