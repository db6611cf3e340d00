package io.holdfast;

import io.holdfast.v1.CompleteRequest;
import io.holdfast.v1.FollowUp;
import io.holdfast.v1.ReleaseMode;
import io.holdfast.v1.ReleaseRequest;
import io.holdfast.v1.WorkResult;
import java.time.Duration;
import java.util.List;

/**
 * What to tell the server about a job. The release has no lease yet, and holds the failure report.
 * The error is what the handler threw, or null. A workflow may set the Complete to send, which
 * also has no lease yet. A job is exhausted if the worker's limit of attempts buries it.
 */
record Outcome(
    Ending ending,
    ReleaseRequest release,
    WorkResult result,
    List<FollowUp> followUps,
    Throwable error,
    CompleteRequest complete,
    boolean isExhausted) {
  static final Outcome RETURNED = plain(Ending.RETURNED, null);

  Outcome(Ending ending, ReleaseRequest release, WorkResult result, List<FollowUp> followUps,
      Throwable error) {
    this(ending, release, result, followUps, error, null, false);
  }

  static Outcome plain(Ending ending, Throwable error) {
    return new Outcome(ending, ReleaseRequest.getDefaultInstance(), null, List.of(), error);
  }

  static Outcome done(WorkResult result, List<FollowUp> followUps) {
    return new Outcome(Ending.DONE, ReleaseRequest.getDefaultInstance(), result, followUps, null);
  }

  /**
   * Logs a failure of the subject, which is a job or a call. A skip gets no result. If the server
   * needs an upgrade, the job goes back without a failure.
   */
  static Outcome thrown(Object subject, Throwable error) {
    Verdict verdict = error instanceof Verdict chosen ? chosen : Verdict.retry("");
    if (ServerCheck.needsUpgrade(error)) {
      Failures.logKept(subject, error);
      verdict = Verdict.snooze(ServerCheck.UPGRADE_DELAY);
    }
    Invocation.noteVerdict(null); // A handler may settle other jobs than its own.
    ReleaseRequest.Builder release = verdict.release.toBuilder();
    if (verdict.ending.isFailure()) {
      Failures.log(subject, error);
      release.setMode(ReleaseMode.RELEASE_MODE_FAIL).setFailure(Failures.report(error));
    }
    return new Outcome(verdict.ending, release.build(), null, List.of(), error);
  }

  /** Logs the rejection with which the server has buried the job. */
  static Outcome buriedByServer(Job<?> job, HoldfastException rejection) {
    Failures.log(job, rejection);
    return plain(Ending.BURIED, rejection);
  }

  /** Returns whether it comes from {@link #buriedByServer}, so that nothing is left to send. */
  boolean isSettled() {
    return ending == Ending.BURIED && !release.hasFailure() && error instanceof HoldfastException;
  }

  Outcome sentAs(CompleteRequest request) {
    return new Outcome(ending, release, result, followUps, error, request, isExhausted);
  }

  boolean isPlainDelete() {
    return ending == Ending.DONE && followUps.isEmpty() && complete == null;
  }

  /** Turns the bury or skip of a shared call into a failure without a delay. */
  Outcome asFailure() {
    if (ending == Ending.FAILED) {
      return this;
    }
    Throwable cause = ending == Ending.BURIED ? error
        : Verdict.retry("a call with several jobs was skipped, so each runs again alone");
    var failure = ReleaseRequest.newBuilder().setMode(ReleaseMode.RELEASE_MODE_FAIL)
        .setFailure(release.hasFailure() ? release.getFailure() : Failures.report(cause))
        .setDelay(Times.toProto(Duration.ZERO));
    return new Outcome(Ending.FAILED, failure.build(), null, List.of(), cause);
  }

  /** The report has all that the server needs, and the exception may refer to much more. */
  Outcome withoutError() {
    return error == null || isSettled()
        ? this : new Outcome(ending, release, result, followUps, null, complete, isExhausted);
  }

  Outcome buried() {
    return new Outcome(Ending.BURIED, release, result, followUps, error);
  }

  Outcome exhausted() {
    return new Outcome(Ending.BURIED, release, result, followUps, error, null, true);
  }

  Outcome delayed(Duration delay) {
    ReleaseRequest later = release.toBuilder().setDelay(Times.toProto(delay)).build();
    return new Outcome(ending, later, result, followUps, error);
  }
}
