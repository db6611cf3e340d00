// Package load is the part of Go's programs that is the same for each library. ../../jobs.py has
// the contract. Each library has its own program, so that none pays for another's start.
package load

import (
	"encoding/binary"
	"encoding/json"
	"io"
	"math"
	"os"
	"strconv"
	"strings"
	"sync"
	"sync/atomic"
	"syscall"
	"time"
)

// Data is a job.
type Data struct {
	Number int     `json:"i"`
	SentMs float64 `json:"t"`
	Pad    string  `json:"pad"`
}

// A Library panics if a call fails. Prepare may be nil. Work may return once its worker runs.
type Library struct {
	Prepare func()
	Add     func(queue string, job Data)
	AddMany func(queue string, jobs []Data)
	Left    func(queue string) int
	Work    func(queue string, concurrency, prefetch int)
}

type request struct {
	Op, Queue                string
	First, Count, Width, Gap int
}

var (
	pad          = strings.Repeat("x", 60)
	runs, delays []byte
)

// Check panics if there is an error.
func Check(err error) {
	if err != nil {
		panic(err)
	}
}

// Must returns the value, or panics.
func Must[T any](value T, err error) T {
	Check(err)
	return value
}

// Ran is the handler.
func Ran(job Data) error {
	if job.SentMs != 0 {
		binary.LittleEndian.PutUint64(delays[8*job.Number:], math.Float64bits(nowMs()-job.SentMs))
	}
	if job.Pad == pad {
		runs[job.Number]++
	}
	return nil
}

// Parallel calls do for each number below count, on width goroutines.
func Parallel(width, count int, do func(int)) {
	var next atomic.Int64
	var all sync.WaitGroup
	for range width {
		all.Go(func() {
			for i := int(next.Add(1)) - 1; i < count; i = int(next.Add(1)) - 1 {
				do(i)
			}
		})
	}
	all.Wait()
}

// Run is the worker or the producer.
func (l Library) Run() {
	if queue := os.Getenv("QUEUE"); queue != "" {
		runs, delays = mapped("RUNS"), mapped("DELAYS")
		l.Work(queue, number("CONCURRENCY"), number("PREFETCH"))
		Must(io.Copy(io.Discard, os.Stdin))
		return
	}
	for in, out := json.NewDecoder(os.Stdin), json.NewEncoder(os.Stdout); in.More(); {
		var r request
		Check(in.Decode(&r))
		Check(out.Encode(l.respond(r)))
	}
}

func (l Library) respond(r request) map[string]any {
	ms, begin, left := []float64{}, time.Now(), 0
	switch r.Op {
	case "prepare":
		if l.Prepare != nil {
			l.Prepare()
		}
	case "left":
		left = l.Left(r.Queue)
	case "bulk":
		for at := 0; at < r.Count; at += 1000 {
			jobs := make([]Data, min(1000, r.Count-at))
			for i := range jobs {
				jobs[i] = Data{r.First + at + i, 0, pad}
			}
			l.AddMany(r.Queue, jobs)
		}
	case "add":
		ms = make([]float64, r.Count)
		Parallel(r.Width, r.Count, func(i int) {
			job := Data{r.First + i, 0, pad}
			if r.Gap > 0 {
				time.Sleep(time.Duration(r.Gap) * time.Millisecond)
				job.SentMs = nowMs()
			}
			sent := nowMs()
			l.Add(r.Queue, job)
			ms[i] = nowMs() - sent
		})
	}
	return map[string]any{"seconds": time.Since(begin).Seconds(), "ms": ms, "left": left}
}

func nowMs() float64 { return float64(time.Now().UnixMicro()) / 1000 }

func number(variable string) int { return Must(strconv.Atoi(os.Getenv(variable))) }

func mapped(variable string) []byte {
	file := Must(os.OpenFile(os.Getenv(variable), os.O_RDWR, 0))
	defer file.Close()
	return Must(syscall.Mmap(int(file.Fd()), 0, int(Must(file.Stat()).Size()),
		syscall.PROT_READ|syscall.PROT_WRITE, syscall.MAP_SHARED))
}
