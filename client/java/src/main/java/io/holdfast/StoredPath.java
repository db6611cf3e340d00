package io.holdfast;

import io.holdfast.StepRows.Position;
import io.holdfast.v1.Child;
import io.holdfast.v1.JobOutcome;
import io.holdfast.v1.ResultFormat;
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
  private static final Pattern SERIES = Pattern.compile("([0-9]{1,9}) ([0-9]{1,9})");
  private static final int NEW = Integer.MAX_VALUE; // The index of a name without a row.
  private static final Duration WAIT_FOR_BRANCHES = Duration.ofSeconds(1);
  private static final Set<StepKind> NAMING = Set.of(StepKind.STEP_KIND_VALUE,
      StepKind.STEP_KIND_ERROR, StepKind.STEP_KIND_ATTEMPT, StepKind.STEP_KIND_CALL,
      StepKind.STEP_KIND_TIMER, StepKind.STEP_KIND_SLEEP, StepKind.STEP_KIND_CHOICE);

  private record Patch(String name, Position at, List<Step> followers) {}

  private final Workflow workflow;
  private final StepRows rows;
  private final Map<String, Integer> firstRows = new HashMap<>(); // It outlasts a RESET.
  private final Map<String, Integer> firstWaits = new HashMap<>(); // By the message's name.
  private final Map<String, Patch> unreached = new LinkedHashMap<>();
  private List<Step> stored = List.of();
  private String lastSkip = ""; // The text of the latest note, unless the job has gone on since.
  private Position latestFuture = Position.FIRST;
  private boolean hasSkipped;
  private Step.Builder stopRow; // The only row that a stopped run stores, or null.
  private String doubted = ""; // A patch whose false branch has missed stored rows.
  private Patch guess; // The first that the run decided while it was behind, until it catches up.
  private Patch disputed; // This run has called it and another has not, until the run catches up.
  private final Set<String> passed = new HashSet<>(); // By workers that have lacked their calls.

  StoredPath(Workflow workflow) {
    this.workflow = workflow;
    rows = workflow.rows;
  }

  void load(List<Step> all) {
    stored = all;
    for (int i = 0; i < all.size(); i++) {
      Step row = all.get(i);
      String name = row.getName();
      if (row.getKind() == StepKind.STEP_KIND_CHOICE && name.startsWith(Rules.PATCH_PREFIX)) {
        if (Boolean.parseBoolean(StepRows.text(row))) {
          unreached.put(name, new Patch(name, new Position(row.getLogMicros(), i),
              followersIn(all.subList(i + 1, all.size()))));
        }
      } else if (row.getKind() == StepKind.STEP_KIND_RESET) {
        unreached.remove(name);
        passed.remove(name);
      } else if (index(row, i)) {
        lastSkip = "";
      }
    }
  }

  /** The handler has called patched. */
  void reach(String patch) {
    if (unreached.remove(patch) != null && passed.contains(patch) && disputed == null) {
      disputed = new Patch(patch, Position.LAST, List.of());
    }
  }

  /** Takes a patch without a row. The job may be old, or may have begun without the call. */
  void decide(String patch) {
    boolean isEntered = !workflow.life.hasLaterSteps();
    if (!isEntered) {
      guess = guess == null ? new Patch(patch, Position.LAST, List.of()) : guess;
      isEntered = isOnTrial();
    }
    rows.pend(choice(patch, isEntered));
    if (isEntered) {
      noteEarlierNames();
    }
  }

  /** Returns whether a patch is true only because its false branch has missed stored rows. */
  private boolean isOnTrial() {
    return guess != null && guess.name.equals(doubted);
  }

  private static Step.Builder choice(String patch, boolean isEntered) {
    return StepRows.row(StepKind.STEP_KIND_CHOICE, patch, ResultFormat.RESULT_FORMAT_JSON,
        Boolean.toString(isEntered));
  }

  private static Step.Builder note(String name, String text) {
    return StepRows.row(StepKind.STEP_KIND_NOTE, name, ResultFormat.RESULT_FORMAT_TEXT, text);
  }

  /** After a new true patch, lists what will get its row later, although old code has it too. */
  private void noteEarlierNames() {
    var rowless = new HashSet<String>();
    for (Awaitable event : workflow.events) {
      if (event instanceof Receiving || rowNames(event).allMatch(this::hasRow)) {
        rowless.add(event.name); // The children of a map have their own names.
      }
    }
    List<String> names = workflow.names.all().stream()
        .filter(name -> !rowless.contains(name) && !hasRow(name) && !hasRow(name + rows.round()))
        .map(this::stemOf).distinct().toList();
    if (!names.isEmpty()) {
      int dropped = Math.max(names.size() - Rules.EARLIER_NAMES_MAX, 0);
      rows.note(Rules.EARLIER_NOTE, String.join("\n", names.subList(dropped, names.size())));
    }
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
    Patch patch = isLast ? orGuess(skippedAt(NEW)) : skippedBy(null);
    if (patch != null) {
      skip(patch);
    } else if (!firstRows.isEmpty()) {
      warnIfLeft(isLast);
    }
  }

  /** Drops the doubts of a run that has reached all that is stored. */
  void confirm() {
    if ((guess != null || disputed != null) && !workflow.life.hasLaterSteps()) {
      guess = null;
      disputed = null;
    }
  }

  /** For a run that has failed. */
  void checkTrial() {
    if (isOnTrial()) {
      skip(guess);
    }
  }

  /** After a skip, replaces all that the run has noted with the skip's note, and returns true. */
  boolean keepOnlySkip() {
    if (hasSkipped) {
      rows.pending.clear();
    }
    if (stopRow != null) {
      rows.pend(stopRow);
    }
    return hasSkipped;
  }

  /** Returns whether the row shows that the job has gone on. */
  private boolean index(Step row, int index) {
    String name = row.getName();
    String text = noteIn(row);
    if (NAMING.contains(row.getKind()) || text.equals(Rules.UNSTORED_NOTE)) {
      firstRows.putIfAbsent(name, index);
    } else if (name.equals(Rules.SKIPPED_NOTE) && !text.isEmpty()) {
      lastSkip = text;
    } else if (name.equals(Rules.DOUBTED_NOTE) && !text.isEmpty()) {
      doubted = text;
    } else if (name.equals(Rules.PASSED_NOTE) && !text.isEmpty()) {
      passed.add(text);
    } else if (name.equals(Rules.RECEIVES_NOTE)) {
      text.lines().forEach(message -> firstWaits.putIfAbsent(message, index));
    }
    return NAMING.contains(row.getKind()) || isAboutReceives(row);
  }

  /**
   * Takes the rows after a patch, and returns its follower and the notes about receives before
   * that. Such a note is not enough, because its receive may have begun before the patch.
   */
  private List<Step> followersIn(List<Step> later) {
    var followers = new ArrayList<Step>();
    var earlier = new HashSet<String>();
    for (Step row : later) {
      if (isAboutReceives(row)) {
        followers.add(row);
      } else if (!NAMING.contains(row.getKind())) {
        earlier.addAll(row.getName().equals(Rules.EARLIER_NOTE)
            ? noteIn(row).lines().toList() : List.of());
      } else if (!row.getName().startsWith(Rules.PATCH_PREFIX)
          && !earlier.contains(stemOf(row.getName()))) {
        followers.add(row);
        break;
      }
    }
    return followers;
  }

  private static boolean isAboutReceives(Step row) {
    return row.getName().equals(Rules.RECEIVES_NOTE) && !noteIn(row).isEmpty()
        || row.getName().equals(Rules.RECEIVE_COUNT_NOTE) && noteIn(row).matches("[0-9]{1,9}");
  }

  private static String noteIn(Step row) {
    return row.getKind() == StepKind.STEP_KIND_NOTE ? StepRows.text(row) : "";
  }

  /** Returns the handler's name for a row, up to its first bracket. */
  private String stemOf(String name) {
    return without(without(name.split("\\[", 2)[0], Rules.TIMEOUT_SUFFIX), rows.round());
  }

  private static String without(String name, String suffix) {
    return name.endsWith(suffix) ? name.substring(0, name.length() - suffix.length()) : name;
  }

  private boolean hasRow(String name) {
    return rows.get(name).hasBegun();
  }

  private Patch skippedBy(String step) {
    confirm();
    if (skippedAt(NEW) == null && disputed == null) {
      return guess;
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
    Patch skipped = orGuess(skippedAt(latest));
    return skipped == null && latest >= stored.size() ? disputed : skipped;
  }

  private Patch orGuess(Patch skipped) {
    confirm();
    return skipped != null ? skipped : guess;
  }

  /** Returns the first patch above which this row lies, unless the run has reached it. */
  private Patch skippedAt(int index) {
    unreached.values().removeIf(this::passes);
    return unreached.values().stream()
        .filter(patch -> patch.at.index() < index).findFirst().orElse(null);
  }

  /** Returns whether the run has reached a patch's followers without its call, and notes that. */
  private boolean passes(Patch patch) {
    boolean isReached = patch.followers.stream().allMatch(this::hasReached);
    if (isReached && passed.add(patch.name)) {
      rows.note(Rules.PASSED_NOTE, patch.name);
    }
    return isReached;
  }

  private boolean hasReached(Step row) {
    if (row.getKind() != StepKind.STEP_KIND_NOTE) {
      return isUsed(row.getName());
    }
    return row.getName().equals(Rules.RECEIVES_NOTE)
        ? StepRows.text(row).lines().allMatch(rows.inbox.asked::contains)
        : workflow.receiveCount() >= Integer.parseInt(StepRows.text(row));
  }

  private boolean isUsed(String name) {
    return workflow.names.contains(name) || workflow.names.contains(without(name, rows.round()));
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
    if (patch.equals(guess)) {
      stopRow = isOnTrial() ? choice(patch.name, false) : note(Rules.DOUBTED_NOTE, patch.name);
      workflow.hide(Verdict.snooze(Duration.ZERO));
      return;
    }
    Job<?> job = workflow.job;
    String name = patch.name.substring(Rules.PATCH_PREFIX.length());
    String kick = workflow.kickCommand(patch.name);
    if (patch.equals(disputed)) {
      workflow.hide(Verdict.bury(Rules.disputedAdvice(name, kick)));
      return;
    }
    job.warn(WarningKind.PATCH_SKIPPED,
        "Job " + job.id() + " has entered the patch \"" + name + "\".");
    Matcher last = SERIES.matcher(lastSkip);
    int first = last.matches() && Integer.parseInt(last.group(1)) == job.attempt() - 1
        ? Integer.parseInt(last.group(2)) : rows.count;
    Duration age = first >= stored.size() ? Duration.ZERO : Duration.of(
        job.info().getLogMicros() - stored.get(first).getLogMicros(), ChronoUnit.MICROS);
    if (age.compareTo(Rules.SKIPS_LAST_MAX) < 0) {
      stopRow = note(Rules.SKIPPED_NOTE, job.attempt() + " " + first);
      workflow.hide(Verdict.snooze(Times.clamp(age, Rules.SKIP_DELAY_MIN, Rules.SKIP_DELAY_MAX)));
    } else { // Without a note, a kick begins a new series.
      workflow.hide(Verdict.bury(Rules.skippedAdvice(name, kick)));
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
