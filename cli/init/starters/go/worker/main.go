// Runs jobs until SIGTERM or Ctrl-C.
package main

import (
	"context"
	"fmt"
	"log"

	"@GO_MODULE@"

	"mail/jobs"
)

// send handles one job. If it returns an error, the job is retried later.
func send(ctx context.Context, job *holdfast.Job[jobs.Mail]) error {
	fmt.Println("to", job.Data.To)
	return nil
}

func main() {
	hf, err := jobs.Connect()
	if err != nil {
		log.Fatal(err)
	}
	defer hf.Close()

	worker := holdfast.NewWorker(hf, &holdfast.WorkerOptions{Concurrency: 8})
	jobs.Mails.Handle(worker, send)
	worker.Main()
}
