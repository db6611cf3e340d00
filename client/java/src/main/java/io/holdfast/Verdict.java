package io.holdfast;

import io.holdfast.v1.ReleaseRequest;
import java.time.Duration;

/**
 * A handler or middleware throws or returns this to decide what happens to its job. Each method
 * returns a copy. Durations are cut to the server's range, so one that lies in the past means now.
 *
 * <p>A verdict also counts after a cancellation, and as the cause of another exception. A real
 * error beside it wins, such as one that it has suppressed. Among several verdicts, the order is
 * bury, retry, snooze, skip.
 */
public final class Verdict extends RuntimeException {
  private static final long serialVersionUID = 1;

  final Ending ending;
  /** The delay and the holds. */
  final ReleaseRequest release;

  private Verdict(Ending ending, String message, Throwable cause, ReleaseRequest.Builder release) {
    super(message, cause);
    this.ending = ending;
    this.release = release.build();
    Invocation.noteVerdict(this);
  }

  /** Counts a failure. The retry policy sets the delay, unless you call {@link #after}. */
  public static Verdict retry(String message) {
    return new Verdict(Ending.FAILED, message, null, ReleaseRequest.newBuilder());
  }

  /** Gives the job back without a failure. It is ready again after the delay. */
  public static Verdict snooze(Duration delay) {
    return new Verdict(Ending.RETURNED, "snoozed", null, ReleaseRequest.newBuilder()).after(delay);
  }

  /** Sets the job aside without further attempts. */
  public static Verdict bury(String reason) {
    return new Verdict(Ending.BURIED, reason, null, ReleaseRequest.newBuilder());
  }

  /**
   * Deletes the job as done, without the rest of the work. Return it from a method whose
   * transaction must commit: throwing it rolls the transaction back, and the job is still done.
   */
  public static Verdict skip() {
    return new Verdict(Ending.DONE, "skipped", null, ReleaseRequest.newBuilder());
  }

  /** Returns FAILED for a retry, RETURNED for a snooze, BURIED for a bury and DONE for a skip. */
  public Ending ending() {
    return ending;
  }

  /** Adds an exception to the failure record. A retry repeats the step or call that threw it. */
  public Verdict because(Throwable cause) {
    return new Verdict(ending, getMessage(), cause, release.toBuilder());
  }

  /** For a retry or snooze, sets how long the job waits. */
  public Verdict after(Duration delay) {
    return with(release.toBuilder().setDelay(cut(delay, Times.LONGEST)));
  }

  /** For a retry or snooze, also stops the whole queue, for at most an hour. */
  public Verdict holdQueue(Duration time) {
    return with(release.toBuilder().setHoldQueue(cut(time, ServerLimits.HOLD_MAX)));
  }

  /** For a retry or snooze, also stops the job's group, for at most an hour. */
  public Verdict holdGroup(Duration time) {
    return with(release.toBuilder().setHoldGroup(cut(time, ServerLimits.HOLD_MAX)));
  }

  private Verdict with(ReleaseRequest.Builder changed) {
    Checks.that(ending == Ending.FAILED || ending == Ending.RETURNED,
        "only a retry or a snooze can have a delay or a hold");
    return new Verdict(ending, getMessage(), getCause(), changed);
  }

  private static com.google.protobuf.Duration cut(Duration span, Duration limit) {
    return Times.toProto(Times.clamp(Checks.present(span, "the duration"), Duration.ZERO, limit));
  }
}
