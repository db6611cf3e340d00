package io.holdfast;

import java.time.Duration;
import java.util.ArrayList;
import java.util.HashSet;
import java.util.LinkedHashSet;
import java.util.List;
import java.util.Set;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.Executor;
import java.util.concurrent.TimeUnit;

/**
 * Decides when a run with threads or futures is suspended. It needs the workflow's lock.
 *
 * <p>A future wraps a Suspension in an ordinary exception, for which the handler may begin to undo
 * work. So nothing may begin after the first Suspension. To let all branches reach their waits
 * before that, a branch parks at its wait until the others are quiet.
 *
 * <p>A branch that still comes late has its step noted in a row, and the job runs again at once.
 * That run parks until the step has begun. If it never does, only the Suspension has led to it.
 */
final class Branches {
  static final Duration TICK = Duration.ofMillis(10);
  private static final Executor NEXT_TICK =
      CompletableFuture.delayedExecutor(TICK.toNanos(), TimeUnit.NANOSECONDS, Futures.CALLBACKS);
  private static final int LATE_TICKS_MAX = 100; // of silence, before a noted step or a patch
  private static final int PARKED_TICKS_MAX = 3000; // A step may need a parked thread's lock.
  private static final int LATE_NAMES_MAX = 1000; // in one note
  private static final int LATE_NOTES_MAX = 100;

  /** The handler can go on when one of these ends. */
  final List<Awaitable> waits = new ArrayList<>();
  /** The handler has ended, and needs all of these. */
  final Set<Calling> lastCalls = new HashSet<>();
  /** The steps for the next note. */
  final Set<String> late = new LinkedHashSet<>();
  /** Rises whenever a branch does something. */
  int activity;
  int runningSteps;

  private final Workflow workflow;
  private final Set<String> reached = new HashSet<>();
  private CompletableFuture<Void> gate; // Null unless a branch is parked.
  private boolean handlerIsUnwinding;

  Branches(Workflow workflow) {
    this.workflow = workflow;
  }

  boolean isHandlerThread() {
    return Thread.currentThread() == workflow.job.handlerThread;
  }

  /** Any other thread may belong to a pool, and run another branch by now. */
  boolean isUnwinding() {
    return handlerIsUnwinding && isHandlerThread();
  }

  /** Returns the error for the calling thread to throw. */
  Suspension unwind() {
    handlerIsUnwinding |= isHandlerThread();
    return new Suspension();
  }

  /** Notes that the calling thread wants to begin a step. */
  void arrive(String name) {
    activity++;
    StepRows rows = workflow.rows;
    if (!workflow.isSuspended() || isUnwinding()) {
      if (rows.late.contains(name)) {
        reached.add(name);
      }
    } else if (workflow.isSealed() || rows.lateNotes >= LATE_NOTES_MAX
        || rows.late.contains(name)) {
      workflow.warn(WarningKind.BRANCH_OUT_OF_STEP, name, "came after the suspension");
    } else if (late.size() < LATE_NAMES_MAX) {
      late.add(name);
    }
  }

  /** Waits for one of the events. The future ends when the run is suspended or has failed. */
  CompletableFuture<Void> block(List<Awaitable> events) {
    waits.addAll(events);
    activity++;
    boolean isAlone = isHandlerThread() && gate == null && workflow.rows.late.isEmpty()
        && !workflow.path.isInDoubt(null);
    if (isAlone || workflow.isSuspended()) {
      workflow.suspend();
      return CompletableFuture.completedFuture(null);
    } else if (gate == null) {
      gate = new CompletableFuture<>();
      watch(gate, 0, 0);
    }
    return gate;
  }

  /** A row may have arrived while the step of another branch was running. */
  boolean canGoOn() {
    return !late.isEmpty() || waits.stream().anyMatch(Awaitable::hasEnded)
        || !lastCalls.isEmpty() && lastCalls.stream().allMatch(Calling::hasEnded);
  }

  void release() {
    if (gate != null) {
      gate.completeAsync(() -> null, Futures.CALLBACKS); // The user's callbacks follow.
      gate = null;
    }
  }

  private void watch(CompletableFuture<Void> watched, int ticks, int quietTicks) {
    if (quietTicks > 0 && reached.size() == workflow.rows.late.size()
        && !workflow.path.isInDoubt(null)
        || quietTicks == LATE_TICKS_MAX || ticks == PARKED_TICKS_MAX
        || ticks > 0 && workflow.job.isCancelled()) {
      workflow.suspend();
      return;
    }
    int before = activity;
    NEXT_TICK.execute(() -> {
      synchronized (workflow) {
        if (gate == watched) {
          watch(watched, ticks + 1, activity == before && runningSteps == 0 ? quietTicks + 1 : 0);
        }
      }
    });
  }
}
