package io.holdfast;

import io.holdfast.StepRows.Position;
import io.holdfast.v1.Child;
import io.holdfast.v1.JobOutcome;
import io.holdfast.v1.Step;
import io.holdfast.v1.StepKind;
import java.time.Duration;
import java.time.temporal.ChronoUnit;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.HashSet;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.TreeSet;
import java.util.concurrent.CancellationException;
import java.util.regex.Matcher;
import java.util.regex.Pattern;
import java.util.stream.Stream;

/**
 * Compares a replay with the path that earlier runs have stored. It needs the workflow's lock. The
 * rules are those of "Check the path" in docs/reference/workflows.md.
 */
final class StoredPath {
  /** Begins the name of a patch's CHOICE row. */
  static final String PATCH = "patched:";
  private static final String SKIPPED = "patch_skipped";
  private static final Pattern SERIES = Pattern.compile("([0-9]{1,9}) ([0-9]{1,9})");
  private static final int NEW = Integer.MAX_VALUE; // The index of a name without a row.
  private static final Duration WAIT_FOR_BRANCHES = Duration.ofSeconds(1);
  private static final Duration DELAY_MIN = Duration.ofSeconds(1);
  private static final Duration DELAY_MAX = Duration.ofMinutes(1);
  private static final Duration SERIES_MAX = Duration.ofHours(1);

  private record Patch(String name, Position at, Step follower) {}

  private final Workflow workflow;
  private final StepRows rows;
  private final Map<String, Integer> firstRows = new HashMap<>(); // It outlasts a RESET.
  private final Map<String, Integer> firstWaits = new HashMap<>(); // By the message's name.
  private final Map<String, Patch> unreached = new LinkedHashMap<>();
  private List<Step> stored = List.of();
  private String lastSkip = ""; // The text of the latest note, unless the job has gone on since.
  private Position latestFuture = Position.FIRST;
  private boolean hasSkipped;
  private String newSkip; // Null unless this run must store a note.

  StoredPath(Workflow workflow) {
    this.workflow = workflow;
    rows = workflow.rows;
  }

  void load(List<Step> all) {
    stored = all;
    var entered = new LinkedHashMap<String, Position>(); // They have no follower yet.
    for (int i = 0; i < all.size(); i++) {
      Step row = all.get(i);
      String name = row.getName();
      if (row.getKind() == StepKind.STEP_KIND_CHOICE && name.startsWith(PATCH)) {
        if (Boolean.parseBoolean(StepRows.text(row))) {
          entered.put(name, new Position(row.getLogMicros(), i));
        }
      } else if (row.getKind() == StepKind.STEP_KIND_RESET) {
        entered.remove(name);
        unreached.remove(name);
      } else if (index(row, i)) {
        entered.forEach((patch, at) -> unreached.put(patch, new Patch(patch, at, row)));
        entered.clear();
        lastSkip = "";
      }
    }
  }

  /** The handler has called patched. */
  void reach(String patch) {
    unreached.remove(patch);
  }

  /** A future is complete from the start, so its callbacks run before the handler goes on. */
  void noteFuture(Position ended) {
    latestFuture = latestFuture.isBefore(ended) ? ended : latestFuture;
  }

  /** Returns whether this step, or a suspension for null, would skip a patch as things stand. */
  boolean isInDoubt(String step) {
    return skippedBy(step) != null;
  }

  /** Throws the mark if the step would skip a patch. It first lets other branches get there. */
  void checkStep(String step, boolean blocksHandler) {
    Deadline patience = Deadline.after(WAIT_FOR_BRANCHES);
    for (Patch patch = skippedBy(step); patch != null; patch = skippedBy(step)) {
      if (blocksHandler && patch.at.isBefore(latestFuture)) {
        return; // This may be a callback that the first run got only after the patch.
      } else if (patience.passed() || hasSkipped) {
        skip(patch);
        workflow.checkMark();
      }
      try {
        workflow.wait(Branches.TICK.toMillis());
      } catch (InterruptedException cancelled) {
        Thread.currentThread().interrupt();
        throw new CancellationException(
            workflow.job + " was interrupted before the step \"" + step + "\"");
      }
    }
  }

  /** For a run that has not failed. It is the last one unless it waits for something. */
  void checkEnd(boolean isLast) {
    Patch patch = isLast ? skippedAt(NEW) : skippedBy(null);
    if (patch != null) {
      skip(patch);
    } else if (!firstRows.isEmpty()) {
      warnIfLeft(isLast);
    }
  }

  /** After a skip, replaces all that the run has noted with the skip's note, and returns true. */
  boolean keepOnlySkip() {
    if (hasSkipped) {
      rows.pending.clear();
    }
    if (newSkip != null) {
      rows.note(SKIPPED, newSkip);
    }
    return hasSkipped;
  }

  /** Returns whether the row can be a patch's follower. */
  private boolean index(Step row, int index) {
    String name = row.getName();
    switch (row.getKind()) {
      case STEP_KIND_VALUE, STEP_KIND_ERROR, STEP_KIND_ATTEMPT, STEP_KIND_CALL, STEP_KIND_TIMER,
          STEP_KIND_SLEEP, STEP_KIND_CHOICE -> {
        firstRows.putIfAbsent(name, index);
        return true;
      }
      case STEP_KIND_NOTE -> {
        String text = StepRows.text(row);
        if (text.equals(StepRows.UNSTORED)) {
          firstRows.putIfAbsent(name, index);
        } else if (name.equals(SKIPPED)) {
          lastSkip = text;
        } else if (name.equals(StepRows.RECEIVES)) {
          text.lines().forEach(message -> firstWaits.putIfAbsent(message, index));
          return !text.isEmpty();
        }
        return name.equals(StepRows.RECEIVE_COUNT) && text.matches("[0-9]{1,9}");
      }
      default -> {
        return false;
      }
    }
  }

