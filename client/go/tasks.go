package holdfast

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"time"

	"holdfast.example/holdfast/api/managev1"
)

const jobsPerSecondMax = 100_000

var (
	// ErrTaskFailed means that the awaited task could not continue.
	ErrTaskFailed = errors.New("holdfast: the task failed")
	// ErrTaskCancelled means that the awaited task was cancelled.
	ErrTaskCancelled = errors.New("holdfast: the task was cancelled")
)

// TaskState says whether a [Task] has ended, and how.
type TaskState string

// The states of a task.
const (
	TaskRunning   TaskState = "running"
	TaskDone      TaskState = "done"
	TaskCancelled TaskState = "cancelled"
	TaskFailed    TaskState = "failed"
)

// Task describes a change of many jobs. It runs in the cluster, so it outlasts its caller and the
// loss of a node. After a failover, its counts may be slightly too low.
type Task struct {
	ID        string
	State     TaskState
	Action    string // "move", "send_back", "retry" or "delete".
	Queue     string
	JobState  JobState
	Target    string // Of [Client.MoveJobs].
	Creator   string
	CreatedAt time.Time
	EndedAt   time.Time // Zero while it runs.

	Total   int // The jobs to examine, as estimated at the start.
	Scanned int
	Changed int
	Skipped int    // Matching jobs that someone else took first, or that the task had to leave.
	Error   string // Why it failed or, while it runs, why it waits.
	Warning string // For example, why it has left jobs in the queue.
}

// A TaskOption is a [JobFilter], [InState], [OnlyIDs] or [JobsPerSecond]. An option that is nil or
// invalid fails the call with [ErrInvalid], and no task starts.
type TaskOption interface{ applyTo(*taskPlan) error }

type taskPlan struct {
	spec    *managev1.TaskSpec
	states  []JobState
	filters []JobFilter
}

type planOption func(*taskPlan) error

func (option planOption) applyTo(p *taskPlan) error { return option(p) }

func (filter JobFilter) applyTo(p *taskPlan) error {
	p.filters = append(p.filters, filter)
	return nil
}

// InState selects the jobs in another state than the call's default. A task has one state:
// [StateBuried], [StateDelayed] or [StateReady].
func InState(state JobState) TaskOption {
	return planOption(func(p *taskPlan) error { p.states = append(p.states, state); return nil })
}

// OnlyIDs limits a task to 1 to 1,000 jobs. They must also have its state and match its filters.
func OnlyIDs(ids ...uint64) TaskOption {
	ids = slices.Clone(ids)
	return planOption(func(p *taskPlan) error {
		if len(ids) == 0 || p.spec.JobIds != nil {
			return invalid("ids", "must not be empty or given twice")
		}
		p.spec.JobIds = ids
		return nil
	})
}

// JobsPerSecond limits the pace of a task, from 1 to 100,000. Default: 5,000.
func JobsPerSecond(jobs int) TaskOption {
	return planOption(func(p *taskPlan) error {
		if jobs < 1 || jobs > jobsPerSecondMax {
			return invalid("jobs_per_second", "is %d, but must be from 1 to %d", jobs, jobsPerSecondMax)
		}
		p.spec.JobsPerSecond = uint32(jobs)
		return nil
	})
}

// MoveJobs starts a task that moves a queue's buried jobs, or those [InState], to the target queue.
// Each job arrives exactly once, with a new id and without failures.
//
// Like the other tasks, it needs the permission manage, starts once despite retries, and changes
// only the jobs that match at its start. The call returns at once: see [Client.WaitForTask].
func (c *Client) MoveJobs(
	ctx context.Context, queue, target string, options ...TaskOption,
) (Task, error) {
	return c.startTask(ctx, StateBuried, options, &managev1.TaskSpec{
		Action: managev1.TaskAction_TASK_ACTION_MOVE, Queue: queue, TargetQueue: target,
	})
}

// SendBackJobs starts a task that moves a queue's ready dead letters, or those [InState], back to
// the queues that they came from. It skips other jobs.
func (c *Client) SendBackJobs(
	ctx context.Context, queue string, options ...TaskOption,
) (Task, error) {
	return c.startTask(ctx, StateReady, options, &managev1.TaskSpec{
		Action: managev1.TaskAction_TASK_ACTION_MOVE, Queue: queue, ToOrigin: true,
	})
}

// RetryJobs starts a task that makes a queue's buried jobs, or those [InState], ready.
func (c *Client) RetryJobs(ctx context.Context, queue string, options ...TaskOption) (Task, error) {
	return c.startTask(ctx, StateBuried, options, &managev1.TaskSpec{
		Action: managev1.TaskAction_TASK_ACTION_RETRY, Queue: queue,
	})
}

