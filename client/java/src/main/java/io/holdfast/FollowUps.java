package io.holdfast;

import com.google.protobuf.ByteString;
import io.holdfast.v1.DedupScope;
import io.holdfast.v1.FollowUp;
import io.holdfast.v1.JobSpec;
import io.holdfast.v1.OnRepeat;
import io.holdfast.v1.TypedAttribute;
import java.time.Duration;
import java.time.Instant;
import java.util.regex.Pattern;

/**
 * Rejects a follow-up that no server would accept, with an IllegalArgumentException. The server
 * sees it only after the work is done. docs/errors-and-limits.md has the limits.
 */
final class FollowUps {
  static final Pattern QUEUE = Pattern.compile("(?!-)[A-Za-z0-9+/;.$_()-]{1,200}");
  static final Pattern CONTROL = Pattern.compile("\\p{Cntrl}");

  private FollowUps() {}

  static void check(String queue, JobSpec job) {
    Checks.that(QUEUE.matcher(queue).matches(), "the follow-up's queue \"" + Failures.cut(queue)
        + "\" must have 1 to 200 of A-Z a-z 0-9 - + / ; . $ _ ( ), and not begin with -");
    JobRanges.check(job);
    Checks.that(!CONTROL.matcher(job.getGroup()).find(),
        "the follow-up's group must not have control characters");
    size(job.getBody().size() + typedBytes(job), ServerLimits.BODY_BYTES_MAX, "body");
    size(attributeBytes(job), ServerLimits.ATTRIBUTE_BYTES_MAX, "attributes");
    checkAttributeNames(job);
    checkDeduplication(job);
    span(job.getDelay(), "delay", Duration.ZERO, Times.LONGEST);
    Checks.that(!Times.fromProto(job.getRunAt()).isAfter(Instant.now().plus(Times.LONGEST)),
        "the follow-up's runAt must be within " + Times.LONGEST.toDays() + " days");
  }

  /** Makes the further checks for the follow-up of a batch, and returns it. */
  static FollowUp.Builder checkForBatch(FollowUp.Builder followUp) {
    JobSpec job = followUp.getJob();
    Checks.that(!job.hasRunAt(), "the follow-up of a batch cannot have runAt; use delay");
    size(job.getBody().size() + attributeBytes(job) + typedBytes(job),
        ServerLimits.BATCH_JOB_BYTES_MAX, "body and attributes");
    return followUp;
  }

  private static void checkAttributeNames(JobSpec job) {
    Checks.range(job.getAttributesCount() + job.getTypedAttributesCount(), 0,
        ServerLimits.ATTRIBUTES_MAX, "the number of the follow-up's attributes");
    job.getAttributesMap().keySet()
        .forEach(key -> size(bytes(key), ServerLimits.ATTRIBUTE_KEY_BYTES_MAX, "attribute key"));
    for (TypedAttribute typed : job.getTypedAttributesList()) {
      size(typed.getNameBytes().size(), ServerLimits.TYPED_NAME_BYTES_MAX, "attribute name");
      size(typed.getTypeBytes().size(), ServerLimits.ATTRIBUTE_TYPE_BYTES_MAX, "attribute type");
      Checks.that(!job.containsAttributes(typed.getName()),
          "the follow-up has two attributes with the name " + typed.getName());
    }
  }

  private static void checkDeduplication(JobSpec job) {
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

  static void size(long bytes, int limit, String name) {
    Checks.that(bytes <= limit,
        "the follow-up has " + bytes + " bytes in its " + name + ", more than " + limit);
  }

  static void count(int unsigned, long limit, String name) {
    Checks.range(Integer.toUnsignedLong(unsigned), 0, limit, "the follow-up's " + name);
  }

  /** Zero means unset. The server rounds up to microseconds. */
  static void span(com.google.protobuf.Duration given, String name, Duration least, Duration most) {
    Duration span = Times.fromProto(given);
    Checks.that(span.isZero() || span.compareTo(least.minusNanos(999)) >= 0,
        "the follow-up's " + name + " must be at least " + least.toMillis() + " ms, not " + span);
    Object limit = most.equals(Duration.ofDays(most.toDays())) ? most.toDays() + " days" : most;
    Checks.that(span.compareTo(most) <= 0,
        "the follow-up's " + name + " must be within " + limit + ", not " + span);
  }
}
