// Producer adds a job for each body: producer QUEUE BODY...
package main

import (
	"context"
	"crypto/rand"
	"fmt"
	"log"
	"os"

	pb "example/basicv1"
	"example/nodes"
)

func main() {
	cluster, err := nodes.Connect()
	if err != nil {
		log.Fatal(err)
	}
	for _, body := range os.Args[2:] {
		// With this key, a repeat adds no second job.
		request := &pb.EnqueueRequest{Queue: os.Args[1], Body: []byte(body), DedupKey: rand.Text()}
		var response *pb.EnqueueResponse
		err := cluster.Call(func(ctx context.Context, client pb.JobQueueClient) (err error) {
			response, err = client.Enqueue(ctx, request)
			return err
		})
		if err != nil {
			log.Fatal(err)
		}
		fmt.Println("added", response.Id)
	}
}
