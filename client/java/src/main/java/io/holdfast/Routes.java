package io.holdfast;

import com.google.protobuf.Message;
import io.grpc.Metadata;
import io.holdfast.v1.EnqueuePendingRequest;
import io.holdfast.v1.EnqueueRequest;
import io.holdfast.v1.ReserveRequest;
import java.time.Duration;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.function.Function;

/**
 * The leaders that nodes have named, as docs/leader-hints.md describes. Thread-safe.
 *
 * <p>An address is checked in the background before its first use, so a wrong one delays nothing.
 * A key is a queue's name, "#SHARD", or "" for a request without a single leader.
 */
final class Routes {
  private static final Metadata.Key<String> LEADER = Node.header("holdfast-leader");
  private static final Metadata.Key<String> CLUSTER = Node.header("holdfast-cluster");
  private static final Metadata.Key<String> SHARDS = Node.header("holdfast-shards");
  private static final Duration AVOID = Duration.ofSeconds(30);
  private static final int KEYS_MAX = 10_000;
  private static final int LEADERS_MAX = 32;

  private final Function<String, Node> connect;
  private final Map<String, String> addressByKey = new HashMap<>();
  private final Map<String, Node> leaders = new HashMap<>();
  // Unchecked and failed leaders, with the earliest time of their next check.
  private final Map<Node, Deadline> unusable = new HashMap<>();
  private volatile int shards;
  private boolean closed;

  Routes(Function<String, Node> connect) {
    this.connect = connect;
  }

  String keyOf(Message request) {
    int count = shards;
    if (request instanceof EnqueueRequest enqueue) {
      return enqueue.getQueue();
    } else if (request instanceof EnqueuePendingRequest enqueue) {
      return enqueue.getQueue();
    } else if (request instanceof ReserveRequest reserve) {
      return reserve.getQueuesCount() == 1 ? reserve.getQueues(0) : "";
    } else if (count == 0) {
      return "";
    }
    List<Long> found =
        Requests.leases(request).map(lease -> lease.getJobId() % count).distinct().toList();
    return found.size() == 1 ? "#" + found.get(0) : "";
  }

  synchronized Optional<Node> find(String key) {
    return Optional.ofNullable(leaders.get(addressByKey.get(key)))
        .filter(node -> !unusable.containsKey(node));
  }

  static boolean hasHint(Metadata headers) {
    return headers.containsKey(LEADER) && headers.containsKey(CLUSTER);
  }

  synchronized void learn(String key, Metadata headers) {
    if (closed || !hasHint(headers)) {
      return;
    }
    String address = headers.get(LEADER);
    String count = String.valueOf(headers.get(SHARDS));
    if (!count.matches("[1-9][0-9]{0,8}") || !Endpoints.isAddress(address)) {
      return;
    }
    shards = Integer.parseInt(count);
    if (key.isEmpty()) {
      return;
    }
    if (addressByKey.size() >= KEYS_MAX) {
      addressByKey.clear();
    }
    addressByKey.put(key, address);
    Node node = leaders.get(address);
    if (node == null ? makeRoom() : isDue(node)) {
      check(leaders.computeIfAbsent(address, connect), key, headers.get(CLUSTER));
    }
  }

  synchronized void avoid(String address) {
    if (leaders.containsKey(address)) {
      unusable.put(leaders.get(address), Deadline.after(AVOID));
    }
  }

  /** Forgets all leaders, and ignores further hints. */
  synchronized void close() {
    closed = true;
    leaders.values().forEach(Node::close);
    leaders.clear();
  }

  private boolean isDue(Node node) {
    return unusable.containsKey(node) && unusable.get(node).passed();
  }

  private boolean makeRoom() {
    for (Node node : List.copyOf(leaders.values())) {
      boolean full = leaders.size() >= LEADERS_MAX;
      if (isDue(node) || full && !addressByKey.containsValue(node.address)) {
        unusable.remove(node);
        leaders.remove(node.address).close();
      }
    }
    return leaders.size() < LEADERS_MAX;
  }

  private void check(Node node, String key, String cluster) {
    avoid(node.address);
    node.reconnect();
    node.probe(key, Node.PROBE_TIMEOUT).thenAccept(reply -> {
      if (cluster.equals(reply.headers().get(CLUSTER)) && !reply.message().getDraining()) {
        synchronized (this) {
          unusable.remove(node);
        }
      }
    });
  }
}
