package io.holdfast;

import io.holdfast.StepRows.Position;
import io.holdfast.v1.Child;
import io.holdfast.v1.JobOutcome;
import io.holdfast.v1.Step;
import io.holdfast.v1.StepKind;
import java.util.ArrayList;
import java.util.List;

/** One call or map. */
final class Calling extends Awaitable {
  final List<Child> children = new ArrayList<>();

  private final int window; // The most children that may be open, or 0.

  Calling(StepRows rows, String name, int window) {
    super(rows, name);
    this.window = window;
  }

  /** Returns whether the job must wait for it, and fails with it. */
  boolean counts() {
    return !lost && !cancelled;
  }

  int open() {
    return (int) children.stream().filter(child -> stored(child).isOpenCall()).count();
  }

  int unsent() {
    return cancelled ? 0 : (int) children.stream().filter(one -> !stored(one).hasBegun()).count();
  }

  List<ChildFailedException> failures() {
    var failures = new ArrayList<ChildFailedException>();
    for (Child child : children) {
      StepRows.Stored step = stored(child);
      if (cancelled && !step.hasBegun()) {
        var end = StepRows.row(StepKind.STEP_KIND_END, child.getStep())
            .setOutcome(JobOutcome.JOB_OUTCOME_CANCELLED);
        failures.add(new ChildFailedException(end.build(), child.getQueue(), false));
      } else if (step.end != null && ChildFailedException.isFailure(step.end)) {
        failures.add(
            new ChildFailedException(step.end, child.getQueue(), timesOutBefore(step.ended)));
      }
    }
    return failures;
  }

  @Override
  Position endedAt() {
    Position last = Position.FIRST;
    for (Child child : children) {
      StepRows.Stored step = stored(child);
      Position end = cancelled && !step.hasBegun() ? Position.LAST : step.ended;
      if (end == null) {
        return null;
      }
      last = last.isBefore(end) ? end : last;
    }
    return last;
  }

  @Override
  List<Step> deliver() {
    return children.stream().map(child -> stored(child).end).toList();
  }

  void resend(Outgoing out) {
    children.stream().filter(one -> one.getResend() && stored(one).end == null).forEach(out::add);
  }

  @Override
  void start(Outgoing out) {
    int open = open();
    boolean timedOut = open > 0 && !cancelled && timesOutBefore(Position.LAST);
    if (timedOut) {
      timeout.deliver();
    }
    for (Child child : children) {
      StepRows.Stored step = stored(child);
      if (step.isOpenCall() && (cancelled || timedOut)) {
        out.cancel(step.call);
      } else if (!step.hasBegun() && !cancelled && (window == 0 || open < window)) {
        open += out.add(child) ? 1 : 0;
      }
    }
    if (timeout != null) {
      timeout.keepIf(open > 0 && !cancelled, out);
    }
  }

  @Override
  void needs(Outgoing out) {
    out.wakeAfter(open());
  }

  /** Adds the wakes that it needs even if the handler does not wait for it. */
  void needsUnasked(Outgoing out) {
    if (timeout != null && !cancelled && open() > 0) {
      timeout.needs(out);
    }
    if (unsent() > 0 && (window > 0 || open() > 0)) {
      out.wakeAfter(window > 0 ? 1 : open());
    }
  }

  private StepRows.Stored stored(Child child) {
    return rows.get(child.getStep());
  }
}
