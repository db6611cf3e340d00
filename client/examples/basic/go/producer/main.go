// Producer adds a job for each body: producer QUEUE BODY...
package main

import (
	"cmp"
	"context"
	"crypto/rand"
	"fmt"
	"log"
	"os"
	"strings"
	"time"

	"google.golang.org/grpc"
	"google.golang.org/grpc/credentials"
	"google.golang.org/grpc/credentials/insecure"
	_ "google.golang.org/grpc/health" // Turns healthCheckConfig on.
	"google.golang.org/grpc/keepalive"
	"google.golang.org/grpc/metadata"
	"google.golang.org/grpc/resolver"
	"google.golang.org/grpc/resolver/manual"
	"google.golang.org/grpc/status"

	pb "example/basicv1"
)

const final = "Aborted InvalidArgument NotFound PermissionDenied Unauthenticated"
const config = `{"loadBalancingConfig": [{"round_robin": {}}], "healthCheckConfig": {"serviceName": ""},
  "methodConfig": [{"name": [{}], "retryPolicy": {"maxAttempts": 5, "initialBackoff": "0.2s",
    "maxBackoff": "1s", "backoffMultiplier": 2, "retryableStatusCodes": ["UNAVAILABLE"]}}]}`

var queue, withToken = connect()

func connect() (pb.JobQueueClient, context.Context) {
	security, caErr := insecure.NewCredentials(), error(nil)
	if ca := os.Getenv("QUEUE_CA"); ca != "" {
		security, caErr = credentials.NewClientTLSFromFile(ca, "")
	}
	list, nodes := manual.NewBuilderWithScheme("list"), []resolver.Address{}
	for node := range strings.SplitSeq(cmp.Or(os.Getenv("QUEUE_NODES"), "127.0.0.1:7400"), ",") {
		nodes = append(nodes, resolver.Address{Addr: node, ServerName: node})
	}
	list.InitialState(resolver.State{Addresses: nodes})
	channel, err := grpc.NewClient("list:///", grpc.WithResolvers(list),
		grpc.WithTransportCredentials(security), grpc.WithDefaultServiceConfig(config),
		grpc.WithKeepaliveParams(keepalive.ClientParameters{Time: 10 * time.Second}))
	if err := cmp.Or(caErr, err); err != nil {
		log.Fatal(err)
	}
	token := metadata.Pairs("authorization", strings.TrimSpace("Bearer "+os.Getenv("QUEUE_TOKEN")))
	return pb.NewJobQueueClient(channel), metadata.NewOutgoingContext(context.Background(), token)
}

// enqueue goes on after gRPC's five attempts, until Holdfast responds.
func enqueue(request *pb.EnqueueRequest) (*pb.EnqueueResponse, error) {
	for {
		ctx, cancel := context.WithTimeout(withToken, 15*time.Second)
		response, err := queue.Enqueue(ctx, request)
		cancel()
		// A proxy can send the final codes too, but without details.
		s := status.Convert(err)
		if err == nil || strings.Contains(final, s.Code().String()) && len(s.Details()) > 0 {
			return response, err
		}
		log.Println("trying again after", err)
		time.Sleep(time.Second)
	}
}

func main() {
	for _, body := range os.Args[2:] {
		// With this key, a repeat adds no second job.
		request := &pb.EnqueueRequest{Queue: os.Args[1], Body: []byte(body), DedupKey: rand.Text()}
		response, err := enqueue(request)
		if err != nil {
			log.Fatal(err)
		}
		fmt.Println("added", response.Id)
	}
}
