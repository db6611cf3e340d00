package io.holdfast;

import com.google.protobuf.ByteString;
import io.holdfast.manage.v1.TaskSpec;
import io.holdfast.v1.JobFilter;
import io.holdfast.v1.JobOutcome;
import java.util.Collection;
import java.util.function.Consumer;

/**
 * Selects some of a queue's jobs, to list them or to change them in a {@link Task}. A job must meet
 * every condition, and text is case-sensitive.
 *
 * <p>Immutable: each method returns a copy. A null or empty value, or a condition that is given
 * twice, causes an IllegalArgumentException. So a mistake never selects more jobs.
 */
public final class JobQuery {
  private static final int JOBS_PER_SECOND_MAX = 100_000;

  /** Has no action and no queue. */
  final TaskSpec spec;

  private JobQuery(TaskSpec.Builder spec) {
    this.spec = spec.build();
  }

  /** Selects all jobs in a state. A task can change only ready, delayed and buried jobs. */
  public static JobQuery in(JobInfo.State state) {
    return new JobQuery(TaskSpec.newBuilder().setState(Checks.present(state, "state").toProto()));
  }

  /** Selects all ready jobs. Dead letters arrive in this state. */
  public static JobQuery ready() {
    return in(JobInfo.State.READY);
  }

  /** Selects all delayed jobs. */
  public static JobQuery delayed() {
    return in(JobInfo.State.DELAYED);
  }

  /** Selects all buried jobs. */
  public static JobQuery buried() {
    return in(JobInfo.State.BURIED);
  }

  /** Selects the delayed jobs that wait for their children. */
  public static JobQuery suspended() {
    return delayed().with(filter -> filter.setSuspended(true));
  }

  /** Selects the records of the jobs that have finished with this outcome. */
  public static JobQuery finished(JobInfo.Outcome outcome) {
    var wanted = JobOutcome.valueOf("JOB_OUTCOME_" + Checks.present(outcome, "outcome").name());
    return in(JobInfo.State.FINISHED).with(filter -> filter.setOutcome(wanted));
  }

  /** Requires this group. */
  public JobQuery group(String name) {
    once(spec.getFilter().getGroup().isEmpty(), "group");
    return with(filter -> filter.setGroup(Checks.nonEmpty(name, "group")));
  }

  /** Requires this batch. */
  public JobQuery batch(String name) {
    once(spec.getFilter().getBatch().isEmpty(), "batch");
    return with(filter -> filter.setBatch(Checks.nonEmpty(name, "batch")));
  }

  /** Requires an attribute with exactly this value. */
  public JobQuery attribute(String key, String value) {
    Checks.nonEmpty(key, "a key of the attributes");
    once(!spec.getFilter().containsAttributes(key), "attributes[" + key + "]");
    return with(filter -> filter.putAttributes(key, Checks.text(value, "attributes[" + key + "]")));
  }

  /** Requires this text in the encoded body. */
  public JobQuery bodyContains(String text) {
    once(spec.getFilter().getBodyContains().isEmpty(), "bodyContains");
    var bytes = ByteString.copyFromUtf8(Checks.nonEmpty(text, "bodyContains"));
    return with(filter -> filter.setBodyContains(bytes));
  }

  /** Requires this text in the type or the message of the last failure. */
  public JobQuery errorContains(String text) {
    once(spec.getFilter().getErrorContains().isEmpty(), "errorContains");
    return with(filter -> filter.setErrorContains(Checks.nonEmpty(text, "errorContains")));
  }

  /** Requires one of these 1 to 1,000 ids. */
  public JobQuery ids(Collection<Long> ids) {
    once(spec.getJobIdsCount() == 0, "ids");
    Checks.range(Checks.present(ids, "ids").size(), 1, ServerLimits.ITEMS_MAX, "the number of ids");
    ids.forEach(id -> Checks.range(Checks.present(id, "an id"), 1, Long.MAX_VALUE, "an id"));
    return new JobQuery(spec.toBuilder().addAllJobIds(ids));
  }

  /** Sets how fast a task changes the jobs: 1 to 100,000. The default is 5,000. */
  public JobQuery jobsPerSecond(int jobs) {
    Checks.range(jobs, 1, JOBS_PER_SECOND_MAX, "jobsPerSecond");
    return new JobQuery(spec.toBuilder().setJobsPerSecond(jobs));
  }

  private static void once(boolean isFirst, String condition) {
    Checks.that(isFirst, condition + " is given twice, but a query can have only one");
  }

  private JobQuery with(Consumer<JobFilter.Builder> condition) {
    TaskSpec.Builder copy = spec.toBuilder();
    condition.accept(copy.getFilterBuilder());
    return new JobQuery(copy);
  }
}