// DeleteMatchingJobs starts a task that deletes a queue's jobs in one state.
func (c *Client) DeleteMatchingJobs(
	ctx context.Context, queue string, state JobState, options ...TaskOption,
) (Task, error) {
	return c.startTask(ctx, state, append([]TaskOption{InState(state)}, options...),
		&managev1.TaskSpec{Action: managev1.TaskAction_TASK_ACTION_DELETE, Queue: queue})
}

func (c *Client) startTask(
	ctx context.Context, state JobState, options []TaskOption, spec *managev1.TaskSpec,
) (_ Task, err error) {
	plan := taskPlan{spec: spec}
	for _, option := range options {
		if option == nil {
			return Task{}, invalid("option", "is nil")
		}
		if err := option.applyTo(&plan); err != nil {
			return Task{}, err
		}
	}
	if states := slices.Compact(plan.states); len(states) > 1 {
		return Task{}, invalid("state", "is given as %q, but a task has only one", states)
	} else if len(states) == 1 {
		state = states[0]
	}
	if spec.State, err = state.message(); err != nil {
		return Task{}, err
	}
	if spec.Filter, err = filterOf(plan.filters); err != nil {
		return Task{}, err
	}
	return taskOf(c.Manage().StartTask(ctx, &managev1.StartTaskRequest{Spec: spec}))
}

// WaitForTask returns a task when it has ended. Unless it is done, the error is [ErrTaskFailed] or
// [ErrTaskCancelled]. The wait also ends with ctx, or when no node has answered for 5 minutes, and
// then the task goes on. With any error, the result is the task's last known state.
func (c *Client) WaitForTask(ctx context.Context, id string) (last Task, _ error) {
	for rounds, answered := 1, time.Now(); ; rounds++ {
		current, err := c.GetTask(ctx, id)
		isOutage := errors.Is(err, ErrUnavailable) && ctx.Err() == nil
		if err == nil {
			last, answered = current, time.Now()
		} else if !isOutage || time.Since(answered) > outageMax {
			return last, err
		}
		switch last.State {
		case TaskDone:
			return last, nil
		case TaskFailed:
			return last, fmt.Errorf("%w: %s (task %s)", ErrTaskFailed, last.Error, id)
		case TaskCancelled:
			return last, fmt.Errorf("%w after %d jobs (task %s)", ErrTaskCancelled, last.Changed, id)
		}
		if !sleep(ctx, pause(rounds)) {
			return last, fmt.Errorf("holdfast: stopped waiting for task %s: %w", id, ctx.Err())
		}
	}
}

// GetTask returns a task, or else [ErrNotFound].
func (c *Client) GetTask(ctx context.Context, id string) (Task, error) {
	return taskOf(c.Manage().GetTask(ctx, &managev1.GetTaskRequest{Id: id}))
}

// ListTasks returns the latest 100 tasks, newest first.
func (c *Client) ListTasks(ctx context.Context) (tasks []Task, _ error) {
	response, err := c.Manage().ListTasks(ctx, &managev1.ListTasksRequest{})
	for _, message := range response.GetTasks() {
		one, _ := taskOf(message, nil)
		tasks = append(tasks, one)
	}
	return tasks, err
}

// CancelTask stops a task, and undoes nothing. A task that has ended stays as it is.
func (c *Client) CancelTask(ctx context.Context, id string) (Task, error) {
	return taskOf(c.Manage().CancelTask(ctx, &managev1.CancelTaskRequest{Id: id}))
}

func taskOf(m *managev1.Task, err error) (Task, error) {
	if err != nil {
		return Task{}, err
	}
	state := TaskState(wordOf(m.State, "TASK_STATE_"))
	if state == "unknown" { // The API defines newer states as running.
		state = TaskRunning
	}
	action := wordOf(m.Spec.GetAction(), "TASK_ACTION_")
	if m.Spec.GetToOrigin() {
		action = "send_back"
	}
	return Task{
		ID: m.Id, State: state, Action: action,
		Queue: m.Spec.GetQueue(), JobState: JobState(wordOf(m.Spec.GetState(), "JOB_STATE_")),
		Target:  m.Spec.GetTargetQueue(),
		Creator: m.Creator, CreatedAt: timeOf(m.CreateTime), EndedAt: timeOf(m.EndTime),
		Total: int(m.TotalJobs), Scanned: int(m.ScannedJobs),
		Changed: int(m.ChangedJobs), Skipped: int(m.SkippedJobs),
		Error: m.Error, Warning: m.Warning,
	}, nil
}
