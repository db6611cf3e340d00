package main

import (
	"context"
	"fmt"
	"log"
	"maps"
	"math"
	"math/rand/v2"
	"slices"
	"sync"
	"time"
)

const (
	depthMax  = 20_000           // The producer's greatest lead at full speed.
	patience  = 75 * time.Second // Without progress. It is longer than every system's lease.
	fillMax   = 60 * time.Second // For each million jobs.
	createMax = 30 * time.Second
	outageMax = 60 * time.Second
)

func scaled(seconds float64) time.Duration {
	return time.Duration(max(1, math.Round(seconds**scale))) * time.Second
}

func during(d time.Duration) func() bool {
	end := now() + d
	return func() bool { return now() < end }
}

// consume starts the consumer. The result stops it.
func consume() (stop func()) {
	ctx, cancel := context.WithCancel(background)
	var running sync.WaitGroup
	running.Go(func() { system.Consume(ctx, queues) })
	return func() { cancel(); running.Wait() }
}

// prepare creates the queue, starts the consumer, and warms up at full speed and then at a pace.
func prepare(queue string) (stop func()) {
	queues = []string{queue}
	system.Create(queue)
	attach(queue)
	stop = consume()
	send(0)
	settle()
	flood(during(*warmUp / 2))
	settle()
	pace(2000, during(*warmUp/2))
	settle()
	return stop
}

func attach(queue string) (leader int) {
	insist(func() (err error) { leader, err = system.Attach(queue); return })
	return leader
}

func flood(more func() bool) {
	for more() {
		if sent-int(handled.Load()) < depthMax {
			send(0)
		} else {
			time.Sleep(time.Millisecond)
		}
	}
}

// await returns whether a count has reached its goal. It gives up when the count stands still.
func await(count func() int64, goal int) bool {
	for last := count(); last < int64(goal); last = count() {
		if !within(patience, 5*time.Millisecond, func() bool { return count() > last }) {
			return false
		}
	}
	return true
}

// settle waits until each job is acknowledged and handled, and the servers agree.
// It returns the number of lost jobs.
func settle() int {
	if !await(acked.Load, sent) {
		log.Fatalf("%d jobs were never acknowledged", sent-int(acked.Load()))
	}
	if !await(handled.Load, sent) {
		lost := sent - int(handled.Load())
		tell("failure", fmt.Sprintf("%d acknowledged jobs never arrived", lost))
		return lost
	}
	var left int
	var err error
	isEmpty := func() bool { left, err = system.Left(queues[0]); return left == 0 && err == nil }
	if !within(patience, 50*time.Millisecond, isEmpty) {
		tell("failure", fmt.Sprintf("the queue does not end empty: %d jobs, error %v", left, err))
	}
	return 0
}

func sustained(queue string, length time.Duration) {
	prepare(queue)
	measure(*scenario, func() figures {
		first, begin := sent, now()
		flood(during(length))
		settle()
		seconds, total := make([]float64, length/time.Second), 0.0
		for n := first; n < sent; n++ {
			if t := handledAt(row(n)) - begin; t >= 0 && t < length {
				seconds[t/time.Second]++
				total++
			}
		}
		slices.Sort(seconds)
		slowest, median := seconds[0], seconds[len(seconds)/2]
		return figures{
			"jobs": float64(sent - first), "jobs/s": total / length.Seconds(),
			"slowest second": slowest, "median second": median,
			"slowest / median": slowest / max(1, median), "repeats": float64(repeats.Load()),
		}
	})
}

func paced(queue string) {
	prepare(queue)
	for _, rate := range []int{1000, 5000} {
		measure(fmt.Sprint("paced-", rate), func() figures {
			first, jobs := sent, rate*int(scaled(20)/time.Second)
			inTime := during(scaled(20) + scaled(10))
			pace(rate, func() bool { return sent-first < jobs && inTime() })
			settle()
			got := sent - first
			return span(first).addLatencies(figures{"jobs": float64(got), "cut": cut(got, jobs)})
		})
	}
}

// cut is 1 if a load has ended early, because the system was too slow for it.
func cut(got, wanted int) float64 { return float64(min(1, wanted-got)) }

