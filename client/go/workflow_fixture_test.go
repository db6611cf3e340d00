package holdfast_test

import (
	"context"
	"sync"
	"testing"

	"holdfast.example/holdfast"
	pb "holdfast.example/holdfast/api/holdfastv1"
	"holdfast.example/holdfast/holdfasttest"
)

// flows is a node with a test clock. The parent is in the queue "q".
type flows struct {
	fixture
	options  holdfast.WorkerOptions
	handlers []func(*holdfast.Worker)

	mu   sync.Mutex
	runs map[string]int // By queue, or by a name of the test's choice.
}

func startFlows(t *testing.T) *flows {
	t.Parallel()
	node := holdfasttest.StartWithClock(t, "--shards", "2")
	hf := node.Client(quiet, holdfast.WithTimeout(patience))
	return &flows{fixture: fixture{t, t.Context(), node, hf}, runs: map[string]int{}}
}

func (f *flows) count(name string) int {
	f.mu.Lock()
	defer f.mu.Unlock()
	f.runs[name]++
	return f.runs[name]
}

// on sets a handler that returns its result.
func on[T, R any](f *flows, queue string, run func(context.Context, *holdfast.Job[T]) (R, error)) {
	f.handlers = append(f.handlers, func(worker *holdfast.Worker) {
		holdfast.Handle(worker, queue, func(ctx context.Context, job *holdfast.Job[T]) error {
			f.count(queue)
			result, err := run(ctx, job)
			job.SetResult(result)
			return err
		})
	})
}

func (f *flows) drainWith(options *holdfasttest.DrainOptions) holdfasttest.DrainResult {
	f.Helper()
	worker := holdfast.NewWorker(f.hf, &f.options)
	for _, handle := range f.handlers {
		handle(worker)
	}
	options.Timeout = patience
	return f.node.Drain(worker, options)
}

func (f *flows) drain() holdfasttest.DrainResult {
	f.Helper()
	return f.drainWith(&holdfasttest.DrainOptions{})
}

func (f *flows) root(data any, options ...holdfast.JobOption) uint64 {
	return f.add(data, append(options, holdfast.KeepFinished(30*day))...)
}

func (f *flows) peek(id uint64) *pb.Job {
	request := &pb.PeekRequest{Target: &pb.PeekRequest_JobId{JobId: id}, WithFinished: true}
	return must(f.hf.API().Peek(f.ctx, request)).Job
}

func (f *flows) kick(id uint64) {
	response := must(f.hf.API().KickJobs(f.ctx, &pb.KickJobsRequest{JobIds: []uint64{id}}))
	is(f, holdfast.ErrorOf(response.Results[0].Error), nil)
}

func (f *flows) lastFailure(id uint64) *pb.FailureRecord {
	f.Helper()
	records := f.peek(id).FailureRecords
	if len(records) == 0 {
		f.Fatalf("the job has not failed: %v", f.peek(id))
	}
	return records[len(records)-1]
}

func hasResult[R any](f *flows, id uint64, want R) {
	f.Helper()
	if job := f.peek(id); job.End == nil {
		f.Fatalf("the job has not finished: %v", job)
	}
	equal(f, must(holdfast.Wait[R](f.ctx, f.hf, id, nil)), want)
}
