package io.holdfast;

import io.holdfast.v1.AddStepsRequest;
import io.holdfast.v1.Step;
import io.holdfast.v1.StepKind;
import java.util.ArrayList;
import java.util.List;
import java.util.concurrent.CancellationException;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CompletionException;
import java.util.concurrent.atomic.AtomicInteger;
import java.util.concurrent.locks.ReentrantLock;
import java.util.function.Supplier;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Stores the rows of one attempt, one request at a time. Thread-safe. Its lock comes before the
 * workflow's. After a failed request it sends nothing more, because the job's rows are unknown.
 */
final class StepStore {
  private static final Logger LOG = LoggerFactory.getLogger(Worker.class);

  /** The values that wait for a commit. */
  final AtomicInteger uncommitted = new AtomicInteger();
  /** Whether a stored value has reset the job's failures and losses. */
  volatile boolean progressed;

  private final Workflow workflow;
  private final ReentrantLock sending = new ReentrantLock(); // It pins no virtual thread.
  private volatile boolean unsure;

  StepStore(Workflow workflow) {
    this.workflow = workflow;
  }

  /** Returns whether a request is in flight, or has failed. */
  boolean isUnsure() {
    return unsure;
  }

  void sendBefore(String step, boolean inTransaction) {
    send("what precedes the step \"" + step + "\"", () -> {
      workflow.failures.storeHandled();
      // A child could otherwise run before the commit, or get data that is then rolled back.
      return inTransaction || uncommitted.get() > 0
          ? pending() : new Outgoing(workflow).beforeStep();
    });
  }

  void sendValue(Step row) {
    send("the step \"" + row.getName() + "\"", () -> pending().addSteps(row));
    progressed = true;
  }

  void sendLast() {
    try {
      if (!unsure) {
        send("the job's steps", this::pending);
      }
    } catch (RuntimeException error) { // The mark or the cancellation now decides.
      LOG.debug("{} could not store its last steps", workflow.job, error);
    }
  }

  private AddStepsRequest.Builder pending() {
    return AddStepsRequest.newBuilder().addAllSteps(workflow.rows.takePending());
  }

  private void send(String what, Supplier<AddStepsRequest.Builder> take) {
    sending.lock();
    try {
      AddStepsRequest.Builder request;
      int known;
      synchronized (workflow) {
        if (unsure || workflow.isSealed()) {
          throw new CancellationException(workflow.job + " can no longer store " + what);
        }
        request = take.get();
        known = workflow.rows.count;
        unsure = request.getStepsCount() + request.getChildrenCount() > 0;
      }
      if (unsure) {
        List<Step> added = exchange(request, known);
        synchronized (workflow) {
          added.forEach(workflow.rows::catchUp);
          unsure = false;
        }
      }
    } catch (CompletionException thrown) {
      if (Futures.unwrap(thrown) instanceof CancellationException cancelled) {
        throw cancelled;
      }
      throw workflow.overrule(
          new HoldfastException("could not store " + what + ": ", HoldfastException.of(thrown)));
    } finally {
      sending.unlock();
    }
  }

  /** Returns the rows after the known ones. The work is done, so no interrupt may lose them. */
  private List<Step> exchange(AddStepsRequest.Builder request, int known) {
    Job<?> job = workflow.job;
    int count = job.settler.addSteps(job, request).join();
    var rows = new ArrayList<>(request.getStepsList());
    request.getChildrenList().forEach(child -> rows.add(StepRows.callRow(child)));
    // Only the server knows a timer's deadline, and the rows that have arrived before these.
    boolean isComplete = count <= known + rows.size()
        && rows.stream().noneMatch(row -> row.getKind() == StepKind.STEP_KIND_TIMER);
    return isComplete ? rows : CompletableFuture.supplyAsync(
        () -> StepRows.read(job.settler.calls, job.id(), known), Futures.CALLBACKS).join();
  }
}
