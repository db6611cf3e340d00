package io.holdfast;

import java.nio.charset.StandardCharsets;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.List;
import java.util.Map;

/** The names that one run of a handler has given to its steps. Not thread-safe. */
final class StepNames {
  private final List<String> inOrder = new ArrayList<>();
  // For each used name, the highest counter that was tried after it.
  private final Map<String, Integer> counters = new HashMap<>();

  static String check(String name) {
    int bytes = Checks.text(name, "the step's name").getBytes(StandardCharsets.UTF_8).length;
    if (bytes == 0 || bytes > ServerLimits.STEP_NAME_BYTES_MAX
        || FollowUps.CONTROL.matcher(name).find()) {
      throw new IllegalArgumentException("the step's name \"" + Failures.cut(name)
          + "\" must have 1 to 200 bytes and no control characters");
    }
    return name;
  }

  static String kickCommand(long job, String step) {
    String word = step.matches("[\\w./:@-]+") ? step : "'" + step.replace("'", "'\\''") + "'";
    return Rules.kickCommand(Long.toString(job), word);
  }

  /** Returns the first of NAME, NAME#2, NAME#3... that is unused. */
  String unused(String wanted) {
    String name = wanted;
    while (counters.containsKey(name)) {
      name = wanted + "#" + counters.merge(wanted, 1, Integer::sum);
    }
    return name;
  }

  String claim(String wanted) {
    String name = unused(wanted);
    counters.put(check(name), 1);
    inOrder.add(name);
    return name;
  }

  boolean contains(String name) {
    return counters.containsKey(name);
  }

  int size() {
    return inOrder.size();
  }

  List<String> all() {
    return inOrder;
  }

  /** Frees all later names. */
  void keepFirst(int count) {
    List<String> later = inOrder.subList(Math.min(count, size()), size());
    later.forEach(counters::remove);
    later.clear();
    counters.replaceAll((name, counter) -> 1);
  }
}
