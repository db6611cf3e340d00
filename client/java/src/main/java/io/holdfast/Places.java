package io.holdfast;

import java.util.ArrayList;
import java.util.Map;

/**
 * The room for those handlers of single jobs that share slots, and one stream. Bound to the loop.
 *
 * <p>A job whose follow-ups wait at a limit needs no place, and neither do the jobs in line in its
 * queue. The worker skips a queue that has twice as many of those as it has places.
 */
final class Places implements Feed.Room {
  final Attempt.Tally tally = new Attempt.Tally();

  private final Slots slots;
  private final int places;
  private final Map<String, Binding> bindings;
  private final BlockedQueues blocked;
  private final Map<String, Runs> runs;

  Places(
      Slots slots, WorkerBuilder.Settings settings, BlockedQueues blocked, Map<String, Runs> runs) {
    this.slots = slots;
    places = slots.size + settings.prefetch();
    bindings = settings.bindings();
    this.blocked = blocked;
    this.runs = runs;
  }

  @Override
  public Feed.Demand wanted() {
    int completing = 0;
    int inLine = 0;
    var skipped = new ArrayList<String>();
    for (BlockedQueue queue : blocked.list()) {
      Binding binding = bindings.get(queue.queue());
      if (binding.slots() == slots && !binding.takesMany()) {
        int waiting = runs.get(queue.queue()).waiting();
        completing += queue.jobs();
        inLine += waiting;
        if (queue.jobs() + waiting >= 2 * places) {
          skipped.add(queue.queue());
        }
      }
    }
    // A job frees its place when its handler ends, unless the settlements fall behind.
    int freed = Math.min(tally.of(Attempt.State.SETTLING) - completing, places);
    return new Feed.Demand(places - (tally.held() - completing - inLine) + freed, skipped);
  }
}
