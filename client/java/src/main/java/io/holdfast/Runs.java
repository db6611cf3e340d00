package io.holdfast;

import io.holdfast.v1.ErrorReason;
import io.holdfast.v1.GetQueueRequest;
import io.holdfast.v1.HoldfastGrpc;
import java.time.Duration;
import java.time.Instant;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.function.Consumer;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Keeps the order of a run: the jobs of one group that a queue with group_runs hands out together.
 * There is one object for each queue, bound to the loop.
 *
 * <p>The jobs of a group stand in a line. The next one starts when the server has deleted the one
 * before it. After any other ending, the rest of the run goes back. The queue's option is read when
 * a second job joins a line, and the order is kept until it is known.
 *
 * <p>A handler for many jobs gets as much of a line's front as fits into one call. Those jobs stay
 * in the line until they have ended, and a cancelled one breaks the run only if it has failed.
 */
final class Runs {
  private static final Logger LOG = LoggerFactory.getLogger(Worker.class);
  private static final Duration REMEMBER = Duration.ofSeconds(1);
  private static final Duration REMEMBER_REFUSAL = Duration.ofMinutes(1);
  // The jobs of a run have one hand-out time, which the node converts again for each message.
  private static final Duration TOGETHER = Duration.ofMillis(1);
  private static final int BROKEN_MAX = 1000;

  private final Calls calls;
  private final Loop loop;
  private final Consumer<Attempt> start;
  private final Consumer<Attempt> giveBack;
  private final Map<String, List<Attempt>> lines = new HashMap<>();
  // The hand-out time of a group's last broken run. A large run arrives in several messages.
  private final Map<String, Instant> broken = new LinkedHashMap<>();
  private boolean unordered;
  private boolean asked;
  private boolean warned;

  /** start may receive a job that has already started, or that is being settled. */
  Runs(Calls calls, Loop loop, Consumer<Attempt> start, Consumer<Attempt> giveBack) {
    this.calls = calls;
    this.loop = loop;
    this.start = start;
    this.giveBack = giveBack;
  }

  void add(Attempt attempt) {
    String group = attempt.job.group();
    if (group.isEmpty() || unordered) {
      start.accept(attempt);
    } else if (isInBrokenRun(attempt)) {
      giveBack.accept(attempt);
    } else {
      List<Attempt> line = lines.computeIfAbsent(group, unused -> new ArrayList<>());
      line.add(attempt);
      attempt.ordered = true;
      if (line.size() == 1 || attempt.canJoin(line.get(line.size() - 2))) {
        start.accept(attempt);
      }
      if (line.size() > 1) {
        ask(attempt.job.queue());
      }
    }
  }

  /** Starts a job that was put back in line, unless it has to wait for an earlier one. */
  void resume(Attempt attempt) {
    if (!attempt.ordered) {
      start.accept(attempt);
      return;
    }
    List<Attempt> line = lines.get(attempt.job.group());
    startFrom(line, line.indexOf(attempt));
  }

  /** Takes a job that is settled or lost out of its line. */
  void end(Attempt attempt, Ending ending) {
    String group = attempt.job.group();
    List<Attempt> line = lines.getOrDefault(group, List.of());
    int place = line.indexOf(attempt);
    if (place < 0) {
      return;
    }
    line.remove(place);
    if (ending != Ending.DONE && !attempt.leavesRunIntact()) {
      broken.remove(group);
      broken.put(group, attempt.handedOut());
      if (broken.size() > BROKEN_MAX) {
        broken.remove(broken.keySet().iterator().next());
      }
      List<Attempt> rest = line.stream().skip(place).filter(this::isInBrokenRun).toList();
      line.removeAll(rest);
      rest.forEach(giveBack);
      // The same call may have had a later run of the group, which its handler has left out too.
      line.stream().skip(place).filter(one -> one.is(Attempt.State.RAN)).toList().forEach(giveBack);
    }
    if (line.isEmpty()) {
      lines.remove(group);
    } else if (place == 0) {
      startFrom(line, 0);
    }
  }

  /** Returns how many jobs wait for an earlier one of their line. */
  int waiting() {
    return lines.values().stream().mapToInt(line -> line.size() - 1).sum();
  }

  private void startFrom(List<Attempt> line, int place) {
    for (int i = place; i < line.size() && (i == 0 || line.get(i).canJoin(line.get(i - 1))); i++) {
      start.accept(line.get(i));
    }
  }

  private void dissolveLines() {
    List<Attempt> all = lines.values().stream().flatMap(List::stream).toList();
    lines.clear();
    all.forEach(attempt -> attempt.ordered = false);
    all.forEach(start);
  }

  private boolean isInBrokenRun(Attempt attempt) {
    Instant run = broken.get(attempt.job.group());
    return run != null && Duration.between(run, attempt.handedOut()).abs().compareTo(TOGETHER) <= 0;
  }

  private void ask(String name) {
    if (asked) {
      return;
    }
    asked = true;
    var request = GetQueueRequest.newBuilder().setName(name).build();
    loop.when(calls.call(HoldfastGrpc.getGetQueueMethod(), request), (queue, error) -> {
      boolean refused = error != null && error.is(ErrorReason.NOT_PERMITTED);
      if (refused && !warned) {
        warned = true;
        LOG.warn("this worker runs one job of each group of {} at a time, because its token cannot "
            + "see whether the queue has group_runs; give it the permission inspect", name);
      }
      unordered = error == null && !queue.getGroupRuns();
      if (unordered) {
        dissolveLines();
      }
      loop.after(refused ? REMEMBER_REFUSAL : REMEMBER, () -> {
        asked = false;
        unordered = false;
        if (lines.values().stream().anyMatch(line -> line.size() > 1)) {
          ask(name);
        }
      });
    });
  }
}
