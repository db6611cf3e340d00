package io.holdfast;

import io.holdfast.v1.Step;
import java.util.List;
import java.util.concurrent.CancellationException;
import java.util.concurrent.CompletableFuture;
import java.util.function.Function;

/**
 * The result of a call, map, timer or receive, which may not exist yet. Thread-safe. A handler may
 * return handles, also in a list or record, and their results take their places.
 */
public final class Handle<R> {
  private enum Asker { THREAD, FUTURE, WORKER }

  final Workflow workflow;
  final Awaitable event;

  private final Function<List<Step>, R> decode;

  Handle(Workflow workflow, Awaitable event, Function<List<Step>, R> decode) {
    this.workflow = workflow;
    this.event = event;
    this.decode = decode;
  }

  /**
   * Returns the result, which may be null. A map has its result once all its children have ended.
   * This blocks only to let the handler's other threads reach their own waits.
   *
   * @throws Suspension if there is no result yet
   * @throws ChildFailedException if a child has ended without a result
   * @throws ReceiveTimeoutException if no message has arrived in time
   * @throws CancellationException for a timer or receive after {@link #cancel}
   * @throws IllegalArgumentException if the result does not fit the type
   * @throws IllegalStateException inside a step's function
   */
  public R result() {
    CompletableFuture<Void> gate = block(Asker.THREAD);
    if (gate != null) {
      throw workflow.unwindAfter(gate);
    }
    return value(Thread.currentThread());
  }

  /**
   * Returns a future with what {@link #result} returns or throws. Without a result, this also
   * suspends the job. So use {@link Job#first} in place of anyOf or orTimeout.
   */
  public CompletableFuture<R> future() {
    return future(Asker.FUTURE);
  }

  private CompletableFuture<R> future(Asker asker) {
    var future = new WatchedFuture<R>(workflow.job, event.name);
    try {
      CompletableFuture<Void> gate = block(asker);
      if (gate == null) {
        future.complete(value(null));
      } else {
        gate.thenRun(() -> future.fail(workflow.whyStopped()));
      }
    } catch (RuntimeException | Suspension thrown) {
      future.fail(thrown);
    }
    return future;
  }

  /**
   * Stops a timer, a receive, or the children of a call with their descendants. It does not block,
   * and the handle can then no longer fail the job. The result of a call still waits for the
   * child's end, which may be a success.
   */
  public void cancel() {
    StepRun.checkOutside(workflow.job, "cancel");
    synchronized (workflow) {
      workflow.admit(event.name + ":cancel");
      event.cancelled |= !event.delivered || event instanceof Calling;
      event.withdraw();
    }
  }

  /** For a handle that the handler has returned. The job wakes once for all such calls. */
  CompletableFuture<R> returned() {
    StepRun.checkOutside(workflow.job, "result");
    synchronized (workflow) {
      if (event instanceof Calling call && !call.hasEnded() && !call.dropped) {
        workflow.branches.lastCalls.add(call);
        workflow.suspend();
        return CompletableFuture.failedFuture(workflow.whyStopped());
      }
    }
    return future(Asker.WORKER);
  }

  /** Returns null if the result is there. */
  private CompletableFuture<Void> block(Asker asker) {
    StepRun.checkOutside(workflow.job, "result");
    synchronized (workflow) {
      if (!workflow.isSuspended() || workflow.branches.isUnwinding()) {
        workflow.checkMark();
      }
      if (event.isVoid()) {
        throw new CancellationException("the handler has cancelled \"" + event.name + "\"");
      }
      event.ask();
      boolean hasEnded = event.hasEnded();
      if (asker != Asker.WORKER) {
        workflow.replayCheck.asks(event.name, asker == Asker.FUTURE, hasEnded);
      }
      if (!hasEnded) {
        return workflow.block(List.of(event));
      }
      if (asker == Asker.FUTURE) {
        workflow.path.noteFuture(event.endedAt());
      }
      event.delivered = true;
      return null;
    }
  }

  /** The asker is the thread that will receive a failure as an exception, or null. */
  private R value(Thread asker) {
    List<Step> rows;
    synchronized (workflow) {
      if (event instanceof Calling call) {
        workflow.failures.throwIfAny(call.failures(), asker);
      }
      rows = event.deliver();
      if (event instanceof Receiving receive && rows.isEmpty()) {
        throw workflow.failures.timeoutOf(receive);
      }
    }
    return decode.apply(rows);
  }
}
