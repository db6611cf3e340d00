package holdfast_test

import (
	"context"
	"errors"
	"strings"
	"testing"
	"time"

	"holdfast.example/holdfast"
	pb "holdfast.example/holdfast/api/holdfastv1"
)

// deployment is a workflow whose code a test replaces between two drains.
type deployment struct {
	*flows
	code func(context.Context, *intJob) error
}

func startDeployment(t *testing.T) *deployment {
	d := &deployment{flows: startFlows(t)}
	d.code = d.withPatch
	on(d.flows, "q", func(ctx context.Context, job *intJob) (int, error) {
		return 0, d.code(ctx, job)
	})
	return d
}

// withPatch waits for a message after its check.
func (d *deployment) withPatch(ctx context.Context, job *intJob) error {
	if !must(holdfast.Patched(ctx, job, "fraud")) {
		return d.withoutPatch(ctx, job)
	}
	return d.checks(ctx, job)
}

func (d *deployment) checks(ctx context.Context, job *intJob) error {
	_ = d.act(ctx, job, "check", 0)
	_, err := holdfast.Receive[int](ctx, job, "go").Result()
	return err
}

func (d *deployment) withoutPatch(ctx context.Context, job *intJob) error {
	return d.act(ctx, job, "pay", 0)
}

// entered returns a ready job that has entered the patch.
func (d *deployment) entered() uint64 {
	id := d.root(1)
	d.drainNow()
	must(d.hf.Send(d.ctx, holdfast.Message{JobID: id, Name: "go", Data: 1}))
	return id
}

func TestRunThatSkipsAPatchStartsNothing(t *testing.T) {
	t.Parallel()
	for _, name := range []string{"step", "call", "sleep", "restart", "return"} {
		t.Run(name, func(t *testing.T) {
			d := startDeployment(t)
			log, id := d.logged(), d.entered()
			before := d.peek(id).StepCount
			d.code = func(ctx context.Context, job *intJob) error {
				_ = holdfast.OnAbort(ctx, job, "clean", 1)
				switch name {
				case "step":
					_ = d.withoutPatch(ctx, job)
				case "call":
					holdfast.Call[int](ctx, job, "pay", 1)
				case "sleep":
					_ = holdfast.Sleep(ctx, job, day)
				case "restart":
					_ = holdfast.Restart(ctx, job, 2)
				}
				return nil
			}
			d.drainNow()
			job := d.peek(id)
			equal(t, job.State, pb.JobState_JOB_STATE_DELAYED)
			equal(t, []int{int(job.StepCount - before), len(job.FailureRecords)}, []int{1, 0})
			equal(t, log.count("patch_skipped"), 1)
			d.code = d.withPatch
			equal(t, d.drain(), drained{Done: 1})
			equal(t, d.runs["pay"], 0)
		})
	}
}

func TestSkippedPatchBuriesAfterAnHourAndAKickForgetsIt(t *testing.T) {
	d := startDeployment(t)
	id, begin := d.entered(), d.node.Now()
	d.code = func(context.Context, *intJob) error { return nil }
	equal(t, d.drain().Buried, 1)
	equal(t, d.node.Now().Sub(begin).Round(10*time.Minute), time.Hour)
	equal(t, d.runs["q"] < 75, true)
	equal(t, strings.HasSuffix(d.lastFailure(id).Message, " --step patched:fraud"), true)
	d.kick(id)
	d.drainNow()
	equal(t, d.peek(id).State, pb.JobState_JOB_STATE_DELAYED) // A new hour has begun.
	d.drain()
	d.code = d.withoutPatch
	is(t, d.hf.KickStep(d.ctx, id, "patched:fraud"), nil)
	equal(t, d.drain(), drained{Done: 1})
	equal(t, d.runs["pay"], 1)
}

func TestRemovingOnlyTheCallOfPatchedIsSafe(t *testing.T) {
	d := startDeployment(t)
	log := d.logged()
	d.entered()
	d.code = d.checks
	equal(t, d.drainNow(), drained{Done: 1})
	equal(t, log.count("warning"), 0)
}

func TestCodeWithTheCallFollowsAJobThatBeganWithoutIt(t *testing.T) {
	d := startDeployment(t)
	log := d.logged()
	d.code = d.checks
	d.entered()
	d.code = d.withPatch
	equal(t, d.drainNow(), drained{Done: 1})
	equal(t, []int{d.runs["check"], d.runs["pay"], log.count("warning")}, []int{1, 0, 0})
}

