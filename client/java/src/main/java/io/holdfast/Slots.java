package io.holdfast;

import java.util.HashSet;
import java.util.LinkedHashSet;
import java.util.Set;

/** A worker's shared concurrency, or that of one queue. Bound to the loop. */
final class Slots {
  final int size;
  /** The queues that use these slots. Fixed before the start, so any thread may read them. */
  final Set<String> queues = new HashSet<>();
  /** The calls that wait for a slot, in the order in which they became due. */
  final Set<Invocation> due = new LinkedHashSet<>();

  private int taken;

  Slots(int size) {
    this.size = size;
  }

  /** Gives a slot to the first call that is due. Returns null without a slot or a call. */
  Invocation takeNext() {
    if (taken == size || due.isEmpty()) {
      return null;
    }
    Invocation call = due.iterator().next();
    due.remove(call);
    taken++;
    return call;
  }

  void free() {
    taken--;
  }
}
