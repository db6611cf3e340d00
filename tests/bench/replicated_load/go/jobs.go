package main

import (
	"bytes"
	"encoding/base64"
	"fmt"
	"log"
	"math/rand/v2"
	"os"
	"slices"
	"strconv"
	"sync"
	"sync/atomic"
	"time"

	"golang.org/x/sys/unix"
)

const (
	bodyBytes = 1024
	head      = `{"job":"%010d","due":"%015d",`
	headBytes = 44
	pageJobs  = 1 << 16
)

// job is a row of the ledger. Its times count from the start of the program, and 0 means never.
type job struct {
	queue          int32
	due            time.Duration
	acked, handled atomic.Int64
}

var (
	start  = time.Now()
	tails  = makeTails()
	ledger [1 << 12]atomic.Pointer[[pageJobs]job]
	queues []string // The producer takes them in turn.

	sent                            int // Only the producer uses it.
	acked, handled, repeats, resent atomic.Int64
	newest                          atomic.Int64 // The due time of the job that was handled last.

	slots = sync.OnceValue(func() chan struct{} { return make(chan struct{}, *window) })
)

func now() time.Duration     { return time.Since(start) }
func row(n int) *job         { return &ledger[n/pageJobs].Load()[n%pageJobs] }
func number(body []byte) int { return must(strconv.Atoi(string(body[8:18]))) }

// makeTails returns 16 MiB of JSON, more than a compressor remembers. About half is random.
func makeTails() (tails [1 << 14][]byte) {
	source := rand.NewChaCha8([32]byte{})
	random := rand.New(source)
	token := func(length int) string {
		raw := make([]byte, length)
		source.Read(raw)
		return base64.RawURLEncoding.EncodeToString(raw)[:length]
	}
	for i := range tails {
		tail := []byte(`"items":[`)
		for range 6 {
			state := []string{"open", "paid", "shipped"}[random.IntN(3)]
			tail = fmt.Appendf(tail, `{"id":"%s","state":"%s","cents":%d,"token":"%s"},`,
				token(22), state, random.IntN(100_000), token(54))
		}
		tail[len(tail)-1] = ']'
		tail = append(tail, `,"callback":"https://shop.example/orders/confirm?signature=`...)
		tails[i] = append(tail, token(bodyBytes-headBytes-len(tail)-2)+`"}`...)
	}
	return tails
}

func bodyOf(n int) []byte {
	body := fmt.Appendf(make([]byte, 0, bodyBytes), head, n, int64(row(n).due))
	return append(body, tails[n%len(tails)]...)
}

// send waits for room in the window, and sends the next job. A due time of 0 means now.
func send(due time.Duration) {
	slots() <- struct{}{}
	if due == 0 {
		due = now()
	}
	if sent%pageJobs == 0 {
		ledger[sent/pageJobs].Store(new([pageJobs]job))
	}
	j := row(sent)
	j.queue, j.due = int32(sent%len(queues)), due
	system.Send(queues[j.queue], bodyOf(sent))
	sent++
}

// answered takes the outcome of a Send. After an error, it sends the job again.
func answered(body []byte, err error) {
	if j := row(number(body)); err != nil {
		if resent.Add(1) == 1 {
			log.Print("sending again after: ", err)
		}
		time.AfterFunc(100*time.Millisecond, func() { system.Send(queues[j.queue], body) })
	} else if j.acked.CompareAndSwap(0, int64(now())) {
		acked.Add(1)
		<-slots()
	}
}

// handle is the handler of every job.
func handle(body []byte) {
	n := number(body)
	if !bytes.Equal(body[headBytes:], tails[n%len(tails)]) {
		log.Fatalf("job %d has a wrong body", n)
	}
	if j := row(n); j.handled.CompareAndSwap(0, int64(now())) {
		handled.Add(1)
		newest.Store(int64(j.due))
	} else {
		repeats.Add(1)
	}
}

// pace sends at a fixed rate, even if responses are late. Go's own timers could be 1 ms late.
func pace(rate int, more func() bool) {
	gap, begin := time.Second/time.Duration(rate), now()
	fd := must(unix.TimerfdCreate(unix.CLOCK_MONOTONIC, unix.TFD_NONBLOCK))
	every := unix.NsecToTimespec(int64(gap))
	check(unix.TimerfdSettime(fd, 0, &unix.ItimerSpec{Interval: every, Value: every}, nil))
	timer := os.NewFile(uintptr(fd), "timer")
	defer timer.Close()
	for due := begin + gap; more(); due += gap {
		for now() < due {
			must(timer.Read(make([]byte, 8)))
		}
		send(due)
	}
}

// span is the jobs from one number up to the newest.
type span int

// times returns, sorted, what pick says about each job. It leaves out what has not happened.
func (first span) times(pick func(*job) time.Duration) (all []time.Duration) {
	for n := int(first); n < sent; n++ {
		if t := pick(row(n)); t > 0 {
			all = append(all, t)
		}
	}
	slices.Sort(all)
	return all
}

func ackedAt(j *job) time.Duration   { return time.Duration(j.acked.Load()) }
func handledAt(j *job) time.Duration { return time.Duration(j.handled.Load()) }

// latencies returns, sorted, the times from due to an event.
func (first span) latencies(event func(*job) time.Duration) []time.Duration {
	return first.times(func(j *job) time.Duration { return event(j) - j.due })
}

// addLatencies adds quantiles, in milliseconds, of the times until the ack and the handler.
func (first span) addLatencies(result figures) figures {
	for event, all := range map[string][]time.Duration{
		"ack": first.latencies(ackedAt), "handler": first.latencies(handledAt),
	} {
		for name, share := range (figures{"p50": 0.5, "p99": 0.99, "p99.9": 0.999, "max": 1}) {
			at := min(int(share*float64(len(all))), len(all)-1)
			result[event+" "+name+" ms"] = all[at].Seconds() * 1000
		}
	}
	return result
}
