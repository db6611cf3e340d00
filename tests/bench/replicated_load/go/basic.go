package main

import (
	"context"
	"sync"

	"google.golang.org/grpc"
	"google.golang.org/grpc/credentials"
	"google.golang.org/grpc/credentials/insecure"

	"replicated_load/basicv1"
)

const (
	basicService  = "/holdfast.basic.v1.JobQueue/"
	basicBatchMax = 250 // Several batches fit into the window.
	basicSenders  = 4
	basicSlotsMax = 1000
)

// basicQueue sends and handles jobs through Holdfast's basic API, with gRPC alone. The library only
// creates and inspects the queue. It serves one queue, and does not survive a change of leader.
type basicQueue struct {
	holdfastQueue
	leader string
	outbox chan []byte
	start  sync.Once
}

func newBasic() System {
	return &basicQueue{
		holdfastQueue: newHoldfast().(holdfastQueue), outbox: make(chan []byte, *window),
	}
}

func (b *basicQueue) Attach(queue string) (int, error) {
	leader, err := b.holdfastQueue.Attach(queue)
	b.leader = nodes[leader]
	return leader, err
}

func (b *basicQueue) dial() *grpc.ClientConn {
	security := insecure.NewCredentials()
	if config := tlsConfig(); config != nil {
		security = credentials.NewTLS(config)
	}
	return must(grpc.NewClient(b.leader, grpc.WithTransportCredentials(security)))
}

func (b *basicQueue) Send(queue string, body []byte) {
	b.start.Do(func() { go b.enqueue(queue) })
	b.outbox <- body
}

// enqueue sends the jobs that are waiting in one call.
func (b *basicQueue) enqueue(queue string) {
	connection, turns := b.dial(), make(chan struct{}, basicSenders)
	for first := range b.outbox {
		turns <- struct{}{}
		jobs := []*basicv1.EnqueueRequest{{Body: first}}
		for len(jobs) < basicBatchMax && len(b.outbox) > 0 {
			jobs = append(jobs, &basicv1.EnqueueRequest{Body: <-b.outbox})
		}
		go func() {
			err := connection.Invoke(background, basicService+"EnqueueMany",
				&basicv1.EnqueueManyRequest{Queue: queue, Jobs: jobs}, &basicv1.EnqueueManyResponse{})
			<-turns
			for _, job := range jobs {
				answered(job.Body, err)
			}
		}()
	}
}

// The basic API has no prefetch, so the worker has a slot for each job of the window.
func (b *basicQueue) Consume(ctx context.Context, queues []string) {
	connection, slots := b.dial(), min(*window, basicSlotsMax)
	defer connection.Close()
	call := must(connection.NewStream(ctx, &grpc.StreamDesc{ServerStreams: true},
		basicService+"Reserve"))
	check(call.SendMsg(&basicv1.ReserveRequest{Queues: queues, Slots: uint32(slots)}))
	var handlers sync.WaitGroup
	defer handlers.Wait()
	for {
		var response basicv1.ReserveResponse
		err := call.RecvMsg(&response)
		if ctx.Err() != nil {
			return
		}
		check(err)
		for _, job := range response.Jobs {
			handlers.Go(func() {
				handle(job.Body)
				check(connection.Invoke(background, basicService+"Delete",
					&basicv1.DeleteRequest{Lease: job.Lease}, &basicv1.DeleteResponse{}))
			})
		}
	}
}
