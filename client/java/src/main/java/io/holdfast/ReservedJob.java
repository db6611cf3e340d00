package io.holdfast;

import io.holdfast.v1.BuryRequest;
import io.holdfast.v1.DeleteRequest;
import io.holdfast.v1.FailureReport;
import io.holdfast.v1.HoldfastGrpc;
import io.holdfast.v1.Lease;
import io.holdfast.v1.LeaseResult;
import io.holdfast.v1.ReleaseMode;
import io.holdfast.v1.ReleaseRequest;
import io.holdfast.v1.ReserveRequest;
import io.holdfast.v1.ReserveResponse;
import io.holdfast.v1.TouchRequest;
import io.holdfast.v1.WorkerIdentity;
import java.time.Duration;
import java.util.List;
import java.util.concurrent.CompletableFuture;

/**
 * A job from {@link TypedQueue#reserve(Duration)}. Thread-safe. Nothing renews its lease, so call
 * {@link #touch()} when a third of it has passed. End it with delete, release, fail or bury.
 *
 * <p>Once the lease has ended, calls throw a {@link HoldfastException} with LEASE_INVALID or
 * JOB_NOT_FOUND. Another worker may then have the job.
 */
public final class ReservedJob<T> {
  private static final WorkerIdentity IDENTITY = WorkerBuilder.identity(null);

  private final Client client;
  private final Job<T> job;
  private final Lease lease;

  private ReservedJob(Client client, Job<T> job) {
    this.client = client;
    this.job = job;
    lease = job.info().getLease();
  }

  static <T> List<ReservedJob<T>> reserve(
      Client client, ReserveRequest.Builder request, Class<T> type) {
    final Deadline waitEnd = Deadline.after(Requests.waitOf(request.build()));
    RequestSlot slot = RequestSlot.take();
    request.setWorker(IDENTITY).setRequestId(slot.nextId()).setRequestIdInSlot(true);
    var sent = client.calls.call(HoldfastGrpc.getReserveMethod(), request.build());
    ReserveResponse response;
    try {
      response = Futures.await(sent.copy());
    } catch (HoldfastException error) {
      // After an interrupt or a lost response, jobs may be leased that no caller will receive. The
      // give-back must follow the call's end, or it could miss them.
      var giveBack = request.setGiveBack(true).clearWait().build();
      CompletableFuture<?> ended = error.outcomeKnown() ? sent : sent.exceptionally(lost -> null)
          .thenCompose(late -> client.calls.call(HoldfastGrpc.getReserveMethod(), giveBack));
      ended.whenComplete((ok, thrown) -> slot.free());
      throw error;
    }
    slot.free();
    if (response.getReplayed() && response.getJobsCount() == 0) {
      // The jobs of a lost response have gone back. Only a new request id gets others.
      return reserve(client, request.setWait(Times.toProto(waitEnd.left())), type);
    }
    return response.getJobsList().stream()
        .map(message -> new ReservedJob<>(client, client.view(message, type))).toList();
  }

  /** Returns the job, to read its attributes and other facts. It takes no follow-ups. */
  public Job<T> job() {
    return job;
  }

  /** Returns the job's id. */
  public long id() {
    return job.id();
  }

  /** Returns the data, as {@link Job#data} does. */
  public T data() {
    return job.data();
  }

  /**
   * Starts the lease again. Returns false if the job was cancelled in a queue with
   * CANCEL_MODE_WAIT: then stop the work, and end the job in any way.
   */
  public boolean touch() {
    return touch(Duration.ZERO);
  }

  /** Makes the lease last this long from now, and returns what {@link #touch()} does. */
  public boolean touch(Duration length) {
    var request = TouchRequest.newBuilder().addLeases(lease)
        .setLease(Times.toProto(Checks.span(length, "length")));
    var response = client.call(HoldfastGrpc.getTouchMethod(), request.build());
    return !check(response.getResults(0)).getCancelRequested();
  }

  /** Deletes the job, because its work is done. */
  public void delete() {
    delete(null);
  }

  /** Deletes the job with a result, which is kept if the job keeps a record. */
  public void delete(Object result) {
    var request = DeleteRequest.newBuilder().addLeases(lease).setWorker(IDENTITY.getName());
    if (result != null) {
      request.addResults(client.payloads.encodeResult(result));
      Payloads.warnIfLost(request.getResults(0), job.queue(), client.calls.warnings);
    }
    check(client.call(HoldfastGrpc.getDeleteMethod(), request.build()).getResults(0));
  }

  /** Gives the job back without a failure. It is ready at once. */
  public void release() {
    release(Duration.ZERO);
  }

  /** Gives the job back without a failure. It is ready after the delay. */
  public void release(Duration delay) {
    release(ReleaseRequest.newBuilder().setDelay(Times.toProto(Checks.timeout(delay, "delay"))));
  }

  /** Records a failure. The queue's retry policy then delays or buries the job. */
  public void fail(Throwable error) {
    var report = Failures.report(Checks.present(error, "error")).toBuilder();
    release(ReleaseRequest.newBuilder().setMode(ReleaseMode.RELEASE_MODE_FAIL)
        .setFailure(report.setWorker(IDENTITY.getName())));
  }

  /** Sets the job aside without further attempts. */
  public void bury(String reason) {
    var request = BuryRequest.newBuilder().addLeases(lease).setFailure(FailureReport.newBuilder()
        .setMessage(Failures.cut(Checks.present(reason, "reason"))).setWorker(IDENTITY.getName()));
    check(client.call(HoldfastGrpc.getBuryMethod(), request.build()).getResults(0));
  }

  @Override
  public String toString() {
    return job.toString();
  }

  private void release(ReleaseRequest.Builder request) {
    request.addLeases(lease);
    check(client.call(HoldfastGrpc.getReleaseMethod(), request.build()).getResults(0));
  }

  private static LeaseResult check(LeaseResult result) {
    if (result.hasError()) {
      throw HoldfastException.from(result.getError());
    }
    return result;
  }
}
