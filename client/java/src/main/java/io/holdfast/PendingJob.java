package io.holdfast;

import io.holdfast.v1.PendingAction;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.List;
import java.util.Optional;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.atomic.AtomicReference;

/**
 * A stored job that waits for the end of your transaction; see {@link Client#enqueuePending}.
 * Thread-safe. The client renews it while this object is reachable, and the job runs 60 s after the
 * last renewal. So a crash after the commit cannot lose it. A job that is still undecided when it
 * is collected, or when its client closes, causes the warning pending_undecided.
 *
 * <p>Only the first release, cancel or abandon counts, and outages throw nothing. They wait for the
 * cluster for at most 3 s, even after an interrupt. The client then goes on trying for 10 minutes.
 */
public final class PendingJob {
  private static final long WAIT_S = 3;

  final String queue;
  final io.holdfast.v1.PendingJob ticket;
  volatile Enqueued result; // Null until the cluster has confirmed the decision.

  private final PendingJobs owner;
  private final AtomicReference<PendingAction> decision = new AtomicReference<>();

  PendingJob(PendingJobs owner, String queue, long id, long token) {
    this.owner = owner;
    this.queue = queue;
    ticket = io.holdfast.v1.PendingJob.newBuilder().setJobId(id).setToken(token).build();
  }

  /** Returns the job's id, which works at once. */
  public long id() {
    return ticket.getJobId();
  }

  /**
   * Lets the job run, after the commit. Its dedup key and its group take effect now. The result is
   * empty if the job was no longer pending, or if the cluster has not responded yet.
   *
   * @throws IllegalStateException after a cancel, because the committed change then has no job
   */
  public Optional<Enqueued> release() {
    releaseAll(List.of(this));
    return resultOf(PendingAction.PENDING_ACTION_RELEASE);
  }

  /** Removes the job, after a rollback. Returns whether the cluster has confirmed that. */
  public boolean cancel() {
    cancelAll(List.of(this));
    return resultOf(PendingAction.PENDING_ACTION_CANCEL).isPresent();
  }

  /** Stops the renewals, so the job runs within 60 s. Use it if a commit's outcome is unknown. */
  public void abandon() {
    decide(PendingAction.PENDING_ACTION_UNSPECIFIED);
  }

  /** Releases jobs in shared calls. Those of one queue keep their order. See {@link #release}. */
  public static void releaseAll(List<PendingJob> jobs) {
    settle(jobs, PendingAction.PENDING_ACTION_RELEASE);
    for (PendingJob job : jobs) {
      if (job.decision.get() == PendingAction.PENDING_ACTION_CANCEL) {
        throw new IllegalStateException(
            "cannot release job " + job.id() + " after cancel(); enqueue it again");
      }
    }
  }

  /** Cancels jobs in shared calls. */
  public static void cancelAll(List<PendingJob> jobs) {
    settle(jobs, PendingAction.PENDING_ACTION_CANCEL);
  }

  private static void settle(List<PendingJob> jobs, PendingAction action) {
    var byOwner = new HashMap<PendingJobs, List<PendingJob>>();
    for (PendingJob job : Checks.present(jobs, "jobs")) {
      if (job.decide(action)) {
        byOwner.computeIfAbsent(job.owner, unused -> new ArrayList<>()).add(job);
      }
    }
    var sent = new ArrayList<CompletableFuture<?>>();
    byOwner.forEach((owner, own) -> sent.addAll(owner.settle(own, action)));
    CompletableFuture.allOf(sent.toArray(CompletableFuture<?>[]::new))
        .completeOnTimeout(null, WAIT_S, TimeUnit.SECONDS).join();
    if (!sent.stream().allMatch(CompletableFuture::isDone)) {
      jobs.stream().filter(job -> job.result == null).findFirst().ifPresent(
          job -> PendingJobs.warn(job, action, "no confirmation yet; the client goes on trying"));
    }
  }

  private boolean decide(PendingAction action) {
    owner.forget(this);
    return decision.compareAndSet(null, action);
  }

  private Optional<Enqueued> resultOf(PendingAction action) {
    return Optional.ofNullable(decision.get() == action ? result : null);
  }
}
