package io.holdfast;

import io.holdfast.manage.v1.TaskSpec;
import java.time.Instant;
import java.util.Optional;

/**
 * A bulk action on a queue's jobs, as it was when it was read. It runs in the cluster, so it
 * outlasts the client and the loss of a node. After a failover, the counts may miss some jobs.
 * Absent text is "".
 *
 * @param total the jobs to examine, as estimated at the start
 * @param scanned the jobs examined so far
 * @param changed the jobs moved, retried or deleted so far
 * @param skipped matching jobs that were taken first, or that the task had to leave
 * @param error why it has failed or, while it runs, why it waits
 * @param warning why it has left jobs in the queue
 */
public record Task(
    String id,
    Action action,
    String queue,
    String target,
    State state,
    Instant createTime,
    Optional<Instant> endTime,
    long total,
    long scanned,
    long changed,
    long skipped,
    String error,
    String warning) {
  /** The change to each job. A newer server may cause UNKNOWN. */
  public enum Action { MOVE, SEND_BACK, RETRY, DELETE, UNKNOWN }

  /** Whether a task has ended, and how. */
  public enum State { RUNNING, DONE, CANCELLED, FAILED }

  static Task of(io.holdfast.manage.v1.Task task) {
    TaskSpec spec = task.getSpec();
    return new Task(
        task.getId(),
        spec.getToOrigin()
            ? Action.SEND_BACK : Plain.constant(spec.getAction(), "TASK_ACTION_", Action.UNKNOWN),
        spec.getQueue(),
        spec.getTargetQueue(),
        Plain.constant(task.getState(), "TASK_STATE_", State.RUNNING),
        Times.fromProto(task.getCreateTime()),
        Plain.time(task.getEndTime()),
        task.getTotalJobs(),
        task.getScannedJobs(),
        task.getChangedJobs(),
        task.getSkippedJobs(),
        task.getError(),
        task.getWarning());
  }
}
