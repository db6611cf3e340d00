package holdfast_test

import (
	"errors"
	"fmt"
	"iter"
	"math"
	"strings"
	"testing"
	"time"

	"holdfast.example/holdfast"
	pb "holdfast.example/holdfast/api/holdfastv1"
)

func startBuried(s *pb.JobSpec) error { s.Buried = true; return nil }

func (f fixture) addCopies(count int, options ...holdfast.JobOption) {
	must(f.hf.EnqueueMany(f.ctx, "q", holdfast.Items(make([]int, count)...), options...))
}

func (f fixture) info() *holdfast.QueueInfo { return must(f.hf.GetQueue(f.ctx, "q")) }

// listed returns the data of the matching jobs.
func (f fixture) listed(
	queue string, state holdfast.JobState, filters ...holdfast.JobFilter,
) (all []int) {
	for job, err := range f.hf.ListJobs(f.ctx, queue, state, filters...) {
		var data int
		is(f, must(job, err).Decode(&data), nil)
		all = append(all, data)
	}
	return all
}

func errorOf[T any](_ T, err error) error { return err }

func lastError[T any](items iter.Seq2[T, error]) (last error) {
	for _, last = range items {
	}
	return last
}

func TestJobShowsItsFailuresAndItsResult(t *testing.T) {
	f := start(t)
	id := f.add(Report{3}, holdfast.Group("g"), holdfast.Priority(7),
		holdfast.KeepFinished(time.Hour))
	var report Report
	is(t, must(f.hf.GetJob(f.ctx, id)).DecodeResult(&report), holdfast.ErrInvalid, "is ready")
	is(t, f.reserve().Bury(f.ctx, errors.New("no paper")), nil)

	job := must(f.hf.GetJob(f.ctx, id))
	equal(t, []any{job.State, job.Group, job.Priority, job.BuriedReason, job.FinishedAt.IsZero()},
		[]any{holdfast.StateBuried, "g", uint32(7), "worker", true})
	equal(t, job.FailureRecords[0].Cause+": "+job.FailureRecords[0].Message, "buried: no paper")
	is(t, job.Decode(&report), nil)
	equal(t, report, Report{3})
	is(t, job.Decode(report), holdfast.ErrInvalid, "pointer")
	is(t, job.DecodeResult(&report), holdfast.ErrJobFailed, "no paper")

	is(t, f.hf.KickJob(f.ctx, id), nil)
	is(t, f.reserve().Delete(f.ctx, Report{4}), nil)
	job = must(f.hf.GetJob(f.ctx, id))
	is(t, job.DecodeResult(&report), nil)
	equal(t, []any{job.State, job.Outcome, report}, []any{holdfast.StateFinished, "done", Report{4}})
	is(t, f.hf.KickJob(f.ctx, id), holdfast.ErrNotFound)
	is(t, errorOf(f.hf.GetJob(f.ctx, id+1)), holdfast.ErrNotFound)
}

func TestListsFollowPagesAndFilters(t *testing.T) {
	f := start(t)
	f.addCopies(250)
	f.add(1, holdfast.Group("g"), holdfast.Attribute("to", "anna"))
	f.add(2, holdfast.Group("g"))
	is(t, f.hf.CancelJob(f.ctx, f.add(3)), nil)
	ready := holdfast.StateReady
	equal(t, len(f.listed("q", ready)), 252)
	equal(t, f.listed("q", ready, holdfast.InGroup("g")), []int{1, 2})
	equal(t, f.listed("q", ready, holdfast.InGroup("g"), holdfast.BodyContains("2")), []int{2})
	equal(t, f.listed("q", ready, holdfast.HasAttribute("to", "anna")), []int{1})
	equal(t, f.listed("q", ready, holdfast.InBatch("b")), nil)
	equal(t, f.listed("q", holdfast.StateFinished, holdfast.HasOutcome("cancelled")), []int{3})
	equal(t, f.listed("q", holdfast.StateFinished, holdfast.HasOutcome("done")), nil)
	is(t, lastError(f.hf.ListJobs(f.ctx, "q", "dead")), holdfast.ErrInvalid, "dead")
	is(t, lastError(f.hf.ListJobs(f.ctx, "q", ready, holdfast.InGroup(""))), holdfast.ErrInvalid)
	is(t, lastError(f.hf.ListJobs(f.ctx, "missing", ready)), holdfast.ErrNotFound)

	for _, queue := range []string{"mail.b", "mail.a"} {
		must(f.hf.Enqueue(f.ctx, queue, 1))
	}
	var queues []string
	for queue, err := range f.hf.ListQueues(f.ctx, "mail.") {
		queues = append(queues, fmt.Sprint(must(queue, err).Name, queue.Ready))
	}
	equal(t, queues, []string{"mail.a1", "mail.b1"})
}

