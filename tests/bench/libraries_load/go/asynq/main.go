// asynq's producer and worker.
package main

import (
	"context"
	"encoding/json"
	"os"
	"time"

	"github.com/hibiken/asynq"
	"libraries_load/load"
)

func handle(_ context.Context, task *asynq.Task) error {
	var job load.Data
	load.Check(json.Unmarshal(task.Payload(), &job))
	return load.Ran(job)
}

func main() {
	redis := asynq.RedisClientOpt{Addr: os.Getenv("ADDRESS"), PoolSize: 70}
	client, inspector := asynq.NewClient(redis), asynq.NewInspector(redis)
	add := func(queue string, job load.Data) {
		task := asynq.NewTask("job", load.Must(json.Marshal(job)))
		load.Must(client.Enqueue(task, asynq.Queue(queue)))
	}
	load.Library{
		Add: add,
		// asynq has no call for several jobs.
		AddMany: func(queue string, jobs []load.Data) {
			load.Parallel(64, len(jobs), func(i int) { add(queue, jobs[i]) })
		},
		Left: func(queue string) int { return load.Must(inspector.GetQueueInfo(queue)).Size },
		Work: func(queue string, concurrency, _ int) {
			load.Check(asynq.NewServer(redis, asynq.Config{
				Concurrency:       concurrency,
				Queues:            map[string]int{queue: 1},
				TaskCheckInterval: 100 * time.Millisecond,
			}).Start(asynq.HandlerFunc(handle)))
		},
	}.Run()
}
