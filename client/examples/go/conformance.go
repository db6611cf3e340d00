//go:build conformance

// The Go program for the conformance suite in tests/clients.
package main

import (
	"bufio"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"log"
	"os"
	"os/signal"
	"runtime"
	"strings"
	"syscall"
	"time"

	pb "example.com/mail/holdfast/v1"
)

type task struct {
	N, Ms int
	Kind  string
}

func check(err error) {
	if err != nil {
		log.Fatal(err)
	}
}

func parse(body []byte) (t task) {
	check(json.Unmarshal(body, &t))
	return t
}

func (t task) say(event string) { fmt.Printf("{\"event\": %q, \"n\": %d}\n", event, t.N) }

// misbehave has the kinds of tests/clients/endings.py.
func misbehave(ctx context.Context, kind string) error {
	switch kind {
	case "hang":
		time.Sleep(time.Hour)
	case "give_up":
		<-ctx.Done()
	case "caused":
		return fmt.Errorf("outer: %w", errors.New("inner"))
	case "garbled":
		return errors.New("garbled \xff" + strings.Repeat("x", 80<<20))
	case "exit_thread":
		runtime.Goexit()
	case "panic_nil":
		panic(nil)
	case "nil_error":
		return (*os.PathError)(nil)
	}
	return nil
}

func handle(ctx context.Context, job *pb.Job) error {
	t := parse(job.Body)
	t.say("start")
	if err := misbehave(ctx, t.Kind); err != nil {
		return err
	}
	if t.Kind == "slow" {
		t.Ms = 3000
	}
	time.Sleep(time.Duration(t.Ms) * time.Millisecond)
	if t.Kind == "poison" || (t.Kind == "fail_once" && job.Attempts == 1) {
		t.say("failed")
		panic(t.Kind)
	}
	t.say("done")
	return nil
}

func main() {
	role, endpoints, queue := os.Args[1], os.Args[2], os.Args[3]
	ctx, stop := signal.NotifyContext(context.Background(), syscall.SIGTERM)
	defer stop()
	hf, err := Connect(endpoints, "")
	check(err)
	if role == "unique" {
		result, err := hf.EnqueueWithResult(ctx, queue, &pb.JobSpec{DedupKey: "key"})
		check(err)
		fmt.Printf("{\"id\": %d, \"duplicate\": %t}\n", result.JobId, result.Deduplicated)
		return
	}
	if role == "hurry" {
		hf.JobTimeout = 2 * time.Second
	}
	if role != "enqueue" {
		check(hf.Work(ctx, queue, 8, handle))
		return
	}
	for lines := bufio.NewScanner(os.Stdin); lines.Scan(); {
		_, err := hf.Enqueue(ctx, queue, &pb.JobSpec{Body: lines.Bytes()})
		check(err)
		parse(lines.Bytes()).say("added")
	}
}
