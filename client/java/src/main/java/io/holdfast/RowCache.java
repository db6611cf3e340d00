package io.holdfast;

import io.holdfast.v1.Step;
import java.util.ArrayList;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;

/**
 * Keeps the rows of long workflows, so that a replay reads only the new ones. Thread-safe. Above
 * 32 MiB, it drops the jobs that ran least recently.
 */
final class RowCache {
  private static final long BYTES_MAX = 32 << 20;
  private static final int ROW_OVERHEAD_BYTES = 400;

  private record Entry(List<Step> rows, long bytes) {}

  private final Map<Long, Entry> jobs = new LinkedHashMap<>();
  private long bytes;

  /** Returns all rows of a job that was handed out. Throws a HoldfastException. */
  List<Step> read(Calls calls, io.holdfast.v1.Job job) {
    if (job.getStepsCount() >= job.getStepCount()) {
      return job.getStepsList();
    }
    List<Step> rows = new ArrayList<>(take(job.getId()));
    int last = rows.size() - 1;
    int skip = last - job.getStepsOffset();
    List<Step> more = List.of();
    if (skip >= 0 && skip < job.getStepsCount()) {
      more = job.getStepsList().subList(skip, job.getStepsCount());
    } else if (last >= 0 && last < job.getStepCount()) {
      more = StepRows.read(calls, job.getId(), last);
    }
    // The last known row is read again, because a restart or a restore replaces the rows.
    if (!more.isEmpty() && isSame(more.get(0), rows.get(last))) {
      rows.addAll(more.subList(1, more.size()));
    } else {
      rows = StepRows.read(calls, job.getId(), 0);
    }
    long size = rows.stream().mapToLong(row -> row.getSerializedSize() + ROW_OVERHEAD_BYTES).sum();
    if (size <= BYTES_MAX) {
      put(job.getId(), new Entry(rows, size));
    }
    return rows;
  }

  /** Removes a job's rows, and returns them. */
  synchronized List<Step> take(long id) {
    Entry old = jobs.remove(id);
    bytes -= old == null ? 0 : old.bytes;
    return old == null ? List.of() : old.rows;
  }

  private synchronized void put(long id, Entry entry) {
    take(id);
    jobs.put(id, entry);
    bytes += entry.bytes;
    while (bytes > BYTES_MAX) {
      take(jobs.keySet().iterator().next());
    }
  }

  private static boolean isSame(Step one, Step other) {
    return one.getLogMicros() == other.getLogMicros() && one.getKindValue() == other.getKindValue()
        && one.getName().equals(other.getName());
  }
}
