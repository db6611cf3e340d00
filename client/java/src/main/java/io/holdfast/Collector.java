package io.holdfast;

import io.holdfast.Attempt.State;
import java.time.Duration;
import java.util.List;
import java.util.function.Consumer;

/**
 * Collects the jobs of one queue for a handler of many jobs. Bound to the loop.
 *
 * <p>The queue has its own stream, because the server spends a stream's credits on any of its
 * queues. The stream asks for one call's jobs at a time, so the worker leaves the rest of a backlog
 * to others. A call that is due takes further jobs until it is full or gets a slot.
 */
final class Collector implements Feed.Room {
  final Attempt.Tally tally = new Attempt.Tally();
  /** How many of this queue's calls have a slot. */
  int running;
  Duration maxWait;

  private final Binding binding;
  private final int concurrency;
  private final int prefetchedCalls;
  private final Loop loop;
  private final Consumer<Invocation> onDue;
  private Invocation newest;

  /** onDue may receive a call twice before it starts. */
  Collector(
      Binding binding, WorkerBuilder.Settings settings, Loop loop, Consumer<Invocation> onDue) {
    this.binding = binding;
    this.loop = loop;
    this.onDue = onDue;
    maxWait = binding.maxWait();
    concurrency = binding.slots().size;
    prefetchedCalls = (settings.prefetch() + binding.maxJobs() - 1) / binding.maxJobs();
  }

  void add(Attempt attempt) {
    if (attempt.alone) {
      onDue.accept(new Invocation(binding).add(attempt));
      return;
    }
    if (newest == null || !newest.open) {
      var call = new Invocation(binding);
      call.open = true;
      // Even without a wait, the timer lets the other jobs of the same message join first.
      call.timer = loop.after(attempt.arrived.plus(maxWait).left(), () -> onDue.accept(call));
      newest = call;
    }
    if (newest.add(attempt).attempts.size() == binding.maxJobs()) {
      newest.open = false;
      onDue.accept(newest);
    }
  }

  /** Asks for whole calls, because the jobs of a remainder would make a short one. */
  @Override
  public Feed.Demand wanted(boolean canSkip) {
    int collected = tally.of(State.READY);
    int calls = Math.max(prefetchedCalls + (running < concurrency ? 1 : 0), collected > 0 ? 1 : 0);
    // Jobs that wait in a run or for their settlement may take as much room as the running ones.
    int waiting = tally.held() - collected - tally.of(State.RUNNING);
    int excess = Math.max(waiting - concurrency * binding.maxJobs(), 0);
    int jobs = calls * binding.maxJobs() - collected - excess;
    return new Feed.Demand(Math.min(jobs, ServerLimits.CREDITS_MAX), List.of());
  }
}
