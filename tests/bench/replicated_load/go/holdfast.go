package main

import (
	"context"
	"errors"
	"slices"
	"sync"

	"holdfast.example/holdfast"
	pb "holdfast.example/holdfast/api/holdfastv1"
)

type holdfastQueue struct{ producer, consumer *holdfast.Client }

func newHoldfast() System {
	connect := func() *holdfast.Client {
		return holdfast.MustConnect(*nodeList, holdfast.WithTLS(tlsConfig()))
	}
	return holdfastQueue{connect(), connect()}
}

func (h holdfastQueue) Create(queues ...string) { insistOnEach(queues, h.create) }

func (h holdfastQueue) create(queue string) error {
	request := &pb.UpdateQueueRequest{Queue: &pb.Queue{Name: queue}}
	_, err := h.producer.API().UpdateQueue(background, request)
	return err
}

// The library finds the leader by itself.
func (h holdfastQueue) Attach(queue string) (int, error) {
	q, err := h.producer.API().GetQueue(background, &pb.GetQueueRequest{Name: queue})
	view, viewErr := pb.NewClusterClient(h.producer).GetCluster(background, &pb.GetClusterRequest{})
	if err := errors.Join(err, viewErr); err != nil {
		return 0, err
	}
	if leader := view.Leaders[q.GetShard()]; leader != 0 {
		return int(leader) - 1, nil
	}
	return 0, errors.New("the queue has no leader")
}

// The library combines the jobs that are waiting into one call.
func (h holdfastQueue) Send(queue string, body []byte) {
	h.producer.EnqueueAsync(background, queue, body, func(job holdfast.Enqueued) {
		answered(body, job.Err)
	})
}

func (h holdfastQueue) Consume(ctx context.Context, queues []string) {
	handler := func(_ context.Context, job *holdfast.Job[[]byte]) error {
		handle(job.Data)
		return nil
	}
	var workers sync.WaitGroup
	for some := range slices.Chunk(queues, 1000) { // The most that one worker may have.
		options := holdfast.WorkerOptions{Concurrency: 64, Prefetch: *window - 64}
		worker := holdfast.NewWorker(h.consumer, &options)
		for _, queue := range some {
			holdfast.Handle(worker, queue, handler)
		}
		workers.Go(func() { check(worker.Run(ctx)) })
	}
	workers.Wait()
}

func (h holdfastQueue) Failures(queue string) (figures, error) {
	q, err := h.producer.API().GetQueue(background, &pb.GetQueueRequest{Name: queue})
	return figures{
		"timeouts": float64(q.GetCounts().GetTotalTimeouts()),
		"failures": float64(q.GetCounts().GetTotalFailed()),
	}, err
}

func (h holdfastQueue) Left(queue string) (int, error) {
	q, err := h.producer.GetQueue(background, queue)
	if err != nil {
		return 0, err
	}
	return q.Ready + q.Delayed + q.Reserved + q.Buried, nil
}
