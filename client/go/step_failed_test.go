package holdfast_test

import (
	"context"
	"errors"
	"fmt"
	"net/http"
	"net/url"
	"strings"
	"testing"

	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/status"

	"holdfast.example/holdfast"
	pb "holdfast.example/holdfast/api/holdfastv1"
)

type apiError struct {
	StatusCode, ResponseStatus int
	Response                   *http.Response
	Details                    struct{ Reason string }
}

func (e *apiError) Error() string { return "rejected" }

func (f *flows) failWith(ctx context.Context, job holdfast.AnyJob, cause error) error {
	_, err := holdfast.Step(ctx, job, "card", func(context.Context) (int, error) {
		return f.count("card"), cause
	})
	return err
}

func TestReplayedErrorThatLeadsElsewhereBuriesTheJob(t *testing.T) {
	t.Parallel()
	for name, isExpected := range map[string]func(error) bool{
		"identity": func(err error) bool { return errors.Unwrap(err) == errDeclined },
		"lost field": func(err error) bool {
			bank, _ := errors.AsType[*bankError](err)
			return errors.Is(err, errDeclined) && bank.AuthToken != ""
		},
	} {
		t.Run(name, func(t *testing.T) {
			f := startFlows(t)
			on(f, "q", func(ctx context.Context, job *intJob) (int, error) {
				if !isExpected(f.failWith(ctx, job, &bankError{402, "hunter2", errDeclined})) {
					return 0, f.act(ctx, job, "wrong", 0)
				}
				return 0, errors.Join(f.act(ctx, job, "wallet", 0), holdfast.Sleep(ctx, job, day))
			})
			id := f.root(1)
			equal(t, f.drain(), drained{Failed: 1, Buried: 1})
			equal(t, f.runs, map[string]int{"q": 2, "card": 1, "wallet": 1})
			message := f.lastFailure(id).Message
			equal(t, strings.Contains(message, "inside the step"), true)
			equal(t, strings.HasSuffix(message, fmt.Sprint("kick ", id, " --step card")), true)
			is(t, f.hf.KickStep(f.ctx, id, "card"), nil)
			equal(t, f.drain(), drained{Done: 1})
			equal(t, f.runs["card"], 2)
		})
	}
}

// A restart once hid the wrong path, and a snooze or retry for another reason buried the job.
func TestEndOfAReplayAfterAnIncompleteError(t *testing.T) {
	t.Parallel()
	for end, buried := range map[string]int{"restart": 1, "retry step": 1, "retry": 0, "snooze": 0} {
		t.Run(end, func(t *testing.T) {
			f := startFlows(t)
			on(f, "q", func(ctx context.Context, job *intJob) (int, error) {
				err := f.failWith(ctx, job, &bankError{402, "hunter2", errDeclined})
				switch {
				case f.count("run") != 2:
					return 0, errors.Join(f.act(ctx, job, "wallet", 0), holdfast.Sleep(ctx, job, day))
				case end == "restart":
					return 0, holdfast.Restart(ctx, job, 2)
				case end == "retry step":
					return 0, holdfast.Retry(err)
				case end == "retry":
					return 0, holdfast.Retry(errors.New("the database is down"))
				}
				return 0, holdfast.Snooze(day)
			})
			f.root(1)
			ended := f.drain()
			equal(t, []int{ended.Buried, ended.Done}, []int{buried, 1 - buried})
			equal(t, []int{f.runs["card"], f.runs["wallet"]}, []int{1, 1})
		})
	}
}

func TestReplayedErrorKeepsItsStatusButNoHeaders(t *testing.T) {
	f := startFlows(t)
	response := &http.Response{StatusCode: 403, Header: http.Header{"Key": {"hunter2"}}}
	on(f, "q", func(ctx context.Context, job *intJob) ([]int, error) {
		err := f.failWith(ctx, job, &apiError{StatusCode: 401, ResponseStatus: 402, Response: response})
		api, _ := errors.AsType[*apiError](err)
		return []int{api.StatusCode, api.ResponseStatus, api.Response.StatusCode},
			holdfast.Sleep(ctx, job, day)
	})
	id := f.root(1)
	f.drainNow()
	equal(t, strings.Contains(fmt.Sprint(must(f.hf.ListSteps(f.ctx, id))), "hunter2"), false)
	f.drain()
	hasResult(f, id, []int{401, 402, 403})
	equal(t, f.runs["card"], 1)
}

func TestErrorThatLacksAReadableFieldWarnsWhenStoredAndReplayed(t *testing.T) {
	f := startFlows(t)
	nested := &apiError{Details: struct{ Reason string }{"empty"}}
	cases := []struct {
		err      error
		warnings int
	}{
		{fmt.Errorf("paying: %w", errors.Join(errDeclined, context.DeadlineExceeded)), 0},
		{holdfast.Bury(&url.Error{Op: "Get", Err: errDeclined}), 0},
		{&apiError{StatusCode: 402}, 0},
		{&apiError{Response: &http.Response{}}, 1},
		{nested, 1},
		{fmt.Errorf("paying: %w", nested), 1},
		{status.Error(codes.NotFound, "only a method returns the code"), 1},
	}
	on(f, "q", func(ctx context.Context, job *intJob) (int, error) {
		_ = f.failWith(ctx, job, cases[job.Data].err)
		return 0, holdfast.Sleep(ctx, job, day)
	})
	for i, one := range cases {
		f.root(i)
		for _, drain := range []func() drained{f.drainNow, f.drain} {
			log := f.logged()
			drain()
			equal(t, []int{i, log.count("replay_may_differ")}, []int{i, one.warnings})
		}
	}
}

func TestStepThatAnOldWorkerHasMarkedKeepsRepeating(t *testing.T) {
	f := startFlows(t)
	log, id := f.logged(), f.root(1)
	reserved := must(f.hf.API().Reserve(f.ctx, &pb.ReserveRequest{Queues: []string{"q"}}))
	lease := reserved.Jobs[0].Lease
	must(f.hf.API().AddSteps(f.ctx, &pb.AddStepsRequest{Lease: lease, Steps: []*pb.Step{{
		Kind: pb.StepKind_STEP_KIND_NOTE, Name: "card",
		Result: &pb.WorkResult{Format: pb.ResultFormat_RESULT_FORMAT_TEXT, Value: []byte("unstored")},
	}}}))
	must(f.hf.API().Release(f.ctx, &pb.ReleaseRequest{Leases: []*pb.Lease{lease}}))
	on(f, "q", func(ctx context.Context, job *intJob) (bool, error) {
		return f.act(ctx, job, "card", 9) == errDeclined, holdfast.Sleep(ctx, job, day)
	})
	f.drain()
	hasResult(f, id, true)
	equal(t, []int{f.runs["card"], log.count("step_error_not_rebuilt")}, []int{2, 1})
}
