package io.holdfast;

import io.holdfast.v1.Lease;
import java.time.Duration;
import java.time.Instant;

/** One hand-out of a job. Bound to the loop, except for its volatile fields. */
final class Attempt {
  /** Where the job is in the worker. */
  enum State {
    /** It has just arrived, or waits for an earlier job of its run. */
    IN_LINE,
    /** It belongs to a call that has not started. */
    READY,
    RUNNING,
    /** Its call has ended. It waits for its outcome, or for an earlier job of its run. */
    RAN,
    SETTLING,
    ENDED
  }

  /** Counts the jobs of one stream by their states. */
  static final class Tally {
    private final int[] jobs = new int[State.values().length];

    int of(State state) {
      return jobs[state.ordinal()];
    }

    int held() {
      return of(State.IN_LINE) + of(State.READY) + of(State.RUNNING) + of(State.RAN)
          + of(State.SETTLING);
    }
  }

  final Binding binding;
  /** Null in a handler for single jobs. */
  final Sharing sharing;
  final Deadline arrived = Deadline.after(Duration.ZERO);
  volatile Job<?> job;
  /** Whether {@link Runs} keeps the job in order with the others of its group. */
  volatile boolean ordered;
  /** Whether its handler ended before the job was cancelled. */
  volatile boolean ranUncancelled;
  /** Whether it must not share a call, whatever the retry policy is. */
  boolean alone;
  /** Whether the server has reported that the job no longer exists. */
  boolean gone;
  /** Set while it is READY or RUNNING. */
  Invocation call;
  /** Set while it has RAN and waits for an earlier job. */
  Outcome outcome;

  private final Tally tally;
  private final ReceivedLeases received;
  private State state = State.IN_LINE;

  Attempt(io.holdfast.v1.Job message, ReceivedLeases received, Binding binding, Tally tally,
      Sharing sharing) {
    this.received = received;
    this.sharing = sharing;
    this.binding = binding;
    this.tally = tally;
    job = binding.newJob(message);
    alone = message.getLosses() != 0;
    tally.jobs[state.ordinal()]++;
  }

  Lease lease() {
    return job.info().getLease();
  }

  /** Notes the server's word that the lease has ended, so that no report needs to name it. */
  void confirmEnd() {
    received.ended(lease());
  }

  /** By the node's clock. */
  Instant handedOut() {
    return Times.fromProto(job.info().getLeaseExpireTime())
        .minus(Times.fromProto(job.info().getLeaseRemaining()));
  }

  /** Requires a job with a ttl. */
  Duration ttlLeft() {
    Instant expiry = Times.fromProto(job.info().getExpireTime());
    return Duration.between(handedOut(), expiry).minus(arrived.since());
  }

  boolean is(State wanted) {
    return state == wanted;
  }

  void moveTo(State next) {
    tally.jobs[state.ordinal()]--;
    state = next;
    if (next != State.ENDED) {
      tally.jobs[next.ordinal()]++;
    }
  }

  /**
   * Returns whether the outcome is worth sending after the lease has ended. The server accepts
   * finished work until it hands the job out again.
   */
  boolean countsLate(Outcome own, boolean isShared) {
    return own.ending() == Ending.DONE && ranUncancelled && !isShared && !ordered && !isDeleted();
  }

  boolean isDeleted() {
    return gone || job.cancelRequested;
  }

  /** A cancelled job keeps a call's run intact, unless the handler has stopped the run at it. */
  boolean leavesRunIntact() {
    return binding.takesMany() && isDeleted() && !job.failed;
  }

  /** Returns whether this job can be collected for the same call as an earlier one. */
  boolean canJoin(Attempt earlier) {
    return is(State.IN_LINE) && earlier.is(State.READY) && earlier.call.open
        && earlier.call.kind == sharing.kindOf(this);
  }

  /** Starts over with a new object, because an abandoned handler may still use the old one. */
  void repeatAlone() {
    Job<?> fresh = binding.newJob(job.info());
    fresh.settler = job.settler;
    fresh.onReport = job.onReport;
    fresh.logTail.set(job.logTail.get());
    job = fresh;
    alone = true;
    moveTo(State.IN_LINE);
  }
}
