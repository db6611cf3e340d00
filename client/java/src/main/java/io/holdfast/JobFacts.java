package io.holdfast;

import io.holdfast.v1.JobState;
import java.util.Map;

/** Describes the job that {@link Job#forTest} makes. Not thread-safe. */
public final class JobFacts {
  private final io.holdfast.v1.Job.Builder message = io.holdfast.v1.Job.newBuilder();
  private Codec codec = Codec.json();

  JobFacts() {
    message.setState(JobState.JOB_STATE_RESERVED).setPriority(1024);
    id(1).queue("test").attempt(1);
  }

  /** Sets the id. The default is 1. */
  public JobFacts id(long id) {
    Checks.range(id, 1, Long.MAX_VALUE, "id");
    message.setId(id).getLeaseBuilder().setJobId(id);
    return this;
  }

  /** Sets the queue. The default is "test". */
  public JobFacts queue(String name) {
    message.setQueue(Checks.nonEmpty(name, "queue"));
    return this;
  }

  /** Sets the attempt and the token, as if all earlier attempts had failed. The default is 1. */
  public JobFacts attempt(int number) {
    Checks.range(number, 1, Integer.MAX_VALUE, "attempt");
    message.setAttempts(number).setFailures(number - 1).getLeaseBuilder().setToken(number);
    return this;
  }

  /** Sets the group. The default is none. */
  public JobFacts group(String name) {
    message.setGroup(Checks.nonEmpty(name, "group"));
    return this;
  }

  /** Adds an attribute. */
  public JobFacts attribute(String key, String value) {
    Checks.nonEmpty(key, "a key of the attributes");
    message.putAttributes(key, Checks.text(value, "attributes[" + key + "]"));
    return this;
  }

  /** Sets the codec for the body and the follow-ups. The default is {@link Codec#json()}. */
  public JobFacts codec(Codec chosen) {
    codec = Checks.present(chosen, "codec");
    return this;
  }

  @SuppressWarnings("unchecked") // The job already has its data, so it never decodes to this type.
  <T> Job<T> job(T data) {
    Checks.that(!(Checks.present(data, "data") instanceof NewJob),
        "forTest takes plain data, not a NewJob; set the options in its second argument");
    var payloads = new Payloads(codec, Map::of);
    message.setBody(payloads.spec(data).getBody());
    return new Job<>(message.build(), (Class<T>) data.getClass(), payloads);
  }
}
