package holdfast

import (
	"context"
	"time"

	"google.golang.org/protobuf/types/known/durationpb"
	"google.golang.org/protobuf/types/known/timestamppb"

	pb "holdfast.example/holdfast/api/holdfastv1"
)

// Sleep suspends the job for d, which is cut to between 0 and 3650 days. It returns [ErrSuspended],
// and nil once the sleep is over. Calls and timers go on meanwhile. Sleeps are numbered in their
// order, so goroutines need [SleepNamed].
func Sleep(ctx context.Context, job AnyJob, d time.Duration) error {
	_, err := startTimer(ctx, job, "Sleep", job.raw().lasting("Sleep", d)).Result()
	return err
}

// SleepNamed is like [Sleep], with a name as for a [Step].
func SleepNamed(ctx context.Context, job AnyJob, name string, d time.Duration) error {
	_, err := startTimer(ctx, job, "Sleep", job.raw().lasting("Sleep", d), StepName(name)).Result()
	return err
}

// Timer is like [Sleep], but does not wait. The cluster's clock measures it from the next step or
// suspension. An unfinished timer ends with the handler. Its only option is [StepName].
func Timer(
	ctx context.Context, job AnyJob, d time.Duration, options ...CallOption,
) *Future[struct{}] {
	return startTimer(ctx, job, "Timer", job.raw().lasting("Timer", d), options...)
}

// TimerAt is like [Timer], with a time within 3650 days. The time of the first run counts.
func TimerAt(
	ctx context.Context, job AnyJob, at time.Time, options ...CallOption,
) *Future[struct{}] {
	if at.Unix() < 1 {
		return Timer(ctx, job, 0, options...)
	}
	return startTimer(ctx, job, "Timer", &timer{at: timestamppb.New(at)}, options...)
}

// A timer is a sleep, a Timer, or the timeout of a call or receive.
type timer struct {
	eventState
	delay   *durationpb.Duration // Nil if at is set.
	at      *timestamppb.Timestamp
	isSleep bool
}

func (j *RawJob) lasting(function string, d time.Duration) *timer {
	j.client.warn(j.Queue, missingUnit(function, d))
	return &timer{delay: durationpb.New(min(max(d, 0), delayMax)), isSleep: function == "Sleep"}
}

func startTimer(
	ctx context.Context, job AnyJob, function string, t *timer, options ...CallOption,
) *Future[struct{}] {
	w, err := workflowOf(job, function)
	if err == nil {
		automatic, settings := "timer", settingsOf(options)
		if t.isSleep {
			automatic = "sleep"
		}
		w.mu.Lock()
		defer w.mu.Unlock()
		if t.eventState, err = w.beginEvent(ctx, function, automatic, settings); err == nil {
			w.events = append(w.events, t)
		}
	}
	return singleFuture[struct{}](job, t, err)
}

// timeoutOf returns nil without a timeout. The caller holds mu.
func (w *workflow) timeoutOf(name string, limit *time.Duration) (_ *timer, err error) {
	if limit == nil {
		return nil, nil
	}
	t := w.job.lasting("Timeout", *limit)
	t.w = w
	t.name, err = w.claim(name+timeoutSuffix, true)
	return t, err
}

// endedAt accepts nil, which never ends.
func (t *timer) endedAt() (position, bool) {
	if t == nil {
		return position{}, false
	}
	step := t.w.rows.steps[t.name]
	if step.timer == nil {
		return step.ended, step.end != nil
	}
	return step.due, step.end != nil || step.due.micros <= t.w.rows.now
}

func (t *timer) deliver() ([]*pb.Step, error) {
	fired := &pb.Step{Kind: pb.StepKind_STEP_KIND_FIRED, Name: t.name}
	if t.w.rows.steps[t.name].end == nil {
		t.w.rows.pend(fired)
	}
	return []*pb.Step{fired}, nil
}

func (t *timer) start(out *outgoing) { t.keepIf(!t.cancelled, out) }

// keepIf starts the timer if it is needed, and otherwise cancels it. It accepts nil.
func (t *timer) keepIf(needed bool, out *outgoing) {
	if t == nil {
		return
	}
	switch step := t.w.rows.steps[t.name]; {
	case step.end != nil:
	case needed && step.timer == nil:
		out.timers = append(out.timers, &pb.Step{
			Kind: pb.StepKind_STEP_KIND_TIMER, Name: t.name, Delay: t.delay, DueTime: t.at,
		})
	case !needed && step.timer != nil && !step.cancelled:
		t.w.rows.pend(&pb.Step{Kind: pb.StepKind_STEP_KIND_CANCEL, Name: t.name})
	}
}

// needs accepts nil. A timer that begins with the suspension wakes the job by itself.
func (t *timer) needs(wake *wakeNeeds) {
	if at, ended := t.endedAt(); !ended {
		wake.micros = leastSet(wake.micros, at.micros)
	}
}
