// Adds a job, then works until SIGTERM or Ctrl-C: mail ENDPOINTS
package main

import (
	"context"
	"fmt"
	"log"
	"os"

	"holdfast.example/holdfast"
)

func main() {
	if len(os.Args) != 2 {
		log.Fatal("usage: mail ENDPOINTS")
	}
	hf := holdfast.MustConnect(os.Args[1])
	if _, err := hf.Enqueue(context.Background(), "mail", "anna"); err != nil {
		log.Fatal(err)
	}
	worker := holdfast.NewWorker(hf, nil)
	holdfast.Handle(worker, "mail", func(_ context.Context, job *holdfast.Job[string]) error {
		fmt.Println("to", job.Data)
		return nil
	})
	worker.Main()
}
