package io.holdfast;

import io.holdfast.v1.FailureRecord;
import io.holdfast.v1.JobState;
import java.time.Instant;
import java.util.List;
import java.util.Optional;

/**
 * A job's state and history when it was read; see {@link Job#details}. Absent text is "".
 *
 * @param priority the smallest number comes first
 * @param failures the failed attempts since it was added, or last kicked out of BURIED
 * @param losses the attempts since then whose worker vanished
 * @param batch the name of its batch
 * @param readyTime when a delayed job becomes ready
 * @param expireTime when its ttl ends
 * @param suspended whether it waits for children, timers or messages
 * @param failureRecords the first failure and the last four, oldest first. Empty in a handler
 * @param progress the latest one of its latest attempt. Empty in a handler
 * @param origin where a dead letter came from
 * @param end how a finished job has left its queue
 */
public record JobInfo(
    State state,
    long priority,
    long failures,
    long losses,
    String dedupKey,
    String batch,
    Instant createTime,
    Optional<Instant> readyTime,
    Optional<Instant> expireTime,
    boolean suspended,
    List<Failure> failureRecords,
    Optional<Progress> progress,
    Optional<Origin> origin,
    Optional<End> end) {
  /** Where a job is. A FINISHED job is only a record. A newer server may cause UNKNOWN. */
  public enum State {
    READY, DELAYED, RESERVED, BURIED, FINISHED, UNKNOWN;

    JobState toProto() {
      Checks.that(this != UNKNOWN, "the state UNKNOWN selects no jobs");
      return JobState.valueOf("JOB_STATE_" + name());
    }
  }

  /** How a job has left its queue. Only a child ends as FAILED; other jobs are buried. */
  public enum Outcome { DONE, CANCELLED, EXPIRED, DEAD_LETTER, MOVED, REPLACED, FAILED, UNKNOWN }

  /** One failed attempt. The type is the kind of error, such as an exception's class. */
  public record Failure(
      Instant time, int attempt, String type, String message, String stack, String worker) {}

  /** A handler's report. The fraction is 0 to 1. */
  public record Progress(Optional<Double> fraction, String text) {}

  /** The queue that a dead letter has left, and its id there. */
  public record Origin(String queue, long id) {}

  /** The end of a job. A dead letter and a moved job have a target queue. */
  public record End(Outcome outcome, Instant time, String targetQueue) {}

  static JobInfo of(io.holdfast.v1.Job job) {
    var progress = job.getProgress();
    var end = job.getEnd();
    return new JobInfo(
        Plain.constant(job.getState(), "JOB_STATE_", State.UNKNOWN),
        Integer.toUnsignedLong(job.getPriority()),
        Integer.toUnsignedLong(job.getFailures()),
        Integer.toUnsignedLong(job.getLosses()),
        job.getDedupKey(),
        job.getBatch(),
        Times.fromProto(job.getCreateTime()),
        Plain.time(job.getReadyTime()),
        Plain.time(job.getExpireTime()),
        job.hasSuspendTime(),
        job.getFailureRecordsList().stream().map(JobInfo::failure).toList(),
        when(job.hasProgress(),
            new Progress(when(progress.hasFraction(), progress.getFraction()), progress.getText())),
        when(job.hasOrigin(), new Origin(job.getOrigin().getQueue(), job.getOrigin().getJobId())),
        when(job.hasEnd(), new End(
            Plain.constant(end.getOutcome(), "JOB_OUTCOME_", Outcome.UNKNOWN),
            Times.fromProto(end.getTime()), end.getTargetQueue())));
  }

  private static Failure failure(FailureRecord one) {
    return new Failure(Times.fromProto(one.getTime()), one.getAttempt(), one.getType(),
        one.getMessage(), one.getStack(), one.getWorker());
  }

  private static <V> Optional<V> when(boolean present, V value) {
    return present ? Optional.of(value) : Optional.empty();
  }
}
