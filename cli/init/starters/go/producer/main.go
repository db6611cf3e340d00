// Adds one job.
package main

import (
	"context"
	"fmt"
	"log"

	"mail/jobs"
)

func main() {
	hf, err := jobs.Connect()
	if err != nil {
		log.Fatal(err)
	}
	defer hf.Close()

	job, err := jobs.Mails.Enqueue(context.Background(), hf, jobs.Mail{To: "anna"})
	if err != nil {
		log.Fatal(err)
	}
	fmt.Println("added job", job.ID)
}
