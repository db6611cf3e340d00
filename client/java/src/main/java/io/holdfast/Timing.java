package io.holdfast;

import io.holdfast.StepRows.Position;
import io.holdfast.v1.Step;
import io.holdfast.v1.StepKind;
import java.time.Duration;
import java.time.Instant;
import java.util.List;

/** A sleep, a timer, or the timeout of a call or receive. */
final class Timing extends Awaitable {
  /** Has the delay or the due time. Its kind is SLEEP or TIMER. */
  final Step plan;

  Timing(StepRows rows, Step plan) {
    super(rows, plan.getName());
    this.plan = plan;
  }

  static Step.Builder after(Duration length) {
    Duration cut = Times.clamp(Checks.present(length, "length"), Duration.ZERO, Times.LONGEST);
    return Step.newBuilder().setKind(StepKind.STEP_KIND_TIMER).setDelay(Times.toProto(cut));
  }

  static Step.Builder at(Instant time) {
    return Checks.present(time, "time").getEpochSecond() < 1 ? after(Duration.ZERO)
        : Step.newBuilder().setKind(StepKind.STEP_KIND_TIMER).setDueTime(Times.toProto(time));
  }

  static Step.Builder sleep(Duration length) {
    return after(length).setKind(StepKind.STEP_KIND_SLEEP);
  }

  @Override
  Position endedAt() {
    StepRows.Stored step = rows.get(name);
    if (step.due == null) {
      return step.ended;
    }
    return step.end != null || step.due.micros() <= rows.now ? step.due : null;
  }

  @Override
  List<Step> deliver() {
    if (rows.get(name).end == null) {
      rows.pend(StepRows.row(StepKind.STEP_KIND_FIRED, name));
    }
    return List.of();
  }

  @Override
  void start(Outgoing out) {
    keepIf(!cancelled, out);
  }

  /** Starts the timer if it is needed, and otherwise cancels it. */
  void keepIf(boolean needed, Outgoing out) {
    StepRows.Stored step = rows.get(name);
    if (needed && !step.hasBegun()) {
      out.timers.add(plan.toBuilder().setKind(StepKind.STEP_KIND_TIMER).build());
    } else if (!needed && step.due != null && step.end == null && !step.cancelled) {
      rows.pend(StepRows.row(StepKind.STEP_KIND_CANCEL, name));
    }
  }

  @Override
  void needs(Outgoing out) {
    if (rows.get(name).due != null && !hasEnded()) { // A new timer wakes the job by itself.
      out.wakeAt(rows.get(name).due.micros());
    }
  }
}
