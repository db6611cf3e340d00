// The load of tests/bench/asynq. Its arguments are LIBRARY ADDRESS JOBS. For each load, it prints
// the name, the jobs per second and its own CPU time per job in microseconds. With a further
// argument START, it runs only the load of tests/bench/libraries_paced.py.
package main

import (
	"bytes"
	"context"
	"fmt"
	"log"
	"os"
	"slices"
	"strconv"
	"sync"
	"syscall"
	"time"

	"github.com/hibiken/asynq"

	"holdfast.example/holdfast"
	pb "holdfast.example/holdfast/api/holdfastv1"
)

var body = bytes.Repeat([]byte("x"), 100)

type library struct {
	enqueue func(queue string)
	work    func(queue string, concurrency int, handled func()) (stop func())
	left    func(queue string) int
}

func check(err error) {
	if err != nil {
		log.Fatal(err)
	}
}

func must[T any](value T, err error) T {
	check(err)
	return value
}

func openHoldfast(address string) library {
	ctx, hf := context.Background(), holdfast.MustConnect(address)
	return library{
		enqueue: func(queue string) { must(hf.Enqueue(ctx, queue, body)) },
		work: func(queue string, concurrency int, handled func()) func() {
			worker := holdfast.NewWorker(hf, &holdfast.WorkerOptions{Concurrency: concurrency})
			holdfast.Handle(worker, queue, func(context.Context, *holdfast.Job[[]byte]) error {
				handled()
				return nil
			})
			ctx, stop := context.WithCancel(ctx)
			go func() { check(worker.Run(ctx)) }()
			return stop
		},
		left: func(queue string) int {
			counts := must(hf.API().GetQueue(ctx, &pb.GetQueueRequest{Name: queue})).Counts
			return int(counts.TotalEnqueued - counts.TotalDeleted)
		},
	}
}

func openAsynq(address string) library {
	// With the default pool, most of 100 goroutines would wait for a connection.
	redis := asynq.RedisClientOpt{Addr: address, PoolSize: 110}
	client, inspector := asynq.NewClient(redis), asynq.NewInspector(redis)
	return library{
		enqueue: func(queue string) {
			must(client.Enqueue(asynq.NewTask("job", body), asynq.Queue(queue)))
		},
		work: func(queue string, concurrency int, handled func()) func() {
			server := asynq.NewServer(redis, asynq.Config{
				Concurrency: concurrency, Queues: map[string]int{queue: 1}, LogLevel: asynq.WarnLevel,
			})
			check(server.Start(asynq.HandlerFunc(func(context.Context, *asynq.Task) error {
				handled()
				return nil
			})))
			return server.Shutdown
		},
		left: func(queue string) int { return must(inspector.GetQueueInfo(queue)).Size },
	}
}

func cpuTime() time.Duration {
	var usage syscall.Rusage
	check(syscall.Getrusage(syscall.RUSAGE_SELF, &usage))
	return time.Duration(usage.Utime.Nano() + usage.Stime.Nano())
}

func measure(name string, jobs int) (end func()) {
	begin, cpu := time.Now(), cpuTime()
	return func() {
		rate := float64(jobs) / time.Since(begin).Seconds()
		fmt.Printf("[%q, %f, %f]\n", name, rate, (cpuTime()-cpu).Seconds()*1e6/float64(jobs))
	}
}

func (l library) fill(queue string, jobs, goroutines int) {
	var producers sync.WaitGroup
	for range goroutines {
		producers.Go(func() {
			for range jobs / goroutines {
				l.enqueue(queue)
			}
		})
	}
	producers.Wait()
}

func (l library) addPaced(jobs int, start time.Time) {
	l.fill("paced", 100, 1)
	// If the warm-up has taken too long, it keeps its part of a later second.
	left := time.Until(start)
	time.Sleep(max(left, (left%time.Second+time.Second)%time.Second))
	begin, cpu, latencies := time.Now(), cpuTime(), make([]time.Duration, jobs)
	for i := range latencies {
		sent := time.Now()
		l.enqueue("paced")
		latencies[i] = time.Since(sent)
		time.Sleep(time.Until(begin.Add(time.Duration(i+1) * time.Second)))
	}
	cpu = (cpuTime() - cpu) / time.Duration(jobs)
	slices.Sort(latencies)
	fmt.Printf("[%d, %d]\n", latencies[jobs/2].Microseconds(), cpu.Microseconds())
}

func main() {
	open := map[string]func(string) library{"holdfast": openHoldfast, "asynq": openAsynq}
	l, jobs := open[os.Args[1]](os.Args[2]), must(strconv.Atoi(os.Args[3]))
	if len(os.Args) > 4 {
		l.addPaced(jobs, time.UnixMilli(int64(1000*must(strconv.ParseFloat(os.Args[4], 64)))))
		return
	}
	l.fill("warm-up", 500, 100)
	for _, n := range []int{1, 10, 100} {
		end := measure(fmt.Sprintf("enqueue, %d at a time", n), jobs)
		l.fill(fmt.Sprint("jobs-", n), jobs, n)
		end()
	}
	for _, n := range []int{10, 100} {
		queue := fmt.Sprint("jobs-", n)
		var unhandled sync.WaitGroup
		unhandled.Add(jobs)
		end := measure(fmt.Sprintf("work, concurrency %d", n), jobs)
		stop := l.work(queue, n, unhandled.Done)
		for unhandled.Wait(); l.left(queue) > 0; {
			time.Sleep(time.Millisecond)
		}
		end()
		stop()
	}
}
