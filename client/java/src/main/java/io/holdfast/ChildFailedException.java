package io.holdfast;

import io.holdfast.v1.FailureReport;
import io.holdfast.v1.JobOutcome;
import io.holdfast.v1.ResultFormat;
import io.holdfast.v1.Step;
import io.holdfast.v1.StepKind;
import java.util.List;

/**
 * A child has ended without a result. If this exception ends the parent's handler, also through a
 * future, the parent is buried without retries. A kick then repeats the failed calls, except those
 * whose exceptions the handler had caught. Wrapped in another exception, it is an ordinary failure.
 * If the handler throws it after undoing earlier work, only {@link Client#kickStep} repeats it.
 */
public final class ChildFailedException extends RuntimeException {
  private static final long serialVersionUID = 1;

  /** How a child has ended. */
  public enum Kind {
    /** It ended where another job would have been buried. */
    FAILED,
    /** It was cancelled, deleted or purged. */
    CANCELLED,
    /** Its ttl ended. */
    EXPIRED,
    /** It succeeded, but its result could not be kept. */
    LOST,
    /** It was cancelled at its {@link ChildCall#timeout}. */
    TIMEOUT
  }

  private final Step end;
  private final String queue;
  private final boolean afterTimeout;
  private ChildFailedException[] failures = {this};

  ChildFailedException(Step end, String queue, boolean afterTimeout) {
    this.afterTimeout = afterTimeout;
    this.end = end;
    this.queue = queue;
  }

  static boolean isFailure(Step row) {
    return row.getKind() == StepKind.STEP_KIND_END
        && (row.getOutcome() != JobOutcome.JOB_OUTCOME_DONE
            || row.getResult().getFormat() == ResultFormat.RESULT_FORMAT_LOST);
  }

  /** Returns the first one, which then lists them all. */
  static ChildFailedException firstOf(List<ChildFailedException> all) {
    all.get(0).failures = all.toArray(ChildFailedException[]::new);
    return all.get(0);
  }

  /** Returns the step's name, such as "transcode[2]". */
  public String step() {
    return end.getName();
  }

  /** Returns the child's queue. */
  public String queue() {
    return queue;
  }

  /** Returns the child's id. */
  public long childId() {
    return end.getChildId();
  }

  /** Returns how the child has ended. */
  public Kind outcome() {
    return switch (end.getOutcome()) {
      case JOB_OUTCOME_DONE -> Kind.LOST;
      case JOB_OUTCOME_CANCELLED -> afterTimeout ? Kind.TIMEOUT : Kind.CANCELLED;
      case JOB_OUTCOME_EXPIRED -> Kind.EXPIRED;
      default -> Kind.FAILED;
    };
  }

  /** Returns the type, message and stack of the child's last failure. They may be empty. */
  public FailureReport failure() {
    return outcome() == Kind.LOST
        ? FailureReport.newBuilder().setMessage(end.getResult().getValue().toStringUtf8()).build()
        : end.getFailure();
  }

  /** Returns one exception for each failed item of a map, in order. The first is this one. */
  public List<ChildFailedException> failures() {
    return List.of(failures);
  }

  @Override
  public String getMessage() {
    var text = new StringBuilder("the step \"" + step() + "\" in the queue " + queue);
    text.append(switch (outcome()) {
      case LOST -> " lost its result";
      case CANCELLED -> " was cancelled";
      case EXPIRED -> " expired";
      case TIMEOUT -> " timed out";
      default -> " failed";
    });
    if (failures.length > 1) {
      text.append(" (the first of ").append(failures.length).append(" failed items)");
    }
    for (String part : List.of(failure().getType(), failure().getMessage())) {
      text.append(part.isEmpty() ? "" : ": " + part);
    }
    return text.toString();
  }
}
