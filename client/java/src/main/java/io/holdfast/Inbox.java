package io.holdfast;

import io.holdfast.StepRows.Position;
import io.holdfast.v1.CompleteRequest;
import io.holdfast.v1.Step;
import java.util.ArrayList;
import java.util.HashSet;
import java.util.Iterator;
import java.util.LinkedHashSet;
import java.util.List;
import java.util.Set;

/** A job's messages, and the receives of one run that wait for them. Not thread-safe. */
final class Inbox {
  /** A message that is no repeat. */
  static final class Item {
    final Step row;
    final Position at;
    boolean taken;
    /** Whether a run has taken it and then thrown a skip, which gives it back for another run. */
    boolean skipped;

    Item(Step row, Position at) {
      this.row = row;
      this.at = at;
    }
  }

  final List<Item> items = new ArrayList<>();
  final Set<String> ids = new HashSet<>();
  /** The ids that were received before a restart or by a predecessor, oldest first. */
  final List<String> earlierIds = new ArrayList<>();
  /** The receives that may take a message, in order. */
  final Set<Receiving> line = new LinkedHashSet<>();
  /** The names that this run has given to receive. */
  final Set<String> asked = new HashSet<>();
  /** The names for which the job has waited. */
  final Set<String> awaited = new HashSet<>();

  void add(Step row, Position at) {
    if (ids.add(row.getMessageId()) || row.getMessageId().isEmpty()) {
      items.add(new Item(row, at));
    }
  }

  boolean isUsed() {
    return !asked.isEmpty() || !ids.isEmpty();
  }

  int unread() {
    return (int) items.stream().filter(item -> !item.taken).count();
  }

  /** Returns the indexes of the unread messages, in ascending order. */
  List<Integer> unreadRows() {
    return items.stream().filter(item -> !item.taken).map(item -> item.at.index()).toList();
  }

  /** Lets the server count the unread messages, and look for new ones. */
  CompleteRequest.Builder report(CompleteRequest.Builder request) {
    return isUsed() ? request.setUnreadMessages(unread()) : request;
  }

  /** Returns the message that a receive gets after those ahead of it, or null. */
  Item match(Receiving receive) {
    Iterator<Item> free = items.stream()
        .filter(item -> !item.taken && item.row.getName().equals(receive.wanted)).iterator();
    Item next = free.hasNext() ? free.next() : null;
    for (Receiving ahead : line) {
      if (next != null && ahead.wanted.equals(receive.wanted) && !ahead.timesOutBefore(next.at)) {
        if (ahead == receive) {
          return next;
        }
        next = free.hasNext() ? free.next() : null;
      }
    }
    return null;
  }
}
