// The program for the release's Go library. ../old_clients.py describes its commands.
package main

import (
	"context"
	"errors"
	"fmt"
	"log"
	"os"
	"time"

	"holdfast.example/holdfast"
)

func handle(ctx context.Context, job *holdfast.Job[string]) error {
	fmt.Println("started")
	if job.Data == "fail" {
		return errors.New("failed on purpose")
	}
	for ; ctx.Err() == nil; time.Sleep(10 * time.Millisecond) {
		if _, err := os.Stat(job.Data); err == nil {
			fmt.Println("finished")
			return nil
		}
	}
	fmt.Println("gave up")
	return nil
}

func reasonOr(success any, err error) any {
	if err == nil {
		return success
	}
	if failure, ok := errors.AsType[*holdfast.Error](err); ok {
		return failure.Reason
	}
	return err
}

func main() {
	ctx, command, queue, words := context.Background(), os.Args[1], os.Args[2], os.Args[3:]
	hf, err := holdfast.FromEnvironment()
	if err != nil {
		log.Fatal(err)
	}
	defer hf.Close()
	switch command {
	case "share":
		for _, word := range words {
			var options []holdfast.JobOption
			if word[0] != '_' {
				options = append(options, holdfast.Group(word[:1]))
			}
			hf.EnqueueAsync(ctx, queue, word, func(result holdfast.Enqueued) {
				fmt.Println(word, reasonOr("added", result.Err))
			}, options...)
		}
	case "bulk":
		results, _ := hf.EnqueueMany(ctx, queue, holdfast.Items(words...))
		for i, result := range results {
			fmt.Println(words[i], reasonOr("added", result.Err))
		}
	case "kick":
		fmt.Println(reasonOr(hf.Kick(ctx, queue, 100)))
	default:
		worker := holdfast.NewWorker(hf, &holdfast.WorkerOptions{
			MaxAttempts: 2,
			Backoff:     func(int) time.Duration { return 10 * time.Millisecond },
			StopTimeout: 100 * time.Millisecond,
		})
		holdfast.Handle(worker, queue, handle)
		worker.Main()
	}
}
