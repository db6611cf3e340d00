package io.holdfast;

import io.holdfast.v1.HoldfastGrpc;
import io.holdfast.v1.ListStepsRequest;
import io.holdfast.v1.ListStepsResponse;
import io.holdfast.v1.Step;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;

/** A job's stored steps, folded by name. Not thread-safe. */
final class StepRows {
  /** The CALL of each step that has one. */
  final Map<String, Step> calls = new HashMap<>();
  /** The first VALUE, END or SLEEP of each step that has one. */
  final Map<String, Step> decided = new LinkedHashMap<>();
  /** All rows, including those that no longer count. */
  int count;

  /** Reads all pages. Throws a HoldfastException. */
  static List<Step> read(Calls calls, long jobId) {
    var rows = new ArrayList<Step>();
    ListStepsResponse page;
    do {
      var request = ListStepsRequest.newBuilder().setJobId(jobId).setOffset(rows.size()).build();
      page = Futures.await(calls.call(HoldfastGrpc.getListStepsMethod(), request));
    } while (rows.addAll(page.getStepsList()) && rows.size() < page.getStepCount());
    return rows;
  }

  void add(Step row) {
    count++;
    switch (row.getKind()) {
      case STEP_KIND_CALL -> calls.putIfAbsent(row.getName(), row);
      case STEP_KIND_VALUE, STEP_KIND_END, STEP_KIND_SLEEP ->
          decided.putIfAbsent(row.getName(), row);
      case STEP_KIND_RESET -> {
        calls.remove(row.getName());
        decided.remove(row.getName());
      }
      default -> { } // A newer server may have more kinds.
    }
  }
}
