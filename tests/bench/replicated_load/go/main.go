// Runs one scenario against one cluster, and prints each event as a line of JSON.
package main

import (
	"context"
	"crypto/tls"
	"crypto/x509"
	"encoding/json"
	"flag"
	"log"
	"os"
	"strings"
	"sync"
	"time"
)

// System is a queue, seen through its usual client.
type System interface {
	// Create makes queues with three replicas.
	Create(queues ...string)
	// Attach points both clients at the queue's leader, and returns its index in nodes.
	Attach(queue string) (int, error)
	// Send does not wait for the response. It leads to one call of answered.
	Send(queue string, body []byte)
	// Consume calls handle for each job and acknowledges it, until ctx ends.
	Consume(ctx context.Context, queues []string)
	// Left is the number of jobs that the servers still hold.
	Left(queue string) (int, error)
}

// failureCounter is a System that counts a queue's expired leases and failed attempts.
type failureCounter interface {
	Failures(queue string) (figures, error)
}

type figures map[string]float64

var (
	systemName = flag.String("system", "", "holdfast, basic, nats, nats-batched, rabbitmq or kafka")
	scenario   = flag.String("scenario", "", "what to measure")
	queueName  = flag.String("queue", "", "a name that the cluster does not have yet")
	nodeList   = flag.String("nodes", "", "HOST:PORT,...")
	caFile     = flag.String("ca", "", "turns TLS on, and trusts this authority")
	scale      = flag.Float64("scale", 1, "multiplies durations, jobs and queues")
	stretch    = flag.Int("stretch", 1, "multiplies the time limits for filling and creating")
	warmUp     = flag.Duration("warm-up", 3*time.Second, "load that is not measured")
	window     = flag.Int("window", 1000, "unacknowledged jobs, and the consumer's prefetch")

	background = context.Background()
	nodes      []string
	system     System
	wary       bool // A fault will come, so the peers' clients get short timeouts.
)

func main() {
	flag.Parse()
	nodes, wary = strings.Split(*nodeList, ","), *scenario == "kill" || *scenario == "freeze"
	system = map[string]func() System{
		"holdfast": newHoldfast, "basic": newBasic, "nats": newNATS, "nats-batched": newNATSBatches,
		"rabbitmq": newRabbitMQ, "kafka": newKafka,
	}[*systemName]()
	map[string]func(queue string){
		"paced":     paced,
		"sustained": func(queue string) { sustained(queue, scaled(30)) },
		"endurance": func(queue string) { sustained(queue, scaled(600)) },
		"backlog":   func(queue string) { backlog(queue, 1) },
		"deep":      func(queue string) { backlog(queue, 10) },
		"kill":      failover,
		"freeze":    failover,
		"queues":    manyQueues,
	}[*scenario](*queueName)
}

// tlsConfig returns nil without TLS.
func tlsConfig() *tls.Config {
	if *caFile == "" {
		return nil
	}
	authorities := x509.NewCertPool()
	authorities.AppendCertsFromPEM(must(os.ReadFile(*caFile)))
	return &tls.Config{RootCAs: authorities}
}

// tell waits until the caller has read the event, and has done its part.
func tell(event string, value any) {
	check(json.NewEncoder(os.Stdout).Encode(map[string]any{event: value}))
	must(os.Stdin.Read(make([]byte, 1)))
}

// measure lets the caller read the servers' meters before and after a step.
func measure(name string, step func() figures) {
	tell("begin", name)
	tell("end", step())
}

// insist repeats a call that may fail while a cluster is young or busy.
func insist(call func() error) {
	var err error
	succeeds := func() bool { err = call(); return err == nil }
	if !within(time.Minute, 200*time.Millisecond, succeeds) {
		log.Fatal(err)
	}
}

// insistOnEach has 32 calls in flight.
func insistOnEach(queues []string, call func(queue string) error) {
	var calls sync.WaitGroup
	turns := make(chan struct{}, 32)
	for _, queue := range queues {
		turns <- struct{}{}
		calls.Go(func() { insist(func() error { return call(queue) }); <-turns })
	}
	calls.Wait()
}

func within(limit, pause time.Duration, done func() bool) bool {
	for end := now() + limit; !done(); time.Sleep(pause) {
		if now() > end {
			return false
		}
	}
	return true
}

func check(err error) {
	if err != nil {
		log.Panic(err)
	}
}

func must[T any](value T, err error) T {
	check(err)
	return value
}
