// Worker handles jobs until SIGTERM: worker QUEUE
package main

import (
	"context"
	"fmt"
	"log"
	"os"
	"os/signal"
	"strconv"
	"strings"
	"sync"
	"syscall"
	"time"

	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/status"

	pb "example/basicv1"
	"example/nodes"
)

// Put your work here. It may block, and an error fails the job.
func handle(job *pb.Job) error {
	fmt.Println("started", job.Id)
	seconds, err := strconv.Atoi(string(job.Body))
	if err != nil {
		return err
	}
	time.Sleep(time.Duration(seconds) * time.Second)
	fmt.Println("finished", job.Id)
	return nil
}

// run handles a job and settles it.
func run(stop context.Context, cluster *nodes.Nodes, job *pb.Job) {
	failure := handle(job)
	err := cluster.Call(func(ctx context.Context, client pb.JobQueueClient) (err error) {
		last := stop.Err() != nil // A stopping worker gets no further job.
		if failure == nil {
			_, err = client.Delete(ctx, &pb.DeleteRequest{Lease: job.Lease, Last: last})
		} else {
			text := strings.ToValidUTF8(failure.Error(), "?")
			_, err = client.Fail(ctx, &pb.FailRequest{Lease: job.Lease, Error: text, Last: last})
		}
		return err
	})
	if status.Code(err) == codes.Aborted {
		log.Println("too late:", err)
	} else if err != nil {
		log.Fatal(err)
	}
}

func main() {
	cluster, err := nodes.Connect()
	if err != nil {
		log.Fatal(err)
	}
	var busy sync.Mutex
	stop, _ := signal.NotifyContext(context.Background(), syscall.SIGTERM)
	context.AfterFunc(stop, func() {
		busy.Lock() // Waits until the running job is settled.
		os.Exit(0)
	})
	log.Fatal(cluster.Repeat(func(ctx context.Context, client pb.JobQueueClient) error {
		responses, err := client.Reserve(ctx, &pb.ReserveRequest{Queues: os.Args[1:]})
		for err == nil {
			var response *pb.ReserveResponse
			response, err = responses.Recv()
			for _, job := range response.GetJobs() {
				busy.Lock()
				run(stop, cluster, job)
				busy.Unlock()
			}
		}
		return err
	}))
}
