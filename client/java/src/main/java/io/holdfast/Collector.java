package io.holdfast;

import io.holdfast.Attempt.State;
import io.holdfast.Sharing.Kind;
import java.time.Duration;
import java.util.EnumMap;
import java.util.LinkedHashSet;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.function.Consumer;

/**
 * Collects the jobs of one queue for a handler of many jobs. Bound to the loop.
 *
 * <p>The queue has its own stream, because the server spends a stream's credits on any of its
 * queues. The stream asks for one call's jobs at a time, so the worker leaves the rest of a backlog
 * to others. A call that is due takes further jobs until it is full or gets a slot.
 */
final class Collector implements Feed.Room {
  // A retried job has already waited once, and it takes the room of a fresh one.
  private static final Duration RETRIED_WAIT_MAX = Duration.ofSeconds(1);

  final Attempt.Tally tally = new Attempt.Tally();
  final Sharing sharing;
  Duration maxWait;

  private final Binding binding;
  private final int concurrency;
  private final int prefetchedCalls;
  private final Loop loop;
  private final Consumer<Invocation> onDue;
  private final Runs runs;
  private final Map<Kind, Invocation> newest = new EnumMap<>(Kind.class);
  // Jobs that wait for the queue's retry policy, or that their call had to leave behind.
  private final Set<Attempt> unplaced = new LinkedHashSet<>();
  private int running; // How many of this queue's calls have a slot.

  /** onDue may receive a call twice before it starts. */
  Collector(String queue, WorkerBuilder.Settings settings, Loop loop, Runs runs,
      Consumer<Invocation> onDue) {
    binding = settings.bindings().get(queue);
    sharing = new Sharing(queue, binding, settings.retries(), loop, this::placeAgain);
    this.runs = runs;
    this.loop = loop;
    this.onDue = onDue;
    maxWait = binding.maxWait();
    concurrency = binding.slots().size;
    prefetchedCalls = (settings.prefetch() + binding.maxJobs() - 1) / binding.maxJobs();
  }

  void add(Attempt attempt) {
    if (!sharing.prepare() || !unplaced.isEmpty()) {
      unplaced.add(attempt);
      return;
    }
    Kind kind = sharing.kindOf(attempt);
    if (kind == Kind.ALONE) {
      onDue.accept(new Invocation(binding).add(attempt));
      return;
    }
    Invocation call = newest.get(kind);
    call = call != null && call.open ? call : open(kind, attempt.arrived);
    int size = call.add(attempt).attempts.size();
    call.open = size < binding.maxJobs();
    if (size >= sharing.sizeOf(kind)) {
      onDue.accept(call);
    }
  }

  /** Cuts a call that has got its slot to what the window and the policy allow by now. */
  void callStarts(Invocation call) {
    running++;
    newest.remove(call.kind, call);
    long fitting = call.attempts.stream().limit(sharing.sizeOf(call.kind))
        .takeWhile(attempt -> sharing.kindOf(attempt) == call.kind).count();
    List<Attempt> rest = call.attempts.subList(Math.max((int) fitting, 1), call.attempts.size());
    if (rest.isEmpty()) {
      return;
    }
    for (Attempt attempt : rest) {
      attempt.call = null;
      attempt.moveTo(State.IN_LINE);
      unplaced.add(attempt);
    }
    rest.clear();
    loop.execute(this::placeAgain);
  }

  void callEnded(Invocation call, Invocation.Result result) {
    running--;
    sharing.callEnded(call, result);
  }

  void jobEnded(Attempt attempt, Ending ending) {
    unplaced.remove(attempt);
    sharing.jobEnded(attempt, ending);
  }

  /** Asks for whole calls, because the jobs of a remainder would make a short one. */
  @Override
  public Feed.Demand wanted() {
    int collected = tally.of(State.READY) + unplaced.size();
    int calls = Math.max(prefetchedCalls + (running < concurrency ? 1 : 0), collected > 0 ? 1 : 0);
    // Jobs that wait in a run or for their settlement may take as much room as the running ones.
    int waiting = tally.held() - collected - tally.of(State.RUNNING);
    int excess = Math.max(waiting - concurrency * binding.maxJobs(), 0);
    int jobs = calls * binding.maxJobs() - collected - excess;
    return new Feed.Demand(Math.min(jobs, ServerLimits.CREDITS_MAX), List.of());
  }

  private Invocation open(Kind kind, Deadline firstArrival) {
    var call = new Invocation(binding);
    call.kind = kind;
    Duration wait =
        kind == Kind.FRESH ? maxWait : Times.clamp(maxWait, Duration.ZERO, RETRIED_WAIT_MAX);
    // Even without a wait, the timer lets the other jobs of the same message join first.
    call.timer = loop.after(firstArrival.plus(wait).left(), () -> onDue.accept(call));
    newest.put(kind, call);
    return call;
  }

  private void placeAgain() {
    List<Attempt> all = List.copyOf(unplaced);
    unplaced.clear();
    for (Attempt attempt : all) {
      if (attempt.is(State.IN_LINE)) {
        runs.resume(attempt);
      }
    }
  }
}
