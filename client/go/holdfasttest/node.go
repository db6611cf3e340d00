// Package holdfasttest runs a real Holdfast node for a test.
package holdfasttest

import (
	"cmp"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"sync"
	"testing"
	"time"

	"holdfast.example/holdfast"
)

const startTimeout = time.Minute

// The guard's input ends when this process does, so a test that crashes leaves no node behind.
const guardScript = `read line; kill -9 "$1"`

const howToGetServer = "set HOLDFAST_BIN, or put holdfast on the PATH. It comes in the release's " +
	"archive and Debian package, and in holdfast-server for pip and npm. The server needs Linux: " +
	"on macOS run its container, and on Windows use WSL. See docs/install.md"

var servedAddress = regexp.MustCompile(`serves gRPC on (\S+:\d+): `)

// Node is a node on a free loopback port.
type Node struct {
	Endpoint string // HOST:PORT.
	t        testing.TB
	clock    *clock // Nil without a test clock.
}

// Start runs an empty node until the test ends, or fails the test. The program is the one that
// HOLDFAST_BIN names, or else holdfast from the PATH. The flags are passed to "holdfast serve".
func Start(t testing.TB, flags ...string) *Node {
	t.Helper()
	folder := t.TempDir()
	output, err := os.Create(filepath.Join(folder, "log"))
	if err != nil {
		t.Fatal(err)
	}
	defer output.Close()
	server := command(folder, flags)
	server.Stdout, server.Stderr = output, output
	node := &Node{t: t}
	if slices.Contains(flags, clockFlag) {
		node.clock = attachClock(t, server)
	}
	exited := run(t, server)
	for over := time.After(startTimeout); ; {
		alive := false
		select {
		case <-exited:
		case <-over:
		case <-time.After(20 * time.Millisecond):
			alive = true
		}
		printed, _ := os.ReadFile(output.Name())
		if !alive {
			t.Fatalf("the node did not start; it printed:\n%s", printed)
		}
		if match := servedAddress.FindSubmatch(printed); match != nil {
			node.Endpoint = string(match[1])
			return node
		}
	}
}

// Client returns a new client for the node. It is closed when the test ends.
func (n *Node) Client(options ...holdfast.ClientOption) *holdfast.Client {
	n.t.Helper()
	client, err := holdfast.Connect(n.Endpoint, options...)
	if err != nil {
		n.t.Fatal(err)
	}
	n.t.Cleanup(func() { client.Close() })
	return client
}

// Work runs a worker in the background until the test ends. An error of Run fails the test.
func Work(t testing.TB, worker *holdfast.Worker) {
	var running sync.WaitGroup
	running.Go(func() {
		if err := worker.Run(t.Context()); err != nil {
			t.Errorf("the worker failed: %v", err)
		}
	})
	t.Cleanup(running.Wait)
}

func command(folder string, flags []string) *exec.Cmd {
	defaults := map[string]string{
		"--listen": "127.0.0.1:0", "--listen-beanstalk": "none", "--listen-http": "none",
		"--data-dir": filepath.Join(folder, "data"),
	}
	for _, flag := range flags {
		name, _, _ := strings.Cut(flag, "=")
		delete(defaults, name)
	}
	arguments := append([]string{"serve"}, flags...)
	for name, value := range defaults {
		arguments = append(arguments, name+"="+value)
	}
	server := exec.Command(cmp.Or(os.Getenv("HOLDFAST_BIN"), "holdfast"), arguments...)
	// The developer's settings for other nodes must not reach this one.
	server.Env = slices.DeleteFunc(os.Environ(), func(variable string) bool {
		return strings.HasPrefix(variable, "HOLDFAST_")
	})
	return server
}

// run starts the server, and returns a channel that is closed when it has exited.
func run(t testing.TB, server *exec.Cmd) <-chan struct{} {
	t.Helper()
	if err := server.Start(); err != nil {
		t.Fatalf("could not start a node: %v; %s", err, howToGetServer)
	}
	guard := exec.Command("/bin/sh", "-c", guardScript, "guard", strconv.Itoa(server.Process.Pid))
	_, err := guard.StdinPipe()
	guarded := err == nil && guard.Start() == nil
	exited := make(chan struct{})
	go func() {
		defer close(exited)
		_ = server.Wait()
		if guarded {
			_ = guard.Process.Kill()
			_ = guard.Wait()
		}
	}()
	t.Cleanup(func() {
		_ = server.Process.Kill()
		<-exited
	})
	return exited
}
