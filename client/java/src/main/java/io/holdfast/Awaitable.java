package io.holdfast;

import io.holdfast.StepRows.Position;
import io.holdfast.v1.Step;
import java.util.ArrayList;
import java.util.List;

/** A call, map, timer or receive of one run. Its methods need the workflow's lock. */
abstract sealed class Awaitable permits Calling, Receiving, Timing {
  final StepRows rows;
  final String name;
  /** The names of the races that it has won. */
  final List<String> won = new ArrayList<>();
  /** Null without a timeout. */
  Timing timeout;
  /** Whether it has lost a race. */
  boolean lost;
  boolean cancelled;
  boolean delivered;
  /** Whether its run has failed. Middleware may have begun another. */
  boolean dropped;

  Awaitable(StepRows rows, String name) {
    this.rows = rows;
    this.name = name;
  }

  /** Returns null while it has no result. */
  abstract Position endedAt();

  /** Makes its result final, and returns the rows that have a value. It must have ended. */
  abstract List<Step> deliver();

  /** Adds what the server must get so that it begins or stops. */
  abstract void start(Outgoing out);

  /** Adds what could end it. */
  abstract void needs(Outgoing out);

  /** The handler waits for it now. */
  void ask() {}

  /** It has lost, or is cancelled or dropped. */
  void withdraw() {}

  final boolean hasEnded() {
    return endedAt() != null;
  }

  /** Returns whether it will never end. A cancelled call still does. */
  final boolean isVoid() {
    return cancelled && !(this instanceof Calling);
  }

  final boolean timesOutBefore(Position other) {
    return timeout != null && timeout.hasEnded() && timeout.endedAt().isBefore(other);
  }
}
