package holdfasttest

import (
	"bufio"
	"cmp"
	"context"
	"fmt"
	"io"
	"os/exec"
	"strconv"
	"strings"
	"sync"
	"testing"
	"time"

	"holdfast.example/holdfast"
	"holdfast.example/holdfast/internal/drain"
	"holdfast.example/holdfast/internal/jobspec"
)

const clockFlag = "--test-clock"

// DrainOptions configure [Node.Drain]. A zero field has its default.
type DrainOptions struct {
	NoAdvance   bool          // The clock does not skip, so only the jobs that are ready run.
	Timeout     time.Duration // How long the drain may take in real time. Default: 30 s.
	MaxFailures int           // How many attempts may fail. Default: 1,000.
}

// DrainResult describes what [Node.Drain] has done.
type DrainResult struct {
	Done   int // The jobs that the worker finished.
	Failed int // Its attempts that failed or buried their job.
	Buried int // The buried jobs in its queues at the end.
	Left   int // The other jobs that are still there, including suspended ones.
}

// StartWithClock is like [Start], but the test can advance the node's time.
func StartWithClock(t testing.TB, flags ...string) *Node {
	t.Helper()
	return Start(t, append([]string{clockFlag}, flags...)...)
}

// Now returns the node's time, which is ahead of the real one by all that was skipped.
func (n *Node) Now() time.Time {
	n.t.Helper()
	return time.UnixMicro(n.send("advance 0")[0])
}

// Advance moves the node's clock forward, and returns once all that became due is applied.
// A running job loses its lease if that ends on the way.
func (n *Node) Advance(d time.Duration) {
	n.t.Helper()
	n.send(fmt.Sprint("advance ", d.Microseconds()))
}

// Drain runs a new worker until its queues have no work left, and then stops it. Whenever their
// jobs only wait for time to pass, it advances the clock. options may be nil. A handler of many
// jobs does not wait for its MaxWait. It also returns if only jobs that wait for children are left.
//
// It fails the test if the worker fails, or at the Timeout or MaxFailures.
func (n *Node) Drain(worker *holdfast.Worker, options *DrainOptions) DrainResult {
	n.t.Helper()
	o := cmp.Or(options, &DrainOptions{})
	timeout, failuresMax := cmp.Or(o.Timeout, 30*time.Second), cmp.Or(o.MaxFailures, 1000)
	step := "step skip"
	if o.NoAdvance {
		step = "step keep"
	}
	for _, queue := range worker.Queues() {
		if violation := jobspec.CheckQueue(queue); violation != nil {
			n.t.Fatalf("the worker is invalid: %v", violation)
		}
		step += " " + queue
	}

	ctx, stop := context.WithCancel(drain.Mark(n.t.Context()))
	defer stop()
	ended := make(chan error, 1)
	go func() { ended <- worker.Run(ctx) }()
	var result DrainResult
	var why string
	for deadline := time.Now().Add(timeout); why == "" && len(ended) == 0; {
		response := n.send(step)
		result = DrainResult{Left: int(response[2]), Buried: int(response[3])}
		if response[1] == 0 {
			break
		} else if result.of(worker).Failed > failuresMax {
			why = fmt.Sprintf("more than %d attempts have failed", failuresMax)
		} else if time.Now().After(deadline) {
			why = fmt.Sprintf("they still have work after %v", timeout)
			if worker.Status().Running > 0 {
				why += ", and a handler is still running"
			}
		}
	}
	stop()
	if why != "" {
		select {
		case <-ended:
		case <-time.After(time.Second): // The handlers are cancelled when their client closes.
		}
		n.t.Fatalf("the queues did not drain: %s; %+v", why, result.of(worker))
	}
	if err := <-ended; err != nil {
		n.t.Fatalf("the worker failed: %v", err)
	}
	return result.of(worker)
}

// of adds the worker's counts.
func (r DrainResult) of(worker *holdfast.Worker) DrainResult {
	outcomes := worker.Status().Outcomes
	r.Done = int(outcomes[holdfast.Done])
	r.Failed = int(outcomes[holdfast.Failed] + outcomes[holdfast.Buried])
	return r
}

// clock is the node's standard input and output. server/daemon/test_clock_input.h has the protocol.
type clock struct {
	mutex     sync.Mutex
	commands  io.Writer
	responses *bufio.Reader
}

func attachClock(t testing.TB, server *exec.Cmd) *clock {
	t.Helper()
	server.Stdout = nil
	commands, inputErr := server.StdinPipe()
	responses, outputErr := server.StdoutPipe()
	if err := cmp.Or(inputErr, outputErr); err != nil {
		t.Fatal(err)
	}
	return &clock{commands: commands, responses: bufio.NewReader(responses)}
}

// send returns the numbers of the response. The first one is the time in microseconds.
func (n *Node) send(command string) []int64 {
	n.t.Helper()
	if n.clock == nil {
		n.t.Fatalf("the node has no test clock: start it with StartWithClock")
	}
	n.clock.mutex.Lock()
	defer n.clock.mutex.Unlock()
	// If the node has stopped, the response is empty.
	_, _ = fmt.Fprintln(n.clock.commands, command)
	line, _ := n.clock.responses.ReadString('\n')
	status, rest, _ := strings.Cut(strings.TrimSpace(line), " ")
	if status != "ok" {
		n.t.Fatalf("the test clock failed: %s", cmp.Or(rest, "the node has stopped"))
	}
	var numbers []int64
	for word := range strings.FieldsSeq(rest) {
		number, _ := strconv.ParseInt(word, 10, 64)
		numbers = append(numbers, number)
	}
	return numbers
}
