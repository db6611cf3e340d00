// River's producer and worker.
package main

import (
	"context"
	"os"
	"time"

	"github.com/jackc/pgx/v5/pgxpool"
	"github.com/riverqueue/river"
	"github.com/riverqueue/river/riverdriver/riverpgxv5"
	"github.com/riverqueue/river/rivermigrate"
	"libraries_load/load"
)

// The default of 100 ms would allow each slot only ten jobs a second.
const cooldown = time.Millisecond

const countLeft = `SELECT count(*) FROM river_job
	WHERE queue = $1 AND state IN ('available', 'running', 'retryable', 'discarded')`

type args struct{ load.Data }

func (args) Kind() string { return "job" }

func handle(_ context.Context, job *river.Job[args]) error { return load.Ran(job.Args.Data) }

func main() {
	ctx := context.Background()
	pool := load.Must(pgxpool.New(ctx,
		"postgres://postgres@"+os.Getenv("ADDRESS")+"/postgres?sslmode=disable&pool_max_conns=32"))
	driver := riverpgxv5.New(pool)
	client := load.Must(river.NewClient(driver, &river.Config{FetchCooldown: cooldown}))
	load.Library{
		Prepare: func() {
			migrator := load.Must(rivermigrate.New(driver, nil))
			load.Must(migrator.Migrate(ctx, rivermigrate.DirectionUp, nil))
		},
		Add: func(queue string, job load.Data) {
			load.Must(client.Insert(ctx, args{job}, &river.InsertOpts{Queue: queue}))
		},
		AddMany: func(queue string, jobs []load.Data) {
			rows := make([]river.InsertManyParams, len(jobs))
			for i, job := range jobs {
				rows[i].Args, rows[i].InsertOpts = args{job}, &river.InsertOpts{Queue: queue}
			}
			load.Must(client.InsertManyFast(ctx, rows))
		},
		Left: func(queue string) (left int) {
			load.Check(pool.QueryRow(ctx, countLeft, queue).Scan(&left))
			return left
		},
		Work: func(queue string, concurrency, _ int) {
			workers := river.NewWorkers()
			river.AddWorker(workers, river.WorkFunc(handle))
			load.Check(load.Must(river.NewClient(driver, &river.Config{
				FetchCooldown: cooldown,
				Workers:       workers,
				Queues:        map[string]river.QueueConfig{queue: {MaxWorkers: concurrency}},
			})).Start(ctx))
		},
	}.Run()
}
