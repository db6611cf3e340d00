package io.holdfast;

import com.fasterxml.jackson.databind.node.ArrayNode;
import com.fasterxml.jackson.databind.node.JsonNodeFactory;
import com.fasterxml.jackson.databind.node.ObjectNode;
import com.google.protobuf.Duration;
import io.holdfast.v1.JobSpec;
import java.time.Instant;
import java.util.HexFormat;
import java.util.List;
import java.util.Locale;

/**
 * Jobs as rows of the outbox table, which client/go/outbox/schema.sql defines. All rows of a call
 * travel as one JSON text.
 */
final class OutboxRows {
  static final String COLUMNS = "queue, body, priority, delay, run_at, lease, ttl, attributes, "
      + "group_name, dedup_key, dedup_window, dedup_scope, on_repeat, max_delay, keep_finished";
  private static final int BYTES_MAX = 128 << 20;

  private OutboxRows() {}

  /** Throws an IllegalArgumentException for a job that the table or the server would reject. */
  static String toJson(String queue, List<JobSpec> jobs) {
    check(Checks.nonEmpty(queue, "queue"), JobSpec.getDefaultInstance());
    Checks.that(jobs.stream().mapToLong(JobSpec::getSerializedSize).sum() <= BYTES_MAX,
        "the jobs of one call can have at most " + (BYTES_MAX >> 20) + " MiB");
    ArrayNode rows = JsonNodeFactory.instance.arrayNode();
    for (JobSpec job : jobs) {
      try {
        check(queue, job);
        fill(rows.addObject().put("queue", queue), job);
      } catch (IllegalArgumentException error) {
        throw jobs.size() == 1 ? error : new IllegalArgumentException(
            "items[" + jobs.indexOf(job) + "]: " + error.getMessage() + ". No job was added");
      }
    }
    return rows.toString();
  }

  /** A row reaches the server as late as a follow-up does, so it needs the same checks. */
  private static void check(String queue, JobSpec job) {
    try {
      FollowUps.check(queue, job);
    } catch (IllegalArgumentException error) {
      throw new IllegalArgumentException(error.getMessage().replaceFirst("follow-up", "job"));
    }
  }

  private static void fill(ObjectNode row, JobSpec job) {
    row.put("body", "\\x" + HexFormat.of().formatHex(job.getBody().toByteArray()));
    job.getAllFields().forEach((field, value) -> {
      String name = field.getName();
      switch (name) {
        case "body" -> { }
        case "priority" -> row.put(name, Integer.toUnsignedLong(job.getPriority()));
        case "delay", "lease", "ttl", "dedup_window", "max_delay", "keep_finished" ->
            row.put(name, interval((Duration) value));
        // PostgreSQL cannot read the earliest Instants, and any time in the past means now.
        case "run_at" -> row.put(name, (job.getRunAt().getSeconds() < 0
            ? Instant.EPOCH : Times.fromProto(job.getRunAt())).toString());
        case "attributes" -> {
          ObjectNode attributes = row.putObject(name);
          job.getAttributesMap().forEach((key, text) -> attributes.put(
              storable(key, "a key of the attributes"), storable(text, "attributes[" + key + "]")));
        }
        case "group" -> row.put("group_name", job.getGroup());
        case "dedup_key" -> row.put(name, storable(job.getDedupKey(), "dedupKey"));
        // ON_REPEAT_KEEP becomes keep.
        case "dedup_scope", "on_repeat" ->
            row.put(name, value.toString().substring(name.length() + 1).toLowerCase(Locale.ROOT));
        default -> throw new IllegalArgumentException("the outbox table cannot hold " + name);
      }
    });
  }

  private static String interval(Duration span) {
    return span.getSeconds() + " seconds " + (span.getNanos() + 999) / 1000 + " microseconds";
  }

  private static String storable(String text, String name) {
    Checks.that(text.indexOf(0) < 0, name + " has a NUL character, which PostgreSQL cannot store");
    return text;
  }
}
