package io.holdfast;

import com.google.protobuf.Message;
import java.util.ArrayDeque;
import java.util.ArrayList;
import java.util.Deque;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.concurrent.CompletableFuture;
import java.util.function.Function;

/**
 * Sends items in messages: while one message for a queue is in flight, the next one fills. So a
 * lone item leaves at once, and a queue's items keep their order. Thread-safe. The owner bounds the
 * number of items.
 */
final class Coalescer<T> {
  private static final int BYTES_MAX = 800 << 10; // Proxies commonly allow 1 MiB.

  /** Sends one message. The next one follows when the future has ended, in whatever way. */
  interface Sender<T> {
    CompletableFuture<?> send(String queue, List<T> items);
  }

  private final Function<T, Message> content;
  private final Sender<T> sender;
  // A queue has an entry exactly while one of its messages is in flight.
  private final Map<String, Deque<T>> waiting = new HashMap<>();

  Coalescer(Function<T, Message> content, Sender<T> sender) {
    this.content = content;
    this.sender = sender;
  }

  /** Removes as many items as fit into one message, but at least one if there is any. */
  static <T> List<T> takeMessage(Deque<T> items, Function<T, Message> content) {
    var taken = new ArrayList<T>();
    long bytes = 0;
    while (!items.isEmpty() && taken.size() < ServerLimits.ITEMS_MAX) {
      bytes += content.apply(items.peek()).getSerializedSize();
      if (bytes > BYTES_MAX && !taken.isEmpty()) {
        break;
      }
      taken.add(items.poll());
    }
    return taken;
  }

  void add(String queue, List<T> items) {
    boolean idle;
    synchronized (this) {
      idle = !waiting.containsKey(queue);
      waiting.computeIfAbsent(queue, unused -> new ArrayDeque<>()).addAll(items);
    }
    if (idle) {
      sendNext(queue);
    }
  }

  private void sendNext(String queue) {
    List<T> items;
    synchronized (this) {
      items = takeMessage(waiting.get(queue), content);
      if (items.isEmpty()) {
        waiting.remove(queue);
        return;
      }
    }
    sender.send(queue, items).whenComplete((ok, error) -> {
      if (!endIfEmpty(queue)) {
        Futures.CALLBACKS.execute(() -> sendNext(queue));
      }
    });
  }

  private synchronized boolean endIfEmpty(String queue) {
    return waiting.get(queue).isEmpty() && waiting.remove(queue) != null;
  }
}
