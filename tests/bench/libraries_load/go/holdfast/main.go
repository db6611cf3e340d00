// Holdfast's producer and worker.
package main

import (
	"context"

	"holdfast.example/holdfast"
	"libraries_load/load"
)

func handle(_ context.Context, job *holdfast.Job[load.Data]) error { return load.Ran(job.Data) }

func main() {
	ctx, hf := context.Background(), load.Must(holdfast.FromEnvironment())
	load.Library{
		Add: func(queue string, job load.Data) { load.Must(hf.Enqueue(ctx, queue, job)) },
		AddMany: func(queue string, jobs []load.Data) {
			load.Must(hf.EnqueueMany(ctx, queue, holdfast.Items(jobs...)))
		},
		Left: func(queue string) int {
			q := load.Must(hf.GetQueue(ctx, queue))
			return q.Ready + q.Delayed + q.Reserved + q.Buried
		},
		Work: func(queue string, concurrency, prefetch int) {
			options := holdfast.WorkerOptions{Concurrency: concurrency, Prefetch: prefetch}
			worker := holdfast.NewWorker(hf, &options)
			holdfast.Handle(worker, queue, handle)
			load.Check(worker.Run(ctx))
		},
	}.Run()
}
