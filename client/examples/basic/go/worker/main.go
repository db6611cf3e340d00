// Worker handles jobs until SIGTERM: worker QUEUE...
package main

import (
	"cmp"
	"context"
	"fmt"
	"io"
	"log"
	"os"
	"os/signal"
	"strings"
	"sync"
	"syscall"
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
var stop, _ = signal.NotifyContext(context.Background(), syscall.SIGTERM)
var reserve, held = &pb.ReserveRequest{Queues: os.Args[1:]}, new(sync.Map) // Its keys are leases.

func handle(job *pb.Job) error { // Put your work here. It may block, and an error fails the job.
	fmt.Println("started", job.Id)
	duration, err := time.ParseDuration(strings.TrimSpace(string(job.Body)) + "s")
	if err == nil {
		time.Sleep(duration)
		fmt.Println("finished", job.Id)
	}
	return err
}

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

func repeat(call func() error) error { // A proxy can send the final codes too, but without details.
	for err := call(); err != nil; err = call() {
		if s := status.Convert(err); strings.Contains(final, s.Code().String()) && len(s.Details()) > 0 {
			log.Println("rejected:", err)
			return err
		}
		log.Println("trying again after", err)
		time.Sleep(time.Second)
	}
	return nil
}

func run(job *pb.Job) {
	defer held.Delete(job.Lease)
	failure := handle(job)
	repeat(func() (err error) {
		ctx, cancel := context.WithTimeout(withToken, 15*time.Second)
		defer cancel()
		if last := stop.Err() != nil; failure == nil {
			_, err = queue.Delete(ctx, &pb.DeleteRequest{Lease: job.Lease, Last: last})
		} else {
			_, err = queue.Fail(ctx, &pb.FailRequest{Lease: job.Lease, Error: fmt.Sprintf("%q", failure), Last: last})
		}
		return err
	})
}

func leases() (all []string) {
	for lease := range held.Range {
		all = append(all, lease.(string))
	}
	return all
}

func awaitJobs(call string) { // No call can take jobs over from one without a name, as before level 10.
	for call == "" && leases() != nil {
		time.Sleep(10 * time.Millisecond)
	}
}

func work() error {
	awaitJobs(reserve.PreviousCall)
	reserve.Leases, reserve.Stopping = leases(), stop.Err() != nil
	if reserve.Stopping && reserve.PreviousCall == "" {
		return nil
	}
	ctx, cancel := context.WithCancel(withToken)
	defer cancel()
	call, err := queue.Reserve(ctx, reserve, grpc.MaxCallRecvMsgSize(1<<31-1))
	for first := true; err == nil; first = false {
		var response *pb.ReserveResponse
		response, err = call.Recv()
		reserve.PreviousCall = cmp.Or(response.GetCall(), reserve.PreviousCall)
		for _, job := range response.GetJobs() {
			held.Store(job.Lease, true)
			go run(job)
		}
		if first && err == nil && !reserve.Stopping { // An earlier cancel would lose the call's name.
			defer context.AfterFunc(stop, func() { awaitJobs(response.Call); cancel() })()
		}
	}
	if ctx.Err() != nil {
		return work() // With Stopping.
	} else if err == io.EOF || reserve.Stopping && leases() == nil {
		return nil
	}
	return err
}

func main() {
	fmt.Sscan(os.Getenv("QUEUE_SLOTS"), &reserve.Slots)
	err := repeat(work)
	awaitJobs("")
	os.Exit(int(status.Code(err)))
}
