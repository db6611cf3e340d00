// Package nodes connects to Holdfast's nodes, and moves to the next one after an error.
package nodes

import (
	"cmp"
	"context"
	"log"
	"os"
	"strings"
	"time"

	"google.golang.org/grpc"
	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/credentials"
	"google.golang.org/grpc/credentials/insecure"
	"google.golang.org/grpc/keepalive"
	"google.golang.org/grpc/metadata"
	"google.golang.org/grpc/status"

	pb "example/basicv1"
)

// Nodes has a client for each node. Only one goroutine may use it at a time.
type Nodes struct{ clients []pb.JobQueueClient }

// Connect reads the nodes' addresses from the environment.
func Connect() (nodes *Nodes, err error) {
	security := insecure.NewCredentials()
	if ca := os.Getenv("QUEUE_CA"); ca != "" {
		if security, err = credentials.NewClientTLSFromFile(ca, ""); err != nil {
			return nil, err
		}
	}
	// Without pings, a worker would wait at a frozen node forever.
	pings := grpc.WithKeepaliveParams(keepalive.ClientParameters{Time: 10 * time.Second})
	nodes = &Nodes{}
	for address := range strings.SplitSeq(cmp.Or(os.Getenv("QUEUE_NODES"), "127.0.0.1:7400"), ",") {
		connection, err := grpc.NewClient(address, grpc.WithTransportCredentials(security), pings)
		if err != nil {
			return nil, err
		}
		nodes.clients = append(nodes.clients, pb.NewJobQueueClient(connection))
	}
	return nodes, nil
}

// Repeat runs call at one node after another, until it succeeds or Holdfast rejects it.
func (n *Nodes) Repeat(call func(context.Context, pb.JobQueueClient) error) error {
	ctx := context.Background()
	if token := os.Getenv("QUEUE_TOKEN"); token != "" {
		ctx = metadata.AppendToOutgoingContext(ctx, "authorization", "Bearer "+token)
	}
	for {
		err := call(ctx, n.clients[0])
		switch result := status.Convert(err); result.Code() {
		case codes.OK:
			return nil
		case codes.Aborted, codes.InvalidArgument, codes.NotFound, codes.PermissionDenied,
			codes.Unauthenticated:
			// A proxy can send these codes too, but only Holdfast adds details.
			if len(result.Details()) > 0 {
				return err
			}
		}
		log.Println("trying the next node after", err)
		n.clients = append(n.clients[1:], n.clients[0])
		time.Sleep(time.Second)
	}
}

// Call is Repeat with a deadline for each try. Use it for Enqueue, Delete and Fail.
func (n *Nodes) Call(call func(context.Context, pb.JobQueueClient) error) error {
	return n.Repeat(func(ctx context.Context, client pb.JobQueueClient) error {
		ctx, cancel := context.WithTimeout(ctx, 15*time.Second)
		defer cancel()
		return call(ctx, client)
	})
}
