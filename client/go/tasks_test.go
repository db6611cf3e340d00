package holdfast_test

import (
	"context"
	"errors"
	"testing"
	"time"

	"holdfast.example/holdfast"
	pb "holdfast.example/holdfast/api/holdfastv1"
	"holdfast.example/holdfast/api/managev1"
)

// changedBy waits for a task that has just been started.
func (f fixture) changedBy(task holdfast.Task, err error) int {
	return must(f.hf.WaitForTask(f.ctx, must(task, err).ID)).Changed
}

func TestTasksChangeOnlyTheMatchingJobs(t *testing.T) {
	f := start(t)
	var ids []uint64
	for n, group := range []string{"a", "b", "c", "c", "d"} {
		ids = append(ids, f.add(n, holdfast.Group(group), startBuried))
	}
	ready, buried := holdfast.StateReady, holdfast.StateBuried
	equal(t, f.changedBy(f.hf.MoveJobs(f.ctx, "q", "other", holdfast.InGroup("a"))), 1)
	equal(t, f.changedBy(f.hf.RetryJobs(f.ctx, "q", holdfast.InGroup("b"))), 1)
	equal(t, f.changedBy(f.hf.DeleteMatchingJobs(f.ctx, "q", buried,
		holdfast.InGroup("c"), holdfast.OnlyIDs(ids[3:]...))), 1)
	equal(t, [][]int{f.listed("other", ready), f.listed("q", ready), f.listed("q", buried)},
		[][]int{{0}, {1}, {2, 4}})
	equal(t, f.changedBy(f.hf.MoveJobs(f.ctx, "q", "other", holdfast.InState(ready))), 1)

	tasks := must(f.hf.ListTasks(f.ctx))
	last := tasks[0]
	equal(t, []any{len(tasks), last.State, last.Action, last.Queue, last.JobState, last.Target},
		[]any{4, holdfast.TaskDone, "move", "q", ready, "other"})
	is(t, errorOf(f.hf.WaitForTask(f.ctx, "0123456789abcdef")), holdfast.ErrNotFound)
}

func TestDeadLettersAreSentBackByTheirError(t *testing.T) {
	f := start(t)
	f.configure(&pb.Queue{DeadLetterQueue: "dead", RetryPolicy: &pb.RetryPolicy{MaxAttempts: 1}})
	for n, problem := range []string{"timeout", "no paper"} {
		f.add(n)
		is(t, f.reserve().Fail(f.ctx, errors.New(problem)), nil)
	}
	f.await(func() bool {
		dead, err := f.hf.GetQueue(f.ctx, "dead")
		return err == nil && dead.Ready == 2
	})
	for letter, err := range f.hf.ListJobs(f.ctx, "dead", holdfast.StateReady) {
		equal(t, must(letter, err).Origin.Queue, "q")
	}
	task, err := f.hf.SendBackJobs(f.ctx, "dead", holdfast.ErrorContains("paper"))
	equal(t, []any{task.Action, f.changedBy(task, err)}, []any{"send_back", 1})
	equal(t, f.listed("q", holdfast.StateReady), []int{1})
}

func TestMistakeInAFilterStartsNoTask(t *testing.T) {
	f := start(t)
	f.add(1, startBuried)
	for _, options := range [][]holdfast.TaskOption{
		{nil}, {holdfast.JobFilter(nil)}, {holdfast.InGroup("")}, {holdfast.InBatch("")},
		{holdfast.BodyContains("")}, {holdfast.ErrorContains("")}, {holdfast.HasAttribute("", "")},
		{holdfast.HasOutcome("")}, {holdfast.HasOutcome("done")}, {holdfast.OnlySuspended()},
		{holdfast.OnlyIDs()}, {holdfast.OnlyIDs(0)}, {holdfast.JobsPerSecond(0)},
		{holdfast.InState(holdfast.StateReady)}, {holdfast.InGroup("a"), holdfast.InGroup("b")},
	} {
		_, err := f.hf.DeleteMatchingJobs(f.ctx, "q", holdfast.StateBuried, options...)
		is(t, err, holdfast.ErrInvalid)
	}
	is(t, errorOf(f.hf.DeleteMatchingJobs(f.ctx, "q", "")), holdfast.ErrInvalid, "state")
	is(t, errorOf(f.hf.MoveJobs(f.ctx, "q", "")), holdfast.ErrInvalid, "target")
	equal(t, must(f.hf.ListTasks(f.ctx)), nil)
}

func TestLostResponseStartsOneTask(t *testing.T) {
	f := start(t)
	f.add(1, startBuried)
	task := must(f.losingFirst("StartTask", func() {}).RetryJobs(f.ctx, "q"))
	equal(t, must(f.losingFirst("GetTask", func() {}).WaitForTask(f.ctx, task.ID)).Changed, 1)
	equal(t, len(must(f.losingFirst("ListTasks", func() {}).ListTasks(f.ctx))), 1)
}

func TestWaitReportsATaskThatIsNotDone(t *testing.T) {
	f := start(t)
	f.addCopies(1000, startBuried)
	slow := must(f.hf.RetryJobs(f.ctx, "q", holdfast.JobsPerSecond(1)))
	ctx, cancel := context.WithTimeout(f.ctx, 100*time.Millisecond)
	defer cancel()
	is(t, errorOf(f.hf.WaitForTask(ctx, slow.ID)), context.DeadlineExceeded)
	must(f.hf.CancelTask(f.ctx, slow.ID))
	ended, err := f.hf.WaitForTask(f.ctx, slow.ID)
	is(t, err, holdfast.ErrTaskCancelled)
	equal(t, ended.State, holdfast.TaskCancelled)

	// These jobs have no origin.
	doomed := must(f.hf.Manage().StartTask(f.ctx, &managev1.StartTaskRequest{Spec: &managev1.TaskSpec{
		Action: managev1.TaskAction_TASK_ACTION_MOVE, Queue: "q", State: pb.JobState_JOB_STATE_BURIED,
		ToOrigin: true, Strict: true, JobsPerSecond: 100_000,
	}}))
	ended, err = f.hf.WaitForTask(f.ctx, doomed.Id)
	is(t, err, holdfast.ErrTaskFailed, ended.Error)
}