func TestPausedQueueHandsOutNothing(t *testing.T) {
	f := start(t)
	is(t, f.hf.PauseQueue(f.ctx, "q", &holdfast.PauseOptions{Duration: 60}), holdfast.ErrInvalid)
	is(t, f.hf.PauseQueue(f.ctx, "q", &holdfast.PauseOptions{Duration: time.Hour, Reason: "x"}), nil)
	id, info := f.add(1), f.info()
	equal(t, []any{info.Paused, info.PauseReason, info.ResumeAt.IsZero()}, []any{true, "x", false})
	briefly := &holdfast.ReserveOptions{Wait: 20 * time.Millisecond}
	equal(t, must(f.hf.Reserve(f.ctx, briefly, "q")), nil)
	is(t, f.hf.ResumeQueue(f.ctx, "q"), nil)
	equal(t, f.reserve().ID, id)
}

func TestKickPurgeAndDeleteCountTheirJobs(t *testing.T) {
	f := start(t)
	f.addCopies(2001, startBuried)
	f.addCopies(3, holdfast.Delay(time.Hour))
	is(t, errorOf(f.hf.Kick(f.ctx, "q", 0)), holdfast.ErrInvalid)
	equal(t, must(f.hf.Kick(f.ctx, "q", 1)), 1)
	equal(t, must(f.hf.Kick(f.ctx, "q", math.MaxInt)), 2000)
	equal(t, must(f.hf.Kick(f.ctx, "q", 1)), 0) // The delayed jobs stay.
	equal(t, must(f.hf.KickDelayed(f.ctx, "q", 1)), 1)

	is(t, errorOf(f.hf.PurgeQueue(f.ctx, "q", "")), holdfast.ErrInvalid)
	equal(t, must(f.hf.PurgeQueue(f.ctx, "q", holdfast.StateDelayed)), 2)
	equal(t, must(f.hf.PurgeQueue(f.ctx, "q")), 2002)
	f.add(1)
	equal(t, must(f.hf.DeleteQueue(f.ctx, "q")), 1)
	is(t, errorOf(f.hf.GetQueue(f.ctx, "q")), holdfast.ErrNotFound)
}

func TestPushUpdateChangesOnlyWhatItSets(t *testing.T) {
	f := start(t)
	update := func(u holdfast.PushUpdate) *holdfast.PushInfo {
		return must(f.hf.UpdatePush(f.ctx, "q", u))
	}
	match := map[string]holdfast.Match{"to": {Values: []string{"anna"}}}
	first := update(holdfast.PushUpdate{
		Subscribers: []holdfast.Subscriber{{Queue: "copy", Match: match}},
		Timeout:     new(time.Minute), SendAttributes: new(true), NoRetryStatuses: []int{410},
	})
	equal(t, strings.HasPrefix(first.Secrets[0], "whsec_"), true)
	equal(t, update(holdfast.PushUpdate{}), first)
	equal(t, must(f.hf.GetPush(f.ctx, "q", &holdfast.GetPushOptions{ShowSecrets: true})), first)
	f.add(1, holdfast.Attribute("to", "anna"))
	equal(t, len(must(f.hf.Reserve(f.ctx, &holdfast.ReserveOptions{Wait: patience}, "copy"))), 1)

	update(holdfast.PushUpdate{SendAttributes: new(false), Unicast: new(true), FixedPace: new(true)})
	push := must(f.hf.GetPush(f.ctx, "q", nil))
	equal(t, []any{push.SendAttributes, push.Unicast, push.Timeout, push.NoRetryStatuses},
		[]any{false, true, time.Minute, []int{410}})
	equal(t, []bool{first.FixedPace, push.FixedPace}, []bool{false, true})
	equal(t, push.Subscribers[0].Match, match)
	equal(t, push.Secrets, nil)
	is(t, errorOf(f.hf.UpdatePush(f.ctx, "q", holdfast.PushUpdate{Concurrency: new(-1)})),
		holdfast.ErrInvalid, "concurrency")
	is(t, f.hf.DeletePush(f.ctx, "q"), nil)
	equal(t, must(f.hf.GetPush(f.ctx, "q", nil)), nil)
}
