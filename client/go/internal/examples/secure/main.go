// Adds a job and runs it, with TLS, a token and tracing.
package main

import (
	"context"
	"fmt"
	"log"

	"holdfast.example/holdfast"
	"holdfast.example/holdfast/holdfastotel"
)

func main() {
	hf, err := holdfast.FromEnvironment(holdfastotel.Tracing())
	if err != nil {
		log.Fatal(err)
	}
	defer hf.Close()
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
