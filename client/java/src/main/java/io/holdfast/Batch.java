package io.holdfast;

import io.grpc.Status;
import io.holdfast.v1.BatchSpec;
import io.holdfast.v1.CancelBatchRequest;
import io.holdfast.v1.EnqueueRequest;
import io.holdfast.v1.EnqueueResult;
import io.holdfast.v1.GetBatchRequest;
import io.holdfast.v1.HoldfastGrpc;
import io.holdfast.v1.JobSpec;
import java.time.Duration;
import java.util.ArrayDeque;
import java.util.ArrayList;
import java.util.Collections;
import java.util.List;
import java.util.concurrent.CompletableFuture;

/**
 * Adds jobs that are counted together. Thread-safe. Calls throw HoldfastException.
 *
 * <p>It is not AutoCloseable, because a try block would also close it after an exception, and the
 * follow-ups would then take a part of the jobs for the whole.
 *
 * <p>To list the batch's jobs, use {@link JobQuery#batch}.
 */
public final class Batch {
  private final Calls calls;
  private final Payloads payloads;
  private final String queue;
  private final BatchSpec.Builder spec = BatchSpec.newBuilder();
  private int failedAdds;
  private long duplicates;
  private boolean closed;

  Batch(Calls calls, Payloads payloads, String queue, String name) {
    this.calls = calls;
    this.payloads = payloads;
    this.queue = Checks.nonEmpty(queue, "queue");
    spec.setName(Checks.nonEmpty(name, "the batch's name"));
  }

  /** Names a job that is added when the batch ends, if all its jobs were done. */
  public synchronized Batch onSuccess(String target, Object data) {
    openSpec().setOnSuccess(FollowUps.checkForBatch(payloads.followUp(target, data)));
    return this;
  }

  /** Names a job that is added when the batch ends, whatever became of its jobs. */
  public synchronized Batch onEnd(String target, Object data) {
    openSpec().setOnEnd(FollowUps.checkForBatch(payloads.followUp(target, data)));
    return this;
  }

  /** Sets how long the batch can be read after its end. The default is a day. */
  public synchronized Batch keep(Duration time) {
    openSpec().setKeep(Times.toProto(Checks.span(time, "keep")));
    return this;
  }

  /**
   * Makes a cancel also delete the batch's buried jobs, and those that it has adopted.
   *
   * <p>A batch succeeds exactly if all the work that was added is done. It adopts the earlier job
   * of a duplicate, and counts kicked jobs again. If another batch has that job, the add fails with
   * JOB_IN_OTHER_BATCH. Below feature level 10, only a strict batch does this.
   */
  public synchronized Batch strict() {
    openSpec().setStrict(true);
    return this;
  }

  /** Returns how many jobs of this object's adds had a dedup key that was taken. */
  public synchronized long duplicates() {
    return duplicates;
  }

  /** Adds one job, as {@link Client#enqueue} does. */
  public Enqueued add(Object data) {
    return addAll(Collections.singletonList(data)).get(0);
  }

  /** Adds jobs, as {@link Client#enqueueAll} does. Without items, it only opens the batch. */
  public synchronized List<Enqueued> addAll(Iterable<?> items) {
    failedAdds++; // until it has succeeded
    List<JobSpec> specs = payloads.specs(items);
    if (specs.isEmpty() && !closed) {
      send(specs, spec);
    }
    var rest = new ArrayDeque<>(specs);
    var answers = new ArrayList<CompletableFuture<Enqueued>>();
    try {
      while (!rest.isEmpty()) {
        send(Coalescer.takeMessage(rest, job -> job), openSpec())
            .forEach(result -> answers.add(Enqueued.from(result)));
      }
    } catch (HoldfastException error) {
      while (answers.size() < specs.size()) {
        answers.add(CompletableFuture.failedFuture(error));
      }
    }
    List<Enqueued> added = BulkEnqueueException.awaitAll(answers);
    failedAdds--;
    return added;
  }

  /**
   * Closes the batch, so that it ends when its jobs have ended. If an add has failed, this throws
   * BATCH_INCOMPLETE instead. Then cancel the batch, or go on with a new object for the same name.
   */
  public synchronized void close() {
    if (closed) {
      return;
    }
    if (failedAdds > 0) {
      throw new HoldfastException(Status.Code.FAILED_PRECONDITION, "BATCH_INCOMPLETE",
          "the batch " + spec.getName() + " stays open, because an add has failed");
    }
    send(List.of(), spec.clone().setClose(true));
    closed = true;
  }

  /** Does the same as {@link #close}. */
  public void seal() {
    close();
  }

  /** Returns the batch's state and counts. */
  public synchronized io.holdfast.v1.Batch info() {
    var request = GetBatchRequest.newBuilder().setQueue(queue).setName(spec.getName());
    return Futures.await(calls.call(HoldfastGrpc.getGetBatchMethod(), request.build()));
  }

  /** Closes the batch and deletes its pending jobs. The job of {@link #onEnd} is still added. */
  public synchronized io.holdfast.v1.Batch cancel() {
    var request = CancelBatchRequest.newBuilder().setQueue(queue).setName(spec.getName());
    return Futures.await(calls.call(HoldfastGrpc.getCancelBatchMethod(), request.build()));
  }

  private BatchSpec.Builder openSpec() {
    if (closed) {
      throw new IllegalStateException("the batch " + spec.getName() + " is closed");
    }
    return spec;
  }

  private List<EnqueueResult> send(List<JobSpec> jobs, BatchSpec.Builder batch) {
    Invocation.noteEnqueue(queue, jobs);
    var request = EnqueueRequest.newBuilder().setQueue(queue).addAllJobs(jobs).setBatch(batch);
    var response = Futures.await(calls.call(HoldfastGrpc.getEnqueueMethod(), request.build()));
    spec.clearOnSuccess().clearOnEnd().clearKeep().clearStrict(); // The server has them now.
    duplicates += response.getResultsList().stream().filter(EnqueueResult::getDeduplicated).count();
    return response.getResultsList();
  }
}
