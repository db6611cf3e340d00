// The Go program for the conformance suite. tests/clients/CONTRACT.md describes its roles.
package main

import (
	"context"
	"encoding/json"
	"fmt"
	"log"
	"os"
	"time"

	"holdfast.example/holdfast"
)

type task struct {
	N    int    `json:"n"`
	Kind string `json:"kind"`
	Gate string `json:"gate"`
	Text string `json:"text"`
	Ms   int    `json:"ms,omitempty"`
}

type fields = map[string]any

func must[T any](value T, err error) T {
	if err != nil {
		log.Fatal(err)
	}
	return value
}

func say(event string, line fields) {
	line["event"] = event
	fmt.Printf("%s\n", must(json.Marshal(line)))
}

func eachInput[T any](use func(T)) {
	for decoder := json.NewDecoder(os.Stdin); decoder.More(); {
		var value T
		err := decoder.Decode(&value)
		use(must(value, err))
	}
}

func connect(endpoints string, options ...holdfast.ClientOption) (*holdfast.Client, error) {
	if endpoints == "environment" {
		return holdfast.FromEnvironment(options...)
	}
	return holdfast.Connect(endpoints, options...)
}

func main() {
	role, endpoints, queue := os.Args[1], os.Args[2], holdfast.Queue[task](os.Args[3])
	ctx := context.Background()
	hf := must(connect(endpoints, holdfast.WithTimeout(time.Minute)))
	defer hf.Close()
	run := func(handler func(context.Context, *holdfast.Job[task]) error, o holdfast.WorkerOptions) {
		worker := holdfast.NewWorker(hf, &o)
		queue.Handle(worker, handler)
		worker.Main()
	}
	switch role {
	case "enqueue":
		eachInput(func(t task) {
			say("added", fields{"n": t.N, "id": must(queue.Enqueue(ctx, hf, t)).ID})
		})
	case "unique":
		job := must(queue.Enqueue(ctx, hf, task{}, holdfast.DedupKey("key")))
		fmt.Printf("{\"id\": %d, \"duplicate\": %t}\n", job.ID, job.Duplicate)
	case "drive":
		eachInput(func(c command) {
			answer, err := c.execute(ctx, hf, string(queue))
			if err != nil {
				answer = fields{"error": err.Error()}
			}
			say("answer", answer)
		})
	case "work":
		run(work, holdfast.WorkerOptions{Concurrency: 8})
	case "hurry":
		run(work, holdfast.WorkerOptions{
			Concurrency: 8, Timeout: 2 * time.Second, Grace: time.Second / 2,
		})
	case "serve":
		run(serve, holdfast.WorkerOptions{
			Concurrency: 32, StopTimeout: 2 * time.Minute, Middleware: []holdfast.Middleware{surround},
		})
	case "plain":
		worker := holdfast.NewWorker(hf, nil)
		queue.Handle(worker, serve)
		say("defaults", fields{"timeout_s": worker.Options().Timeout.Seconds()})
		worker.Main()
	case "hoard":
		run(hoard, holdfast.WorkerOptions{Concurrency: 1})
	case "pair":
		one, three := queue+".one", queue+".three"
		worker := holdfast.NewWorker(hf, &holdfast.WorkerOptions{
			Concurrency: 2, QueueConcurrency: map[string]int{string(one): 1, string(three): 3},
		})
		for _, each := range []holdfast.Queue[task]{queue, one, three} {
			each.Handle(worker, serve)
		}
		worker.Main()
	case "warn":
		eachInput(func(t trial) { t.execute(ctx, hf) })
	case "endings":
		workOnEndings(hf, string(queue))
	default:
		log.Fatalf("there is no role %q", role)
	}
}
