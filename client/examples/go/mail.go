//go:build !conformance

// Adds a job, then works until SIGTERM or Ctrl-C: mail ENDPOINTS
package main

import (
	"context"
	"fmt"
	"log"
	"os"
	"os/signal"
	"syscall"

	pb "example.com/mail/holdfast/v1"
)

func mail(ctx context.Context, endpoints string) error {
	hf, err := Connect(endpoints, os.Getenv("HOLDFAST_TOKEN"))
	if err != nil {
		return err
	}
	if _, err := hf.Enqueue(ctx, "mail", &pb.JobSpec{Body: []byte("anna")}); err != nil {
		return err
	}
	return hf.Work(ctx, "mail", 8, func(_ context.Context, job *pb.Job) error {
		fmt.Printf("to %s\n", job.Body)
		return nil
	})
}

func main() {
	if len(os.Args) != 2 {
		log.Fatal("usage: mail ENDPOINTS")
	}
	ctx, stop := signal.NotifyContext(context.Background(), syscall.SIGTERM, os.Interrupt)
	defer stop()
	if err := mail(ctx, os.Args[1]); err != nil {
		log.Fatal(err)
	}
}
