package io.holdfast;

import com.google.protobuf.ByteString;
import io.holdfast.v1.DedupScope;
import io.holdfast.v1.JobSpec;
import io.holdfast.v1.OnRepeat;
import java.time.Duration;
import java.time.Instant;

/**
 * Data with options. Pass it wherever a method takes the data of a job.
 *
 * <p>Immutable: each method returns a copy. Null, negative and empty values cause an
 * IllegalArgumentException. The server checks the other limits, which {@link JobSpec} lists.
 */
public final class NewJob {
  private final Object data;
  private final JobSpec spec;

  private NewJob(Object data, JobSpec spec) {
    Checks.that(!spec.hasDelay() || !spec.hasRunAt(), "a job can have runAt or delay, not both");
    this.data = data;
    this.spec = spec;
  }

  /** Returns a job without options. The data is encoded when the job is added. */
  public static NewJob of(Object data) {
    return data instanceof NewJob job ? job : new NewJob(data, JobSpec.getDefaultInstance());
  }

  /** Sets how long the job waits before it is ready. */
  public NewJob delay(Duration delay) {
    return with(spec.toBuilder().setDelay(span(delay, "delay")));
  }

  /** Sets when the job is ready, in place of a delay. The past means now. */
  public NewJob runAt(Instant time) {
    return with(spec.toBuilder().setRunAt(Times.toProto(Checks.present(time, "runAt"))));
  }

  /** Sets the priority, from 0 (the most urgent) to 2^32 - 1. The default is 1024. */
  public NewJob priority(long priority) {
    Checks.range(priority, 0, 0xffff_ffffL, "priority");
    return with(spec.toBuilder().setPriority((int) priority));
  }

  /** Sets how long a worker may hold the job without a renewal. The default is the queue's. */
  public NewJob lease(Duration lease) {
    return with(spec.toBuilder().setLease(span(lease, "lease")));
  }

  /** Sets how long the job is worth doing. */
  public NewJob ttl(Duration ttl) {
    return with(spec.toBuilder().setTtl(span(ttl, "ttl")));
  }

  /** Adds a short text that goes with the job. A job has at most 32 of them. */
  public NewJob attribute(String key, String value) {
    Checks.nonEmpty(key, "a key of the attributes");
    return with(spec.toBuilder().putAttributes(key, Checks.text(value, "attributes[" + key + "]")));
  }

  /**
   * Sets an attribute whose value may be any bytes, with a type such as "Number" or "Binary.png".
   * It counts towards the body's limit. Schedules refuse it.
   */
  public NewJob typedAttribute(String name, String type, byte[] value) {
    JobSpec.Builder copy = spec.toBuilder().clearTypedAttributes();
    spec.getTypedAttributesList().stream()
        .filter(other -> !other.getName().equals(name))
        .forEach(copy::addTypedAttributes);
    copy.addTypedAttributesBuilder()
        .setName(Checks.nonEmpty(name, "the name of a typed attribute"))
        .setType(Checks.nonEmpty(type, "the type of " + name))
        .setValue(ByteString.copyFrom(Checks.present(value, "the value of " + name)));
    return with(copy);
  }

  /** Makes further jobs with this key add nothing, for as long as the key counts. */
  public NewJob dedupKey(String key) {
    return with(spec.toBuilder().setDedupKey(Checks.nonEmpty(key, "dedupKey")));
  }

  /** Sets how long the dedup key counts. The default is the queue's window. */
  public NewJob dedupWindow(Duration window) {
    return with(spec.toBuilder().setDedupWindow(span(window, "dedupWindow")));
  }

  /** Makes the dedup key count while the job waits, or until it is done, instead of a window. */
  public NewJob dedupScope(DedupScope scope) {
    return with(spec.toBuilder().setDedupScope(Checks.present(scope, "dedupScope")));
  }

  /** Makes this job replace a waiting job with the same dedup key. */
  public NewJob replacing() {
    return with(spec.toBuilder().setOnRepeat(OnRepeat.ON_REPEAT_REPLACE));
  }

  /** With {@link #replacing}, limits the total delay since the first of the enqueues. */
  public NewJob maxDelay(Duration delay) {
    return with(spec.toBuilder().setMaxDelay(span(delay, "maxDelay")));
  }

  /** Sets the job's group, such as a tenant. The groups of a queue take turns. */
  public NewJob group(String group) {
    return with(spec.toBuilder().setGroup(Checks.nonEmpty(group, "group")));
  }

  /** Keeps the job's record and result for at least this long after it has finished. */
  public NewJob keepFinished(Duration time) {
    return with(spec.toBuilder().setKeepFinished(span(time, "keepFinished")));
  }

  Object data() {
    return data;
  }

  JobSpec.Builder options() {
    if (!spec.hasRunAt()) {
      return spec.toBuilder();
    }
    // Older servers know only the delay.
    Duration delay = Duration.between(Instant.now(), Times.fromProto(spec.getRunAt()));
    return spec.toBuilder().setDelay(Times.toProto(delay.isNegative() ? Duration.ZERO : delay));
  }

  private NewJob with(JobSpec.Builder changed) {
    return new NewJob(data, changed.build());
  }

  private static com.google.protobuf.Duration span(Duration value, String name) {
    return Times.toProto(Checks.span(value, name));
  }
}
