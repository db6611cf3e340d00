package io.holdfast;

import com.google.protobuf.FieldMask;
import io.holdfast.v1.GroupOverrides;
import io.holdfast.v1.RateLimit;
import io.holdfast.v1.UpdateGroupRequest;
import java.time.Duration;
import java.util.Set;
import java.util.TreeSet;

/**
 * The limits that {@link Client#updateGroup} changes. The others stay as they are. Not thread-safe.
 */
public final class GroupChange {
  private final GroupOverrides.Builder overrides = GroupOverrides.newBuilder();
  private final Set<String> paths = new TreeSet<>();

  GroupChange() {}

  /** Sets how many of the group's jobs may be reserved at once. It must be at least 1. */
  public GroupChange maxReserved(long jobs) {
    Checks.that(jobs > 0, "maxReserved must be at least 1, not " + jobs
        + "; use noMaxReserved to lift the limit, or pauseGroup to stop the group");
    change("max_reserved").setMaxReserved(jobs);
    return this;
  }

  /** Exempts the group from the queue's group_max_reserved. */
  public GroupChange noMaxReserved() {
    change("max_reserved").setMaxReserved(0);
    return this;
  }

  /** Makes the group follow the queue's group_max_reserved again. */
  public GroupChange inheritMaxReserved() {
    change("max_reserved").clearMaxReserved();
    return this;
  }

  /** Hands out at most this many of the group's jobs in a period of 1 s to a day, evenly spaced. */
  public GroupChange maxRate(int jobs, Duration period) {
    return maxRate(jobs, period, 1);
  }

  /** Sets a rate, and how many jobs can be handed out at once after a quiet time. */
  public GroupChange maxRate(int jobs, Duration period, int burst) {
    Checks.that(jobs > 0, "maxRate needs at least 1 job, not " + jobs
        + "; use noMaxRate to lift the limit, or pauseGroup to stop the group");
    Checks.that(!Checks.span(period, "period").isZero(), "period must not be zero");
    Checks.that(burst > 0, "burst must be at least 1, not " + burst);
    change("max_rate").setMaxRate(
        RateLimit.newBuilder().setJobs(jobs).setPeriod(Times.toProto(period)).setBurst(burst));
    return this;
  }

  /** Exempts the group from the queue's group_max_rate. */
  public GroupChange noMaxRate() {
    change("max_rate").setMaxRate(RateLimit.getDefaultInstance());
    return this;
  }

  /** Makes the group follow the queue's group_max_rate again. */
  public GroupChange inheritMaxRate() {
    change("max_rate").clearMaxRate();
    return this;
  }

  /** Sets how many jobs the group may have, in all states together. It must be at least 1. */
  public GroupChange maxJobs(long jobs) {
    Checks.that(jobs > 0, "maxJobs must be at least 1, not " + jobs
        + "; use noMaxJobs to lift the limit");
    change("max_jobs").setMaxJobs(jobs);
    return this;
  }

  /** Exempts the group from the queue's group_max_jobs. */
  public GroupChange noMaxJobs() {
    change("max_jobs").setMaxJobs(0);
    return this;
  }

  /** Makes the group follow the queue's group_max_jobs again. */
  public GroupChange inheritMaxJobs() {
    change("max_jobs").clearMaxJobs();
    return this;
  }

  void paused(boolean paused) {
    change("paused").setPaused(paused);
  }

  UpdateGroupRequest request(String queue, String group) {
    return UpdateGroupRequest.newBuilder()
        .setQueue(Checks.nonEmpty(queue, "queue"))
        .setGroup(Checks.nonEmpty(group, "group"))
        .setOverrides(overrides)
        .setUpdateMask(FieldMask.newBuilder().addAllPaths(paths))
        .build();
  }

  private GroupOverrides.Builder change(String path) {
    paths.add(path);
    return overrides;
  }
}