func TestFlagThatOldCodeHasPassedDoublesNoStep(t *testing.T) {
	d := startDeployment(t)
	isNew := true
	d.code = func(ctx context.Context, job *intJob) error {
		charge := "charge"
		if isNew && must(holdfast.Patched(ctx, job, "flag")) {
			charge = "charge2"
		}
		for _, name := range []string{"reserve", charge} {
			_ = d.act(ctx, job, name, 0)
			if _, err := holdfast.Receive[int](ctx, job, "go").Result(); err != nil {
				return err
			}
		}
		return nil
	}
	id := d.entered()
	isNew = false
	d.drainNow()
	must(d.hf.Send(d.ctx, holdfast.Message{JobID: id, Name: "go", Data: 1}))
	isNew = true
	equal(t, d.drainNow().Buried, 1)
	is(t, d.hf.KickStep(d.ctx, id, "patched:flag"), nil)
	equal(t, d.drainNow(), drained{Done: 1})
	equal(t, []int{d.runs["charge"], d.runs["charge2"]}, []int{1, 0})
}

func TestOldJobStaysOldIfTheDeploymentAlsoRemovesAStep(t *testing.T) {
	t.Parallel()
	for name, fails := range map[string]bool{"new step": false, "failure": true} {
		t.Run(name, func(t *testing.T) {
			d := startDeployment(t)
			d.code = d.checks
			d.entered()
			d.code = func(ctx context.Context, job *intJob) error {
				if !must(holdfast.Patched(ctx, job, "other")) {
					return d.withoutPatch(ctx, job)
				} else if fails {
					return holdfast.Bury(context.DeadlineExceeded)
				}
				return d.act(ctx, job, "other", 0)
			}
			equal(t, d.drainNow(), drained{Done: 1})
			equal(t, []int{d.runs["other"], d.runs["pay"]}, []int{0, 1})
		})
	}
}

func TestWhatBeganBeforeAPatchIsNotItsFollower(t *testing.T) {
	d := startDeployment(t)
	on(d.flows, "child", func(context.Context, *intJob) (int, error) { return 0, nil })
	rest := d.withPatch
	d.code = func(ctx context.Context, job *intJob) error {
		if job.Data == 0 { // After a restart, the rows of calls have a suffix.
			return holdfast.Restart(ctx, job, 1)
		}
		holdfast.Timer(ctx, job, day)
		holdfast.Map[int](ctx, job, "child", []int{1, 2})
		holdfast.Call[int](ctx, job, "child", 3, holdfast.Timeout(day))
		holdfast.Receive[int](ctx, job, "other", holdfast.Timeout(day))
		return rest(ctx, job)
	}
	log, id := d.logged(), d.root(0)
	d.drainNow()
	must(d.hf.Send(d.ctx, holdfast.Message{JobID: id, Name: "go", Data: 1}))
	rest = d.withoutPatch
	d.drainNow()
	equal(t, []int{d.runs["pay"], log.count("patch_skipped")}, []int{0, 1})
	rest = d.checks
	equal(t, d.drain(), drained{Done: 1})
}

func TestStepWaitsForAGoroutineOnItsWayToThePatch(t *testing.T) {
	d := startDeployment(t)
	d.entered()
	d.code = func(ctx context.Context, job *intJob) error {
		return together(func() error { return d.act(ctx, job, "other", 0) }, func() error {
			time.Sleep(50 * time.Millisecond)
			return d.withPatch(ctx, job)
		})
	}
	equal(t, d.drainNow(), drained{Done: 1})
}

func TestErrorBeforeAPatchIsNotItsFollowerAndAKickRepeatsItsStep(t *testing.T) {
	d := startDeployment(t)
	rest := d.withPatch
	d.code = func(ctx context.Context, job *intJob) error {
		_ = errors.Is(d.act(ctx, job, "card", 1), errDeclined)
		return rest(ctx, job)
	}
	id := d.entered()
	rest = func(context.Context, *intJob) error { return nil }
	d.drainNow()
	is(t, d.hf.KickStep(d.ctx, id, "card"), nil)
	rest = d.withPatch
	equal(t, d.drainNow(), drained{Done: 1})
	equal(t, d.runs["card"], 2)
}
