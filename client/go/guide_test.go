package holdfast_test

import (
	"context"
	"errors"
	"testing"
	"time"

	"holdfast.example/holdfast"
	"holdfast.example/holdfast/holdfasttest"
)

// docs/go.md quotes this file.

type Report struct{ Pages int }

const reports = holdfast.Queue[Report]("reports")

func render(ctx context.Context, job *holdfast.Job[Report]) error {
	if job.Data.Pages < 1 {
		return holdfast.Bury(errors.New("the report is empty"))
	}
	if err := job.FollowUp(ctx, "mail", map[string]string{"to": "anna"}); err != nil {
		return err
	}
	job.Progress(0.5, "rendering")
	job.SetResult("report.pdf")
	return nil
}

func TestReportIsRendered(t *testing.T) {
	hf := holdfasttest.Start(t).Client()
	worker := holdfast.NewWorker(hf, &holdfast.WorkerOptions{Concurrency: 4})
	reports.Handle(worker, render)
	holdfasttest.Work(t, worker)

	file, err := holdfast.EnqueueAndWait[string](t.Context(), hf, "reports", Report{Pages: 3})
	if file != "report.pdf" {
		t.Errorf("got %q, %v", file, err)
	}
}

func TestDelayedReportIsRendered(t *testing.T) {
	node := holdfasttest.StartWithClock(t)
	hf := node.Client()
	worker := holdfast.NewWorker(hf, nil)
	reports.Handle(worker, render)

	_, err := reports.Enqueue(t.Context(), hf, Report{Pages: 3}, holdfast.Delay(24*time.Hour))
	if result := node.Drain(worker, nil); result.Done != 1 {
		t.Errorf("got %+v, %v", result, err)
	}
}

func index(ctx context.Context, jobs []*holdfast.Job[Report]) error {
	var rows []Report
	for _, job := range jobs {
		if job.Data.Pages < 1 {
			job.Fail(holdfast.Bury(errors.New("the report is empty")))
			continue
		}
		job.Log("indexing")
		rows = append(rows, job.Data)
	}
	return insertAll(ctx, rows)
}

func insertAll(context.Context, []Report) error { return nil }

func TestDrainDoesNotWaitForAFullCall(t *testing.T) {
	node := holdfasttest.StartWithClock(t)
	hf := node.Client(quiet)
	worker := holdfast.NewWorker(hf, nil)
	reports.HandleJobs(worker, &holdfast.JobsOptions{MaxJobs: 500, MaxWait: time.Minute}, index)

	must(reports.EnqueueMany(t.Context(), hf, []Report{{3}, {0}, {1}}))
	equal(t, node.Drain(worker, nil), holdfasttest.DrainResult{Done: 2, Failed: 1, Buried: 1})
}

func video(ctx context.Context, job *holdfast.Job[string]) error {
	parts, err := holdfast.Step(ctx, job, "split", func(ctx context.Context) ([]string, error) {
		return split(ctx, job.Data)
	})
	if err != nil {
		return err
	}
	files, err := holdfast.Map[string](ctx, job, "transcode", parts).Result()
	if err != nil {
		return err // ErrSuspended until all children have ended
	}
	url, err := holdfast.Call[string](ctx, job, "publish", files).Result()
	job.SetResult(url)
	return err
}

func split(_ context.Context, file string) ([]string, error) {
	return []string{file + "1", file + "2"}, nil
}

func TestHandlerRunsWithoutANode(t *testing.T) {
	equal(t, holdfast.OutcomeOf(render(t.Context(), holdfast.NewJob(Report{}))), holdfast.Buried)
	job := holdfast.NewJob(Report{Pages: 1})
	is(t, render(t.Context(), job), nil)
	equal[any](t, job.Result(), "report.pdf")
}
