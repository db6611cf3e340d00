package holdfast_test

import (
	"context"
	"errors"
	"log/slog"
	"sync"
	"testing"
	"time"

	"google.golang.org/protobuf/types/known/durationpb"

	"holdfast.example/holdfast"
	pb "holdfast.example/holdfast/api/holdfastv1"
)

var beyondTTL = jobOptions{holdfast.Delay(2 * time.Hour), holdfast.TTL(time.Hour)}

type mailWithLog struct {
	To  string
	Log *slog.Logger
}

// logged returns the fixture with a new client, and that client's log.
func (f fixture) logged(options ...holdfast.ClientOption) (fixture, *logBuffer) {
	log := &logBuffer{}
	f.hf = f.node.Client(
		append(options, holdfast.WithLogger(log.logger()), holdfast.WithTimeout(patience))...)
	return f, log
}

func isRejected(t testing.TB, err error, code string) {
	t.Helper()
	is(t, err, holdfast.ErrWarningRejected, "["+code+"]")
	if failure, ok := errors.AsType[*holdfast.Error](err); ok {
		equal(t, failure.Warning, code)
	}
}

// Neither Connect nor JobSpec opens a connection.
func TestWarningOptionsOverrideTheEnvironment(t *testing.T) {
	try := func(options ...holdfast.ClientOption) error {
		hf, err := holdfast.Connect("127.0.0.1", append(options, quiet)...)
		if err == nil {
			defer hf.Close()
			_, err = hf.JobSpec(t.Context(), 1, holdfast.Delay(600))
		}
		return err
	}
	t.Setenv("HOLDFAST_WARNINGS", " Error ")
	isRejected(t, try(), "tiny_duration")
	_, err := holdfast.NewJobSpec(1, holdfast.Delay(600))
	isRejected(t, err, "tiny_duration")
	is(t, try(holdfast.WithWarnings(holdfast.WarningsWarn)), nil)
	is(t, try(holdfast.WithSilenceWarnings("later", "tiny_duration")), nil)
	is(t, try(holdfast.WithWarnings("off")), holdfast.ErrInvalid, "warn or error")
	t.Setenv("HOLDFAST_SILENCE_WARNINGS", "later, TINY_DURATION,")
	is(t, try(), nil)
	isRejected(t, try(holdfast.WithSilenceWarnings()), "tiny_duration")
	t.Setenv("HOLDFAST_WARNINGS", "off")
	is(t, try(), holdfast.ErrInvalid, "HOLDFAST_WARNINGS", "warn or error")
}

func TestServerRejectsOnlyTheGuiltyOfConcurrentEnqueues(t *testing.T) {
	f, _ := start(t).logged()
	var callers sync.WaitGroup
	for range 50 {
		callers.Go(func() {
			_, err := f.hf.Enqueue(f.ctx, "q", 1, beyondTTL...)
			isRejected(t, err, "delay_beyond_ttl")
		})
		callers.Go(func() {
			_, err := f.hf.Enqueue(f.ctx, "q", 1)
			is(t, err, nil)
		})
	}
	callers.Wait()
	equal(t, f.queue().Counts.TotalEnqueued, 50)
}

func TestGuardAppliesOnAUsersOwnStream(t *testing.T) {
	send := func(f fixture) error {
		stream := must(f.hf.API().EnqueueStream(f.ctx))
		jobs := []*pb.JobSpec{must(holdfast.NewJobSpec(1, beyondTTL...))}
		is(t, stream.Send(&pb.EnqueueStreamRequest{Queue: "q", Jobs: jobs}), nil)
		for {
			if got := must(stream.Recv()).Acknowledgements; len(got) > 0 {
				return holdfast.ErrorOf(got[0].Results[0].Error)
			}
		}
	}
	f, log := start(t).logged(holdfast.WithAccept("delay_beyond_ttl"))
	is(t, send(f), nil)
	equal(t, log.count("WARN"), 0)
	f, _ = f.logged()
	isRejected(t, send(f), "delay_beyond_ttl")
}

func TestUnsetBackoffInheritsAndZeroDoesNot(t *testing.T) {
	f := start(t)
	f.configure(&pb.Queue{RetryPolicy: &pb.RetryPolicy{MaxAttempts: 3}})
	equal(t, f.queue().RetryPolicy.BackoffMin.AsDuration(), time.Second)
	for _, change := range []func(*pb.RetryPolicy){
		func(policy *pb.RetryPolicy) { policy.BackoffMin = durationpb.New(0) },
		func(policy *pb.RetryPolicy) { policy.MaxAttempts = 4 },
	} {
		is(t, f.hf.UpdateRetryPolicy(f.ctx, "q", change), nil)
		equal(t, f.queue().RetryPolicy.BackoffMin.AsDuration(), 0)
	}
}

func TestLongerTTLReachesWaitingJobs(t *testing.T) {
	f, _ := start(t).logged(strict)
	f.configure(&pb.Queue{Ttl: durationpb.New(time.Hour)})
	f.add(1, holdfast.DedupKey("key"))
	f.configure(&pb.Queue{Ttl: durationpb.New(9 * time.Hour)})
	f.await(func() bool {
		return time.Until(must(f.hf.GetJobByKey(f.ctx, "q", "key")).ExpireTime.AsTime()) > 8*time.Hour
	})
}

