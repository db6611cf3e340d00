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
    ProtobufVersion.check();
    return data instanceof NewJob job ? job : new NewJob(data, JobSpec.getDefaultInstance());
  }

  // Begin of generated methods. tools/generate writes them from queue/model/job_fields.toml.

  /** The smallest number comes first. Default: 1024. */
  public NewJob priority(long value) {
    var checked = count(value, "priority");
    return with(spec.toBuilder().setPriority(checked));
  }

  /** How long the job waits before it is ready. Default: ready at once. */
  public NewJob delay(Duration value) {
    var checked = span(value, "delay");
    return with(spec.toBuilder().setDelay(checked));
  }

  /** How long a worker may hold the job before it must renew the lease. Default: the queue's. */
  public NewJob lease(Duration value) {
    var checked = span(value, "lease");
    return with(spec.toBuilder().setLease(checked));
  }

  /** How long after the enqueue the job is still worth doing. Default: the queue's. */
  public NewJob ttl(Duration value) {
    var checked = span(value, "ttl");
    return with(spec.toBuilder().setTtl(checked));
  }

  /**
   * While the key is taken, an enqueue returns the earlier job's id or replaces that job. Default:
   * no deduplication.
   */
  public NewJob dedupKey(String value) {
    var checked = Checks.nonEmpty(value, "dedupKey");
    return with(spec.toBuilder().setDedupKey(checked));
  }

  /** How long the queue remembers the job's dedup key. Default: the queue's. */
  public NewJob dedupWindow(Duration value) {
    var checked = span(value, "dedupWindow");
    return with(spec.toBuilder().setDedupWindow(checked));
  }

  /** The job's group, such as a tenant. The groups of a queue take turns. Default: none. */
  public NewJob group(String value) {
    var checked = Checks.nonEmpty(value, "group");
    return with(spec.toBuilder().setGroup(checked));
  }

  /**
   * Keeps a record of the finished job for at least this long. Default: as long as the queue does.
   */
  public NewJob keepFinished(Duration value) {
    var checked = span(value, "keepFinished");
    return with(spec.toBuilder().setKeepFinished(checked));
  }

  /** If repeats replace the job: the longest that they can put it off. Default: no limit. */
  public NewJob maxDelay(Duration value) {
    var checked = span(value, "maxDelay");
    return with(spec.toBuilder().setMaxDelay(checked));
  }

  // End of generated methods.

  /** Sets when the job is ready, in place of a delay. The past means now. */
  public NewJob runAt(Instant time) {
    return with(spec.toBuilder().setRunAt(Times.toProto(Checks.present(time, "runAt"))));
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

  /**
   * Makes the dedup key count only for its window, while the job waits, or until it is done.
   * Without a scope, duplicates are dropped for the window, and a get, cancel or replace finds the
   * key's newest unfinished job after that too.
   */
  public NewJob dedupScope(DedupScope scope) {
    return with(spec.toBuilder().setDedupScope(Checks.present(scope, "dedupScope")));
  }

  /** Makes this job replace a waiting job with the same dedup key. */
  public NewJob replacing() {
    return with(spec.toBuilder().setOnRepeat(OnRepeat.ON_REPEAT_REPLACE));
  }

  Object data() {
    return data;
  }

  JobSpec.Builder options() {
    return spec.toBuilder();
  }

  private NewJob with(JobSpec.Builder changed) {
    return new NewJob(data, changed.build());
  }

  private static int count(long value, String name) {
    Checks.range(value, 0, 0xffff_ffffL, name);
    return (int) value;
  }

  private static com.google.protobuf.Duration span(Duration value, String name) {
    return Times.toProto(Checks.span(value, name));
  }
}
