package io.holdfast;

import java.util.ArrayList;
import java.util.Collections;
import java.util.List;
import java.util.Optional;
import java.util.concurrent.atomic.AtomicInteger;
import java.util.function.Function;
import java.util.stream.Stream;

/** The configured nodes in random order, one of which is in use. Thread-safe. */
final class Nodes {
  final Routes routes;

  private final List<Node> all = new ArrayList<>();
  private final List<String> guesses;
  private final AtomicInteger current = new AtomicInteger();

  /** The guesses are further nodes, which the user has not named. */
  Nodes(List<String> addresses, List<String> guesses, Function<String, Node> connect) {
    this.guesses = guesses;
    addresses.forEach(address -> all.add(connect.apply(address)));
    guesses.forEach(address -> all.add(connect.apply(address)));
    Collections.shuffle(all);
    routes = new Routes(connect);
  }

  int size() {
    return all.size();
  }

  /** Returns the leader for a key of {@link Routes} if it is known, or else the node in use. */
  Node pick(String key) {
    return routes.find(key).orElseGet(() -> all.get(current.get()));
  }

  /** Returns the configured node that follows this one. With a single node, it is that one. */
  Node after(Node node) {
    int index = indexOf(node.address);
    return all.get(index < 0 ? current.get() : (index + 1) % all.size());
  }

  /** Likewise, but skips the address of {@code except}. */
  Optional<Node> after(Node node, Node except) {
    Node next = after(node);
    return Stream.of(next, after(next))
        .filter(one -> !one.address.equals(except.address)).findFirst();
  }

  boolean isHinted(Node node) {
    return !all.contains(node);
  }

  boolean isGuess(Node node) {
    return guesses.contains(node.address);
  }

  /** Returns whether the error only says that a guess was wrong, which is of no interest. */
  boolean isAbsentGuess(Node node, HoldfastException error) {
    return error.isUnreachable() && isGuess(node);
  }

  boolean canLeave(Node node) {
    return all.size() > 1 || isHinted(node);
  }

  /** Many calls may report the same node, but only the first one moves on. */
  void leave(Node node) {
    int index = all.indexOf(node);
    if (index < 0) {
      routes.avoid(node.address);
    } else {
      current.compareAndSet(index, (index + 1) % all.size());
      node.reconnect();
    }
  }

  /** Leaves a silent node, also as a named leader, for one that has just responded. */
  void move(Node silent, Node responsive) {
    routes.avoid(silent.address);
    int index = indexOf(responsive.address);
    if (index >= 0) {
      current.set(index);
    }
  }

  void close() {
    routes.close();
    all.forEach(Node::close);
  }

  private int indexOf(String address) {
    return all.stream().map(node -> node.address).toList().indexOf(address);
  }
}