func TestKickReportsTheDoublesThatItSkips(t *testing.T) {
	f, log := start(t).logged()
	for _, key := range []string{"taken", "free"} {
		f.add(1, holdfast.DedupKey(key), holdfast.DedupWindow(time.Millisecond))
		is(t, f.reserve().Bury(f.ctx, errors.New("bad")), nil)
	}
	f.await(func() bool {
		return !must(f.hf.Enqueue(f.ctx, "q", 2, holdfast.DedupKey("taken"))).Duplicate
	})
	f.add(3, holdfast.Delay(time.Hour))
	equal(t, must(f.hf.Kick(f.ctx, "q", 5)), 1)
	equal(t, log.count("1 job stays buried."), 1)
	equal(t, []uint64{f.queue().Counts.Buried, f.queue().Counts.Delayed}, []uint64{1, 1})
}

func TestDedupScopeIsSentOnlyIfItIsNamed(t *testing.T) {
	key, window := holdfast.DedupKey("key"), holdfast.DedupWindow(time.Hour)
	equal(t, must(holdfast.NewJobSpec(1, key, window)).DedupScope,
		pb.DedupScope_DEDUP_SCOPE_UNSPECIFIED)
	equal(t, must(holdfast.NewJobSpec(1, key, holdfast.DedupInWindow())).DedupScope,
		pb.DedupScope_DEDUP_SCOPE_WINDOW)
}

func TestGroupLimitOfZeroNeedsAcceptance(t *testing.T) {
	rate := func(jobs int) holdfast.GroupOption {
		return holdfast.GroupMaxRate(holdfast.Rate{Jobs: jobs})
	}
	rejecting, _ := start(t).logged()
	for _, limit := range []func(int) holdfast.GroupOption{holdfast.GroupMaxReserved, rate} {
		_, err := rejecting.hf.UpdateGroup(rejecting.ctx, "q", "g", limit(0))
		isRejected(t, err, "zero_is_unlimited")
		unlimited := must(rejecting.hf.UpdateGroup(t.Context(), "q", "g", limit(holdfast.Unlimited)))
		f, log := rejecting.logged(holdfast.WithAccept("zero_is_unlimited"))
		zero := must(f.hf.UpdateGroup(f.ctx, "q", "other", limit(0)))
		equal(t, log.count("WARN"), 0)
		equal(t, unlimited.Overrides.String(), zero.Overrides.String())
	}
}

func TestGroupLimitThatWasReadCanBeSentBack(t *testing.T) {
	first := start(t)
	must(first.hf.UpdateGroup(first.ctx, "q", "g", holdfast.GroupMaxReserved(holdfast.Unlimited),
		holdfast.GroupMaxRate(holdfast.Rate{Jobs: holdfast.Unlimited})))
	f, _ := first.logged(strict)
	var saved *pb.GroupOverrides
	for group, err := range f.hf.Groups(f.ctx, "q", holdfast.GroupFilter{}) {
		saved = must(group, err).Overrides
	}
	must(f.hf.UpdateGroup(f.ctx, "q", "g", holdfast.GroupMaxReserved(1)))
	must(f.hf.UpdateGroup(f.ctx, "q", "g", holdfast.GroupMaxReserved(int(*saved.MaxReserved)),
		holdfast.GroupMaxRate(holdfast.Rate{Jobs: int(saved.MaxRate.Jobs)})))
}

func TestFieldWithoutAJSONFormIsSentWithAWarning(t *testing.T) {
	rejecting, _ := start(t).logged(strict)
	for field, data := range map[string]any{
		"Log":   mailWithLog{"anna", slog.Default()},
		"Cause": struct{ Cause error }{errors.New("x")},
		"Zone":  []struct{ Zone *time.Location }{{time.UTC}},
		"error": map[string]any{"to": "anna", "error": errors.New("x")},
	} {
		_, err := rejecting.hf.Enqueue(rejecting.ctx, "q", data)
		isRejected(t, err, "field_not_encoded")
		for _, codec := range []holdfast.Codec{holdfast.JSON{}, holdfast.TypedJSON{}} {
			f, log := rejecting.logged(holdfast.WithCodec(codec))
			f.add(mailWithLog{To: "anna"})
			equal(t, log.count("WARN"), 0)
			f.add(data)
			equal(t, log.count("queue q: JSON writes {} for the field "+field+" of "), 1)
		}
	}
	equal(t, rejecting.queue().Counts.TotalEnqueued, 16)
}

func TestNoWarningRejectsTheEndOfAJob(t *testing.T) {
	f, log := start(t).logged(strict)
	mail := mailWithLog{"anna", slog.Default()}
	f.work(holdfast.WorkerOptions{}, func(ctx context.Context, job *intJob) error {
		job.SetResult(mail)
		return job.FollowUp(ctx, "next", mail, holdfast.Delay(600))
	})
	equal(t, must(holdfast.EnqueueAndWait[mailWithLog](f.ctx, f.hf, "q", 1)).To, "anna")
	equal(t, log.count("[field_not_encoded]"), 2)
	equal(t, log.count("[tiny_duration]"), 1)
}

func TestStepThatWouldLoseAFieldBuriesItsJob(t *testing.T) {
	step := func(context.Context) (any, error) { return mailWithLog{"a", slog.Default()}, nil }
	f := start(t)
	got, _ := f.outcome("q", 1, holdfast.WorkerOptions{}, func(ctx context.Context, j *intJob) error {
		_, err := holdfast.Step(ctx, j, "step", step)
		return err
	})
	equal(t, got, holdfast.Buried)
}
