package holdfast_test

import (
	"context"
	"errors"
	"fmt"
	"testing"
	"time"

	"holdfast.example/holdfast"
	pb "holdfast.example/holdfast/api/holdfastv1"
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
	hf := holdfasttest.Start(t).Client(holdfast.WithWarnings(holdfast.WarningsError))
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
	hf := node.Client(strict)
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
	hf := node.Client(quiet, strict)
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

func printBuried(ctx context.Context, hf *holdfast.Client) error {
	jobs := hf.ListJobs(ctx, "reports", holdfast.StateBuried, holdfast.InGroup("acme"))
	for job, err := range jobs {
		if err != nil {
			return err
		}
		var report Report
		if err := job.Decode(&report); err != nil {
			return err
		}
		fmt.Println(job.ID, report.Pages, len(job.FailureRecords))
	}
	return nil
}

func retryBuried(ctx context.Context, hf *holdfast.Client) (int, error) {
	task, err := hf.RetryJobs(ctx, "reports", holdfast.InGroup("acme"), holdfast.JobsPerSecond(100))
	if err != nil {
		return 0, err
	}
	task, err = hf.WaitForTask(ctx, task.ID)
	return task.Changed, err
}

func renderNext(ctx context.Context, hf *holdfast.Client) error {
	jobs, err := hf.Reserve(ctx, &holdfast.ReserveOptions{Wait: 5 * time.Second}, "reports")
	if err != nil || len(jobs) == 0 {
		return err
	}
	var report Report
	if err := jobs[0].Decode(&report); err != nil {
		return jobs[0].Bury(ctx, err)
	}
	return jobs[0].Delete(ctx, "report.pdf")
}

func TestBuriedReportIsListedRetriedAndRendered(t *testing.T) {
	hf := holdfasttest.Start(t).Client(strict)
	bury := func(job *pb.JobSpec) error { job.Buried = true; return nil }
	must(reports.Enqueue(t.Context(), hf, Report{3}, holdfast.Group("acme"), bury))
	is(t, printBuried(t.Context(), hf), nil)
	equal(t, must(retryBuried(t.Context(), hf)), 1)
	is(t, renderNext(t.Context(), hf), nil)
	equal(t, must(hf.GetQueue(t.Context(), "reports")).TotalDeleted, 1)
}