func backlog(queue string, millions int) {
	stop := prepare(queue)
	stop()
	first, jobs := sent, max(1, int(1e6*float64(millions)**scale))
	measure(*scenario+"-fill", func() figures {
		begin, inTime := now(), during(fillMax*time.Duration(millions**stretch))
		for sent-first < jobs && inTime() {
			send(0)
		}
		await(acked.Load, sent)
		got := sent - first
		rate := float64(got) / (now() - begin).Seconds()
		return figures{"jobs": float64(got), "jobs/s": rate, "cut": cut(got, jobs)}
	})
	measure(*scenario+"-drain", func() figures {
		later := sent
		consume()
		await(handled.Load, first+1) // Joining a Kafka group takes seconds, which do not count.
		begin, before := now(), handled.Load()
		pace(1000, func() bool { return handled.Load() < int64(later) || sent == later })
		rate := float64(handled.Load()-before) / (now() - begin).Seconds()
		settle()
		return span(later).addLatencies(figures{
			"jobs": float64(sent - first), "jobs/s": rate, "cut": cut(later-first, jobs),
			"repeats": float64(repeats.Load()),
		})
	})
}

// failover keeps its pace until the consumer has caught up, and at least 3 s after the fault.
func failover(queue string) {
	prepare(queue)
	leader := attach(queue)
	measure(*scenario, func() figures {
		first, begin, repeatsBefore := span(sent), now(), repeats.Load()
		// The moment is random, so that it is not in step with the pace or with heartbeats.
		faultAfter := 500*time.Millisecond + rand.N(500*time.Millisecond)
		time.AfterFunc(faultAfter, func() { tell("fault", leader) })
		atLeast, atMost := during(faultAfter+3*time.Second), during(outageMax)
		behind := func() bool { return now()-time.Duration(newest.Load()) > 250*time.Millisecond }
		pace(1000, func() bool { return atLeast() || behind() && atMost() })
		end, lost := now(), settle()
		result := figures{
			"jobs": float64(sent - int(first)), "lost": float64(lost),
			"ack pause":     longestGap(first.times(ackedAt), begin, end),
			"handler pause": longestGap(first.times(handledAt), begin, end),
			"latest job":    slices.Max(first.latencies(handledAt)).Seconds(),
			"repeats":       float64(repeats.Load() - repeatsBefore),
		}
		if counter, counts := system.(failureCounter); counts {
			insist(func() error {
				failures, err := counter.Failures(queue)
				maps.Copy(result, failures)
				return err
			})
		}
		return result
	})
}

// longestGap returns seconds. The times are sorted.
func longestGap(times []time.Duration, begin, end time.Duration) (longest float64) {
	last := begin
	for _, t := range append(times, end) {
		t = min(t, end)
		longest, last = max(longest, (t-last).Seconds()), t
	}
	return longest
}

func manyQueues(prefix string) {
	wanted := max(2, int(2000**scale))
	system.Create(prefix) // The first one waits for the cluster.
	attach(prefix)
	measure("create", func() figures {
		begin, inTime := now(), during(createMax*time.Duration(*stretch))
		for made := 0; made < wanted && inTime(); made = len(queues) {
			for len(queues) < min(made+100, wanted) {
				queues = append(queues, fmt.Sprint(prefix, "-", len(queues)))
			}
			system.Create(queues[made:]...)
			for range queues[made:] { // Kafka responds before its brokers have the topic.
				send(0)
			}
			await(acked.Load, sent)
		}
		created := (now() - begin).Seconds()
		consume()
		settle()
		return figures{
			"queues": float64(len(queues)), "queues/s": float64(len(queues)) / created,
			"all created, s": created, "all handled, s": (now() - begin).Seconds(),
			"cut": cut(len(queues), wanted),
		}
	})
	pace(200, during(*warmUp/4))
	settle()
	measure("light", func() figures {
		first := sent
		pace(200, during(scaled(5)))
		settle()
		return span(first).addLatencies(
			figures{"jobs": float64(sent - first), "cut": cut(len(queues), wanted)})
	})
	time.Sleep(scaled(2))
	measure("idle", func() figures {
		time.Sleep(scaled(10))
		return figures{"cut": cut(len(queues), wanted)}
	})
}
