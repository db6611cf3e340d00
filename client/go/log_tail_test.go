package holdfast_test

import (
	"context"
	"fmt"
	"strings"
	"sync"
	"testing"
	"time"

	"holdfast.example/holdfast"
	pb "holdfast.example/holdfast/api/holdfastv1"
)

// stackAfter returns the stack that the server keeps for a handler's failure.
func (s *scene) stackAfter(timeout time.Duration, handler func(*intJob) error) string {
	var id uint64
	options := holdfast.WorkerOptions{Timeout: timeout, MaxAttempts: 1}
	_, _ = s.outcome(s.name, 1, options, func(ctx context.Context, job *intJob) error {
		id = job.ID
		err := handler(job)
		if err == nil {
			<-ctx.Done()
		}
		return err
	})
	return s.peek(id).FailureRecords[0].Stack
}

// longStack prints a stack for %+v, as the errors of some packages do.
type longStack struct{ error }

func (longStack) Format(f fmt.State, _ rune) { _, _ = f.Write([]byte(strings.Repeat("é", 9000))) }

func TestFailureRecordEndsWithTheLog(t *testing.T) {
	runScenes(t, map[string]func(*scene){
		"panic": func(s *scene) {
			var log logBuffer
			s.hf = s.node.Client(holdfast.WithLogger(log.logger()))
			stack := s.stackAfter(0, func(job *intJob) error {
				job.Log("opened")
				job.Progress(0.29, "resizing")
				job.Log("bad \xff byte")
				panic("no memory")
			})
			before, after, _ := strings.Cut(stack, "\n\n")
			equal(s, strings.HasPrefix(before, "goroutine "), true)
			equal(s, after, "Last progress: 29% resizing\nLog:\nopened\nbad \uFFFD byte")
			equal(s, log.count("level=INFO msg=opened queue=panic job="), 1)
		},
		"timeout": func(s *scene) {
			equal(s, s.stackAfter(time.Millisecond, func(job *intJob) error {
				job.Progress(-1, strings.Repeat("€", 100))
				job.Log("waiting")
				return nil
			}), "Last progress: "+strings.Repeat("€", 66)+"\nLog:\nwaiting")
		},
		"no_log": func(s *scene) {
			equal(s, s.stackAfter(0, func(job *intJob) error {
				job.Progress(0.5, "half")
				return errBadRow
			}), "")
		},
		"long_log_and_stack": func(s *scene) {
			stack := s.stackAfter(0, func(job *intJob) error {
				var writers sync.WaitGroup
				for range 4 {
					writers.Go(func() { job.Log(strings.Repeat("x", 3000)) })
				}
				writers.Wait()
				job.Log(strings.Repeat("€", 2000))
				job.Log("z")
				return longStack{errBadRow}
			})
			tail := "\n\nLog:\n...\n" + strings.Repeat("€", 1364) + "\nz"
			equal(s, stack, strings.Repeat("é", (8192-len(tail))/2)+tail)
		},
		"shared_failure": func(s *scene) { // Together, these logs exceed what one request may keep.
			s.configure(&pb.Queue{RetryPolicy: slowRetries})
			added := s.fill(100)
			line := strings.Repeat("x", 4000)
			handler := func(_ context.Context, jobs []*intJob) error {
				for _, job := range jobs {
					job.Log(line)
				}
				return errBadRow
			}
			s.finish(s.worker(holdfast.WorkerOptions{}, untilFull, handler), 100)
			equal(s, s.peek(added[99].ID).FailureRecords[0].Stack, "Log:\n"+line)
		},
	})
}

func TestLogOfARunningJobIsSentWhenItHasChanged(t *testing.T) {
	f := start(t)
	ids := []uint64{f.add(1), f.add(2)}
	proceed, end := make(chan struct{}), make(chan struct{})
	defer close(end)
	f.work(holdfast.WorkerOptions{Concurrency: 2}, func(_ context.Context, job *intJob) error {
		job.Progress(0.4, "resizing")
		job.Log("one")
		if job.Data == 2 {
			select {
			case <-proceed:
				job.Log("two")
			case <-end:
			}
		}
		<-end
		return nil
	})
	awaitLog := func(id uint64, text string) (job *pb.Job) {
		request := &pb.PeekRequest{Target: &pb.PeekRequest_JobId{JobId: id}, WithLog: true}
		f.await(func() bool {
			job = must(f.hf.API().Peek(t.Context(), request)).Job
			return job.GetLog().GetText() == text && job.Progress != nil
		})
		return job
	}
	quiet, first := awaitLog(ids[0], "one"), awaitLog(ids[1], "one")
	close(proceed)
	second := awaitLog(ids[1], "one\ntwo")
	equal(t, second.Progress.Text, "resizing")
	equal(t, second.Log.Time.AsTime().Sub(first.Log.Time.AsTime()) > time.Second, true)
	equal(t, awaitLog(ids[0], "one").Log.Time.AsTime(), quiet.Log.Time.AsTime())
}
