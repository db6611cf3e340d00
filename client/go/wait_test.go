package holdfast_test

import (
	"context"
	"encoding/json"
	"math"
	"slices"
	"testing"
	"time"

	"google.golang.org/protobuf/types/known/durationpb"

	"holdfast.example/holdfast"
	pb "holdfast.example/holdfast/api/holdfastv1"
	"holdfast.example/holdfast/holdfasttest"
)

func TestResultsKeepTheirKindOrSayWhyTheyAreLost(t *testing.T) {
	f := start(t)
	kept := []any{nil, "", `"text"`, []byte{0, 255}, []any{1.5}}
	values := append(slices.Clip(kept), math.NaN(), make([]byte, 257<<10))
	options := holdfast.WorkerOptions{Timeout: holdfast.NoTimeout}
	f.work(options, func(_ context.Context, job *intJob) error {
		job.SetResult(values[job.Data])
		return nil
	})
	for i, value := range values {
		if result, err := holdfast.EnqueueAndWait[any](f.ctx, f.hf, "q", i); i < len(kept) {
			equal(t, must(result, err), value)
		} else {
			is(t, err, holdfast.ErrResultLost, "could not be encoded")
		}
	}
}

func TestTextResultFitsEveryTypeThatReadsText(t *testing.T) {
	f := start(t)
	worker := holdfast.NewWorker(f.hf, nil)
	holdfast.Handle(worker, "q", func(_ context.Context, job *holdfast.Job[string]) error {
		job.SetResult(job.Data)
		return nil
	})
	holdfasttest.Work(t, worker)
	type status string
	type blob []byte
	for _, text := range []string{"paid", "", "null", `"quoted"`, "17", "abcd"} {
		equal(t, must(echo[status](f, text)), status(text))
		equal(t, must(echo[*string](f, text)), &text)
		equal(t, string(must(echo[blob](f, text))), text)
	}
	equal(t, must(echo[time.Time](f, "2027-01-05T10:00:00Z")), time.Unix(1799143200, 0).UTC())
	equal(t, must(echo[int](f, "17\n")), 17)
	equal(t, must(echo[Report](f, `{"pages": 3}`)), Report{3})
	equal(t, must(echo[json.RawMessage](f, "[1]")), json.RawMessage("[1]"))
	_, err := echo[int](f, "paid")
	is(t, err, holdfast.ErrResultLost, "type int")
}

func echo[R any](f fixture, text string) (R, error) {
	return holdfast.EnqueueAndWait[R](f.ctx, f.hf, "q", text)
}

func TestResultThatIsNotUTF8IsKeptAsBytes(t *testing.T) {
	f := start(t)
	f.work(holdfast.WorkerOptions{}, func(_ context.Context, job *intJob) error {
		job.SetResult("\xff")
		return nil
	})
	equal[any](t, must(holdfast.EnqueueAndWait[any](f.ctx, f.hf, "q", 1)), []byte{255})
}

func TestWaitEndsWithItsContextAndFollowsAReplacement(t *testing.T) {
	f := start(t)
	f.configure(&pb.Queue{KeepFinished: durationpb.New(time.Hour)})
	first := f.add(1, holdfast.DedupKey("key"), holdfast.DedupWhileWaiting())
	ctx, cancel := context.WithTimeout(f.ctx, 100*time.Millisecond)
	defer cancel()
	_, err := holdfast.Wait[int](ctx, f.hf, first, nil)
	is(t, err, context.DeadlineExceeded)

	f.add(2, holdfast.DedupKey("key"), holdfast.DedupWhileWaiting(), holdfast.Replace())
	f.work(holdfast.WorkerOptions{}, func(_ context.Context, job *intJob) error {
		job.SetResult(job.Data)
		return nil
	})
	equal(t, must(holdfast.Wait[int](f.ctx, f.hf, first, nil)), 2)
}
