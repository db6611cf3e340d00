package io.holdfast;

import io.holdfast.v1.Child;
import io.holdfast.v1.JobSpec;
import io.holdfast.v1.JobSpecOrBuilder;
import java.security.MessageDigest;
import java.security.NoSuchAlgorithmException;
import java.util.Arrays;
import java.util.EnumSet;
import java.util.HexFormat;
import java.util.Set;
import java.util.concurrent.ExecutionException;

/** Encodes and checks the child of a call. */
final class Children {
  private static final int DIGEST_BYTES = 8;
  private static final int DEPTH_MAX = 6;
  private static final Set<Shape> CONTAINERS = EnumSet.of(
      Shape.COLLECTION, Shape.ARRAY, Shape.MAP, Shape.ENTRY, Shape.OPTIONAL, Shape.RECORD);

  private Children() {}

  /** Returns the child without its step. Throws an IllegalArgumentException. */
  static Child.Builder of(Job<?> parent, ChildCall<?> call, Object item) {
    JobSpec.Builder job = parent.payloads.spec(item).toBuilder();
    Checks.that(job.getDedupKey().isEmpty(), "a child cannot have a dedupKey: it has one parent");
    if (job.getGroup().isEmpty()) {
      job.setGroup(parent.group());
    }
    if (!job.hasPriority()) {
      job.setPriority(parent.info().getPriority());
    }
    try {
      FollowUps.check(call.queue, job.build());
    } catch (IllegalArgumentException wrong) {
      throw new IllegalArgumentException(wrong.getMessage().replaceFirst("follow-up", "child"));
    }
    return Child.newBuilder()
        .setQueue(call.queue)
        .setJob(job)
        .setDigest(call.name == null ? digest(job, item) : "")
        .setWaitOnFailure(call.waitsOnFailure);
  }

  static String digest(JobSpecOrBuilder job, Object item) {
    byte[] body = job.getBody().toByteArray();
    try {
      if (isShuffled(NewJob.of(item).data(), 0)) {
        Arrays.sort(body); // Otherwise a replay in another JVM would see other data.
      }
      return sha256(body, DIGEST_BYTES);
    } catch (IllegalAccessException | ExecutionException error) {
      throw new IllegalStateException("could not compute the digest of a child's data", error);
    }
  }

  /** Returns the first bytes of the hash, in hex. */
  static String sha256(byte[] data, int bytes) {
    try {
      return HexFormat.of().formatHex(MessageDigest.getInstance("SHA-256").digest(data), 0, bytes);
    } catch (NoSuchAlgorithmException error) {
      throw new IllegalStateException("this JVM has no SHA-256", error);
    }
  }

  /** Returns whether the data holds a Map.of or Set.of, whose order differs in each JVM. */
  private static boolean isShuffled(Object data, int depth)
      throws IllegalAccessException, ExecutionException {
    Shape shape = Shape.of(data);
    if (depth > DEPTH_MAX || !CONTAINERS.contains(shape)) {
      return false;
    }
    Object[] parts = shape.open(data);
    if (data.getClass().getName().startsWith("java.util.ImmutableCollections$")
        && (shape == Shape.MAP ? parts.length > 2 : data instanceof Set && parts.length > 1)) {
      return true;
    }
    for (Object part : parts) {
      if (isShuffled(part, depth + 1)) {
        return true;
      }
    }
    return false;
  }
}