  private Patch skippedBy(String step) {
    if (skippedAt(NEW) == null) {
      return null;
    }
    Branches branches = workflow.branches;
    var names = new ArrayList<>(unsent());
    int latest = step == null ? -1 : firstRows.getOrDefault(step, NEW);
    if (step == null) {
      for (Awaitable event : Stream.concat(branches.waits.stream(), branches.lastCalls.stream())
          .toList()) {
        if (event instanceof Receiving receive) {
          latest = Math.max(latest, firstWaits.getOrDefault(receive.wanted, NEW));
        } else {
          rowNames(event).filter(name -> rows.get(name).end == null).forEach(names::add);
        }
      }
    }
    for (String name : names) {
      latest = Math.max(latest, firstRows.getOrDefault(name, NEW));
    }
    return skippedAt(latest);
  }

  /** Returns the first patch above which this row lies, unless the run has reached it. */
  private Patch skippedAt(int index) {
    unreached.values().removeIf(patch -> hasReached(patch.follower));
    return unreached.values().stream()
        .filter(patch -> patch.at.index() < index).findFirst().orElse(null);
  }

  private boolean hasReached(Step row) {
    if (row.getKind() != StepKind.STEP_KIND_NOTE) {
      return isUsed(row.getName());
    }
    return row.getName().equals(StepRows.RECEIVES)
        ? StepRows.text(row).lines().allMatch(rows.inbox.asked::contains)
        : workflow.receiveCount() >= Integer.parseInt(StepRows.text(row));
  }

  private boolean isUsed(String name) {
    String round = rows.round();
    return workflow.names.contains(name) || !round.isEmpty() && name.endsWith(round)
        && workflow.names.contains(name.substring(0, name.length() - round.length()));
  }

  /** Returns the calls and timers that the next request would start. */
  private List<String> unsent() {
    return workflow.events.stream().filter(event -> !event.cancelled).flatMap(StoredPath::rowNames)
        .filter(name -> !rows.get(name).hasBegun()).toList();
  }

  private static Stream<String> rowNames(Awaitable event) {
    return event instanceof Calling call ? call.children.stream().map(Child::getStep)
        : event instanceof Timing ? Stream.of(event.name) : Stream.empty();
  }

  private void skip(Patch patch) {
    if (hasSkipped || workflow.isMarked() && !workflow.isSuspended()) {
      return;
    }
    hasSkipped = true;
    rows.pending.clear();
    Job<?> job = workflow.job;
    String fact = "has entered the patch \"" + patch.name.substring(PATCH.length()) + "\"";
    job.warn(WarningKind.PATCH_SKIPPED, "Job " + job.id() + " " + fact + ".");
    Matcher last = SERIES.matcher(lastSkip);
    int first = last.matches() && Integer.parseInt(last.group(1)) == job.attempt() - 1
        ? Integer.parseInt(last.group(2)) : rows.count;
    Duration age = first >= stored.size() ? Duration.ZERO : Duration.of(
        job.info().getLogMicros() - stored.get(first).getLogMicros(), ChronoUnit.MICROS);
    if (age.compareTo(SERIES_MAX) < 0) {
      newSkip = job.attempt() + " " + first;
      workflow.hide(Verdict.snooze(Times.clamp(age, DELAY_MIN, DELAY_MAX)));
    } else { // Without a note, a kick begins a new series.
      workflow.hide(Verdict.bury("the job " + fact + ", but no worker has reached it for an hour. "
          + "Deploy the patch and kick the job, or let this code continue with: "
          + workflow.kickCommand(patch.name)));
    }
  }

  /** A step that was only added, removed or moved causes no warning. */
  private void warnIfLeft(boolean isLast) {
    var passed = new TreeSet<Integer>();
    firstRows.forEach((name, index) -> {
      Step end = isUsed(name) ? null : rows.get(name).end;
      if (end != null && (end.getKind() == StepKind.STEP_KIND_VALUE
          || end.getOutcome() == JobOutcome.JOB_OUTCOME_DONE)) {
        passed.add(index);
      }
    });
    if (passed.isEmpty()) {
      return;
    }
    Set<String> unsent = new HashSet<>(unsent());
    var path = new LinkedHashMap<String, Integer>();
    for (String used : workflow.names.all()) { // A receive, or a map as a whole, has no row.
      Stream.of(used + rows.round(), used)
          .filter(name -> firstRows.containsKey(name) || rows.get(name).hasBegun()
              || unsent.contains(name))
          .findFirst().ifPresent(name -> path.put(name, firstRows.getOrDefault(name, NEW)));
    }
    var reached = new TreeSet<>(path.values());
    int before = -1;
    for (Map.Entry<String, Integer> next : path.entrySet()) {
      int index = next.getValue();
      Integer skipped = passed.higher(before);
      if (skipped != null && skipped < index
          && (reached.higher(before) < index || index == NEW && isLast)) {
        workflow.warn(WarningKind.REPLAY_LEFT_PATH, next.getKey(),
            "has taken the place of \"" + stored.get(skipped).getName() + "\"");
        return;
      }
      before = Math.max(before, index);
    }
  }
}
