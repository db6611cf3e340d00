package holdfast_test

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"reflect"
	"slices"
	"strings"
	"testing"
	"time"

	"holdfast.example/holdfast"
	pb "holdfast.example/holdfast/api/holdfastv1"
	"holdfast.example/holdfast/holdfasttest"
)

const patience = time.Minute

type intJob = holdfast.Job[int]

var (
	quiet  = holdfast.WithLogger(slog.New(slog.DiscardHandler))
	strict = holdfast.WithWarnings(holdfast.WarningsError)
)

// fixture is an empty node with a client. Its methods work on the queue "q".
type fixture struct {
	*testing.T
	ctx  context.Context
	node *holdfasttest.Node
	hf   *holdfast.Client
}

func start(t *testing.T) fixture {
	t.Parallel()
	node := holdfasttest.Start(t, "--shards", "1")
	ctx, cancel := context.WithTimeout(t.Context(), 2*patience)
	t.Cleanup(cancel)
	return fixture{t, ctx, node, node.Client(quiet, holdfast.WithTimeout(patience))}
}

func must[T any](value T, err error) T {
	if err != nil {
		panic(err)
	}
	return value
}

func equal[T any](t testing.TB, got, want T) {
	t.Helper()
	if !reflect.DeepEqual(got, want) {
		t.Errorf("got %v, want %v", got, want)
	}
}

func is(t testing.TB, err, want error, texts ...string) {
	t.Helper()
	missing := func(text string) bool { return !strings.Contains(fmt.Sprint(err), text) }
	if !errors.Is(err, want) || slices.ContainsFunc(texts, missing) {
		t.Errorf("got the error %v, want %v with %q", err, want, texts)
	}
}

func (f fixture) add(data any, options ...holdfast.JobOption) uint64 {
	return must(f.hf.Enqueue(f.ctx, "q", data, options...)).ID
}

func (f fixture) configure(queue *pb.Queue) {
	queue.Name = "q"
	must(f.hf.API().UpdateQueue(f.ctx, &pb.UpdateQueueRequest{Queue: queue}))
}

func (f fixture) queue() *pb.Queue {
	return must(f.hf.API().GetQueue(f.ctx, &pb.GetQueueRequest{Name: "q"}))
}

func (f fixture) await(condition func() bool) {
	f.Helper()
	for deadline := time.Now().Add(patience); !condition(); time.Sleep(10 * time.Millisecond) {
		if time.Now().After(deadline) {
			f.Fatalf("timed out with %v", f.queue().Counts)
		}
	}
}

func (f fixture) worker(
	options holdfast.WorkerOptions, handler func(context.Context, *intJob) error,
) *holdfast.Worker {
	worker := holdfast.NewWorker(f.hf, &options)
	holdfast.Handle(worker, "q", handler)
	return worker
}

func (f fixture) work(
	options holdfast.WorkerOptions, handler func(context.Context, *intJob) error,
) *holdfast.Worker {
	worker := f.worker(options, handler)
	holdfasttest.Work(f, worker)
	return worker
}
