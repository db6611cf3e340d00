package io.holdfast;

import io.holdfast.v1.FollowUp;
import java.util.ArrayList;
import java.util.List;

/** The follow-ups that a handler has named. Thread-safe. */
final class FollowUpList {
  private final List<FollowUp> all = new ArrayList<>();
  private long bytes;

  synchronized void add(FollowUp followUp) {
    long total = bytes + followUp.getSerializedSize();
    Checks.range(all.size() + 1, 1, ServerLimits.FOLLOW_UPS_MAX, "the number of follow-ups");
    Checks.that(all.isEmpty() || total <= Job.ADDED_BYTES_MAX,
        "the follow-ups of a job can have at most 15 MiB in all");
    all.add(followUp);
    bytes = total;
  }

  synchronized int size() {
    return all.size();
  }

  synchronized void keepFirst(int count) {
    all.subList(Math.min(count, all.size()), all.size()).clear();
    bytes = all.stream().mapToLong(FollowUp::getSerializedSize).sum();
  }

  synchronized List<FollowUp> copy() {
    return List.copyOf(all);
  }
}
