package io.holdfast;

import io.holdfast.v1.AddStepsRequest;
import io.holdfast.v1.Child;
import io.holdfast.v1.ChildRef;
import io.holdfast.v1.CompleteMode;
import io.holdfast.v1.CompleteRequest;
import io.holdfast.v1.JobProgress;
import io.holdfast.v1.Step;
import io.holdfast.v1.StepKind;
import io.holdfast.v1.Wait;
import java.util.ArrayList;
import java.util.LinkedHashSet;
import java.util.List;
import java.util.Set;
import java.util.TreeSet;

/** Turns the state of a run into one request. It needs the workflow's lock. */
final class Outgoing {
  private static final long LONG_AGO_MICROS = 1; // It makes the job ready at once.
  private static final int NOTED_MESSAGES_MAX = 10;

  final List<Step> timers = new ArrayList<>();
  /** The names of the awaited messages. */
  final Set<String> messages = new TreeSet<>();

  private final Workflow workflow;
  private final StepRows rows;
  private final boolean resends;
  private final List<Child> children = new ArrayList<>();
  private final Set<ChildRef> cancels = new LinkedHashSet<>();
  private int room; // For new children.
  private long bytes;
  private int wakeRows = Integer.MAX_VALUE;
  private long wakeMicros;

  Outgoing(Workflow workflow) {
    this.workflow = workflow;
    rows = workflow.rows;
    resends = workflow.job.info().getResendChildren();
  }

  /** Returns false if the child must wait for a later round. */
  boolean add(Child child) {
    long total = bytes + child.getSerializedSize();
    if (!child.getResend() && room <= 0 || !children.isEmpty() && total > Job.ADDED_BYTES_MAX) {
      return false;
    }
    bytes = total;
    room -= child.getResend() ? 0 : 1;
    return children.add(child);
  }

  /** Cancels the child of an open call, unless an earlier request has done so. */
  void cancel(Step call) {
    if (!rows.get(call.getName()).cancelled) {
      rows.pend(StepRows.row(StepKind.STEP_KIND_CANCEL, call.getName()));
    } else if (!resends) {
      return;
    }
    cancels.add(ChildRef.newBuilder().setStep(call.getName()).setQueue(call.getQueue()).build());
  }

  void wakeAfter(int moreRows) {
    wakeRows = Math.min(wakeRows, Math.max(moreRows, 1));
  }

  void wakeAt(long micros) {
    wakeMicros = wakeMicros == 0 ? micros : Math.min(wakeMicros, micros);
  }

  /** Returns all that the handler has done before a step's effect. */
  AddStepsRequest.Builder beforeStep() {
    if (!workflow.events.isEmpty()) {
      startEvents();
    }
    return AddStepsRequest.newBuilder().addAllSteps(rows.takePending()).addAllSteps(timers)
        .addAllChildren(children).addAllCancel(cancels);
  }

  /** Returns the request that suspends or restarts the job. */
  CompleteRequest suspension() {
    var request = rows.inbox.report(CompleteRequest.newBuilder())
        .setMode(CompleteMode.COMPLETE_MODE_SUSPEND).setSeenSteps(rows.count);
    if (workflow.job.lastProgress != JobProgress.getDefaultInstance()) {
      request.setProgress(workflow.job.lastProgress);
    }
    if (workflow.life.isRestarting() && rows.openCalls().isEmpty()) {
      return request.addAllUnreadRows(rows.inbox.unreadRows())
          .addAllSteps(workflow.life.restartRows()).build();
    } else if (resends) {
      workflow.calls().forEach(call -> call.resend(this));
    }
    Timing sleep = loneSleep();
    startEvents();
    if (sleep != null) {
      noteMessages();
      request.setDelay(sleep.plan.getDelay()).addAllSteps(rows.takePending()).addSteps(sleep.plan);
    } else {
      request.setWait(wake()).addAllSteps(rows.takePending()).addAllSteps(timers);
    }
    return request.addAllChildren(children).addAllCancel(cancels).build();
  }

  /** Returns the sleep that is all that the job waits for, or null. */
  Timing loneSleep() {
    List<Awaitable> waits = workflow.branches.waits;
    if (waits.isEmpty() || !(waits.get(0) instanceof Timing sleep)
        || sleep.plan.getKind() != StepKind.STEP_KIND_SLEEP || rows.get(sleep.name).hasBegun()) {
      return null;
    }
    boolean alone = waits.size() == 1 && workflow.branches.late.isEmpty()
        && rows.openCalls().isEmpty() && workflow.events.stream()
            .allMatch(other -> other == sleep || other.isVoid() || other.hasEnded());
    return alone ? sleep : null;
  }

  private void startEvents() {
    room = ServerLimits.CHILDREN_MAX - rows.openCalls().size();
    workflow.events.forEach(event -> event.start(this));
  }

  private Wait.Builder wake() {
    var wait = Wait.newBuilder().setOpenChildren(rows.openCalls().size());
    if (workflow.life.isRestarting()) {
      rows.openCalls().forEach(this::cancel);
      return wait;
    }
    children.forEach(child -> rows.fold(StepRows.callRow(child)));
    Branches branches = workflow.branches;
    branches.waits.forEach(event -> event.needs(this));
    workflow.calls().forEach(call -> call.needsUnasked(this));
    if (!branches.lastCalls.isEmpty()) {
      wakeAfter(branches.lastCalls.stream().mapToInt(Calling::open).sum());
    }
    if (branches.canGoOn()) {
      wakeAt(LONG_AGO_MICROS);
    }
    if (!branches.late.isEmpty()) {
      rows.note(StepRows.BRANCHES, String.join("\n", branches.late));
    }
    noteMessages();
    // Without a number, a worker that lacks knows_waits can still run the job.
    boolean isEarly = !messages.isEmpty() || wakeRows < rows.openCalls().size();
    return wait.setWakeAfter(isEarly ? wakeRows : 0).setWakeAtMicros(wakeMicros);
  }

  /** Lets `holdfast why` name the awaited messages, and patched see how far the job is. */
  private void noteMessages() {
    if (!messages.isEmpty() && workflow.receiveCount() > Math.max(rows.receiveCount, 1)) {
      rows.note(Rules.RECEIVE_COUNT_NOTE, Long.toString(workflow.receiveCount()));
    }
    String text = String.join("\n", messages.stream().limit(NOTED_MESSAGES_MAX).toList());
    if (!text.equals(rows.receives)) {
      rows.note(Rules.RECEIVES_NOTE, text);
    }
  }
}
