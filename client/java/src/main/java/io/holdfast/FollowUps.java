package io.holdfast;

import com.google.protobuf.ByteString;
import io.holdfast.v1.DedupScope;
import io.holdfast.v1.FollowUp;
import io.holdfast.v1.JobSpec;
import io.holdfast.v1.OnRepeat;
import io.holdfast.v1.TypedAttribute;
import java.time.Duration;
import java.util.regex.Pattern;

/**
 * Rejects a follow-up that no server would accept, with an IllegalArgumentException. The server
 * sees it only after the work is done. docs/errors-and-limits.md has the limits.
 */
final class FollowUps {
  private static final Pattern QUEUE = Pattern.compile("(?!-)[A-Za-z0-9+/;.$_()-]{1,200}");
  private static final Pattern CONTROL = Pattern.compile("\\p{Cntrl}");
  private static final int ATTRIBUTE_BYTES_MAX = 16 << 10;
  private static final int BATCH_JOB_BYTES_MAX = 64 << 10;
  // The server rounds up to microseconds, and takes at least 1 ms.
  private static final Duration SHORTEST = Duration.ofNanos(999_001);

  private FollowUps() {}

  static void check(String queue, JobSpec job) {
    Checks.that(QUEUE.matcher(queue).matches(), "the follow-up's queue \"" + Failures.cut(queue)
        + "\" must have 1 to 200 of A-Z a-z 0-9 - + / ; . $ _ ( ), and not begin with -");
    size(job.getGroupBytes().size(), 128, "group");
    Checks.that(!CONTROL.matcher(job.getGroup()).find(),
        "the follow-up's group must not have control characters");
    size(job.getBody().size() + typedBytes(job), Payloads.BODY_BYTES_MAX, "body");
    size(attributeBytes(job), ATTRIBUTE_BYTES_MAX, "attributes");
    checkAttributeNames(job);
    checkDeduplication(job);
    span(job.getDelay(), Duration.ZERO, 3650, job.hasRunAt() ? "runAt" : "delay");
    span(job.getLease(), SHORTEST, 30, "lease");
    span(job.getTtl(), SHORTEST, 3650, "ttl");
    span(job.getDedupWindow(), Duration.ZERO, 30, "dedupWindow");
    span(job.getKeepFinished(), Duration.ZERO, 90, "keepFinished");
    span(job.getMaxDelay(), Duration.ZERO, 3650, "maxDelay");
  }

  /** Makes the further checks for the follow-up of a batch, and returns it. */
  static FollowUp.Builder checkForBatch(FollowUp.Builder followUp) {
    JobSpec job = followUp.getJob();
    Checks.that(!job.hasRunAt(), "the follow-up of a batch cannot have runAt; use delay");
    size(job.getBody().size() + attributeBytes(job) + typedBytes(job), BATCH_JOB_BYTES_MAX,
        "body and attributes");
    return followUp;
  }

  private static void checkAttributeNames(JobSpec job) {
    Checks.range(job.getAttributesCount() + job.getTypedAttributesCount(), 0,
        Payloads.ATTRIBUTES_MAX, "the number of the follow-up's attributes");
    job.getAttributesMap().keySet().forEach(key -> size(bytes(key), 255, "attribute key"));
    for (TypedAttribute typed : job.getTypedAttributesList()) {
      size(typed.getNameBytes().size(), 256, "attribute name");
      size(typed.getTypeBytes().size(), 256, "attribute type");
      Checks.that(!job.containsAttributes(typed.getName()),
          "the follow-up has two attributes with the name " + typed.getName());
    }
  }

  private static void checkDeduplication(JobSpec job) {
    size(job.getDedupKeyBytes().size(), 255, "dedupKey");
    boolean scoped = job.getDedupScope() == DedupScope.DEDUP_SCOPE_WAITING
        || job.getDedupScope() == DedupScope.DEDUP_SCOPE_DONE;
    boolean replaces = job.getOnRepeat() == OnRepeat.ON_REPEAT_REPLACE;
    Checks.that(!job.getDedupKey().isEmpty() || !scoped && !replaces,
        "the follow-up needs a dedupKey for " + (scoped ? "dedupScope" : "replacing"));
    Checks.that(!scoped || Times.fromProto(job.getDedupWindow()).isZero(),
        "the follow-up cannot have a dedupWindow with " + job.getDedupScope());
    Checks.that(replaces || Times.fromProto(job.getMaxDelay()).isZero(),
        "the follow-up can have maxDelay only with replacing");
  }

  private static long attributeBytes(JobSpec job) {
    return job.getAttributesMap().entrySet().stream()
        .mapToLong(entry -> bytes(entry.getKey()) + bytes(entry.getValue()))
        .sum();
  }

  private static long typedBytes(JobSpec job) {
    return job.getTypedAttributesList().stream()
        .mapToLong(typed -> bytes(typed.getName() + typed.getType()) + typed.getValue().size())
        .sum();
  }

  private static long bytes(String text) {
    return ByteString.copyFromUtf8(text).size();
  }

  private static void size(long bytes, int limit, String name) {
    Checks.that(bytes <= limit,
        "the follow-up has " + bytes + " bytes in its " + name + ", more than " + limit);
  }

  /** Zero means unset. */
  private static void span(
      com.google.protobuf.Duration given, Duration shortest, int daysMax, String name) {
    Duration span = Times.fromProto(given);
    Checks.that(span.isZero() || span.compareTo(shortest) >= 0,
        "the follow-up's " + name + " must be at least 1 ms, not " + span);
    Checks.that(span.compareTo(Duration.ofDays(daysMax)) <= 0,
        "the follow-up's " + name + " must be within " + daysMax + " days, not " + span);
  }
}
