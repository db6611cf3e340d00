package io.holdfast;

import io.holdfast.v1.Lease;
import java.util.HashSet;
import java.util.Optional;
import java.util.Set;

/**
 * The leases that have arrived on one stream, and are not known to have ended. Bound to the loop.
 *
 * <p>A lease stays here after the worker has given up on it, because a renewal without a response
 * may have kept it valid.
 */
final class ReceivedLeases {
  /** The most that ReportLeases accepts. */
  static final int LEASES_MAX = 50_000;

  private final Set<Lease> leases = new HashSet<>();
  private boolean overflowed;

  void add(Lease lease) {
    if (leases.size() == LEASES_MAX) {
      overflowed = true;
      leases.clear();
    } else if (!overflowed) {
      leases.add(lease);
    }
  }

  /** Requires that the server has confirmed the end. */
  void ended(Lease lease) {
    leases.remove(lease);
  }

  /** Returns all of them, or nothing if there have been too many. */
  Optional<Set<Lease>> all() {
    return overflowed ? Optional.empty() : Optional.of(leases);
  }
}
