package io.holdfast;

import com.google.protobuf.ByteString;
import io.holdfast.v1.Child;
import io.holdfast.v1.HoldfastGrpc;
import io.holdfast.v1.ListStepsRequest;
import io.holdfast.v1.ListStepsResponse;
import io.holdfast.v1.ResultFormat;
import io.holdfast.v1.Step;
import io.holdfast.v1.StepKind;
import io.holdfast.v1.WorkResult;
import java.util.ArrayList;
import java.util.Comparator;
import java.util.HashSet;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.Set;

/** A job's stored steps, folded by name. Not thread-safe. */
final class StepRows {
  /** The name of a note with steps that came after a suspension. */
  static final String BRANCHES = "branches";
  private static final Stored NOTHING = new Stored();

  /** Orders results by their log time, and then by their rows. */
  record Position(long micros, int index) {
    static final Position FIRST = new Position(0, 0);
    static final Position LAST = new Position(Long.MAX_VALUE, 0);

    boolean isBefore(Position other) {
      return micros < other.micros || micros == other.micros && index < other.index;
    }
  }

  /** What counts for one name. Each object may be null. */
  static final class Stored {
    Step call;
    /** The row that decides the step. */
    Step end;
    Position ended;
    /** The deadline of its TIMER row. */
    Position due;
    int tries;
    boolean cancelled;

    boolean isOpenCall() {
      return call != null && end == null;
    }

    boolean hasBegun() {
      return call != null || due != null || end != null;
    }

    boolean endsWith(StepKind kind) {
      return end != null && end.getKind() == kind;
    }
  }

  final Map<String, Stored> steps = new LinkedHashMap<>();
  final Inbox inbox = new Inbox();
  final Set<String> unstored = new HashSet<>();
  /** The names in all notes about branches. */
  final Set<String> late = new HashSet<>();
  /** Folded, but not stored yet. */
  final List<Step> pending = new ArrayList<>();
  Step restart = Step.getDefaultInstance();
  String receives = "";
  int receiveCount;
  int lateNotes;
  int aborts;
  /** The rows that the server is known to have, including those that no longer count. */
  int count;
  /** The latest log time up to which all rows are known. */
  long now;

  /** Reads all pages. Throws a HoldfastException. */
  static List<Step> read(Calls calls, long jobId, int offset) {
    var rows = new ArrayList<Step>();
    ListStepsResponse page;
    do {
      var request = ListStepsRequest.newBuilder().setJobId(jobId).setOffset(offset + rows.size());
      page = Futures.await(calls.call(HoldfastGrpc.getListStepsMethod(), request.build()));
    } while (rows.addAll(page.getStepsList()) && offset + rows.size() < page.getStepCount());
    return rows;
  }

  static Step.Builder row(StepKind kind, String name) {
    return Step.newBuilder().setKind(kind).setName(name);
  }

  static Step.Builder row(StepKind kind, String name, ResultFormat format, String text) {
    return row(kind, name).setResult(
        WorkResult.newBuilder().setFormat(format).setValue(ByteString.copyFromUtf8(text)));
  }

  /** Returns the row that the server adds for a new child. */
  static Step callRow(Child child) {
    return row(StepKind.STEP_KIND_CALL, child.getStep())
        .setQueue(child.getQueue()).setDigest(child.getDigest()).build();
  }

  static String text(Step row) {
    return row.getResult().getValue().toStringUtf8();
  }

  /** The caller must not change the result. */
  Stored get(String name) {
    return steps.getOrDefault(name, NOTHING);
  }

  /** Returns "@N" after N restarts, which ends the names of calls. */
  String round() {
    return restart.getRestarts() == 0 ? "" : "@" + restart.getRestarts();
  }

  /** Includes the calls that this run has not made. */
  List<Step> openCalls() {
    return steps.values().stream().filter(Stored::isOpenCall).map(one -> one.call).toList();
  }

  /** Takes in a row of an earlier attempt. */
  void add(Step row) {
    fold(row);
    skip(row);
  }

  /** Takes in the row after the known ones, unless {@link #pend} has folded it. */
  void catchUp(Step row) {
    switch (row.getKind()) {
      case STEP_KIND_CALL, STEP_KIND_END, STEP_KIND_TIMER, STEP_KIND_MESSAGE, STEP_KIND_VALUE ->
          add(row);
      default -> {
        if (row.getReceivedIdsCount() > 0) { // Only the server adds such a row during a run.
          fold(row);
        }
        skip(row);
      }
    }
  }

  /** Adds a row that counts at once, and that the next request stores. */
  void pend(Step.Builder row) {
    fold(row.build());
    pending.add(row.build());
  }

  void note(String name, String text) {
    pend(row(StepKind.STEP_KIND_NOTE, name, ResultFormat.RESULT_FORMAT_TEXT, text));
  }

  List<Step> takePending() {
    // An error is noted late. It must not count as the follower of a patch in its catch block.
    pending.sort(Comparator.comparing(row -> row.getKind() != StepKind.STEP_KIND_ERROR));
    List<Step> taken = List.copyOf(pending);
    pending.clear();
    return taken;
  }

  void fold(Step row) {
    String name = row.getName();
    Stored step = steps.computeIfAbsent(name, unused -> new Stored());
    var at = new Position(row.getLogMicros(), count);
    inbox.ids.addAll(row.getReceivedIdsList());
    inbox.earlierIds.addAll(row.getReceivedIdsList());
    switch (row.getKind()) {
      case STEP_KIND_CALL -> step.call = Objects.requireNonNullElse(step.call, row);
      // A timer comes before all rows that have the time of its deadline.
      case STEP_KIND_TIMER -> step.due = Objects.requireNonNullElse(
          step.due, new Position(row.getDueMicros(), Integer.MIN_VALUE + count));
      case STEP_KIND_VALUE, STEP_KIND_END, STEP_KIND_SLEEP, STEP_KIND_ERROR, STEP_KIND_FIRED,
          STEP_KIND_CHOICE -> {
        step.end = Objects.requireNonNullElse(step.end, row);
        step.ended = Objects.requireNonNullElse(step.ended, at);
      }
      case STEP_KIND_RESET -> {
        steps.remove(name);
        steps.computeIfPresent(name + Rules.TIMEOUT_SUFFIX,
            (key, old) -> old.due == null ? old : null);
      }
      case STEP_KIND_ATTEMPT -> step.tries++;
      case STEP_KIND_CANCEL -> step.cancelled = true;
      case STEP_KIND_NOTE -> foldNote(name, text(row));
      case STEP_KIND_MESSAGE -> inbox.add(row, at);
      case STEP_KIND_RESTART -> restart = row;
      case STEP_KIND_ON_ABORT -> aborts += name.equals(Rules.CARRIED_ABORT) ? 0 : 1;
      default -> { } // A newer server may have more kinds.
    }
  }

  private void foldNote(String name, String text) {
    if (text.equals(Rules.UNSTORED_NOTE)) {
      unstored.add(name);
    }
    if (name.equals(Rules.RECEIVES_NOTE)) {
      receives = text;
      text.lines().forEach(inbox.awaited::add);
    } else if (name.equals(Rules.RECEIVE_COUNT_NOTE) && text.matches("[0-9]{1,9}")) {
      receiveCount = Integer.parseInt(text);
    } else if (name.equals(BRANCHES)) {
      late.addAll(List.of(text.split("\n")));
      lateNotes++;
    }
  }

  private void skip(Step row) {
    count++;
    now = Math.max(now, row.getLogMicros());
  }
}
