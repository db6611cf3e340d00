package io.holdfast;

import io.holdfast.v1.NodeInfo;
import java.time.Duration;
import java.util.HashMap;
import java.util.Map;
import java.util.Optional;
import java.util.concurrent.CompletableFuture;

/**
 * Probes the nodes of a worker's streams, and tells a frozen node from a slow cluster. A node is
 * frozen if it leaves a probe unanswered while another node, the witness, responds quickly. Bound
 * to the loop.
 */
final class Probes {
  private static final Duration INTERVAL = Duration.ofSeconds(1);
  private static final Duration PATIENCE = Duration.ofMillis(750);
  private static final Duration QUICK = Duration.ofMillis(250);
  private static final int WITNESSES_MAX = 4; // For one probe.

  private static final class Probe {
    final Deadline start = Deadline.after(Duration.ZERO);
    final CompletableFuture<?> reply;
    Node witness;

    Probe(CompletableFuture<?> reply) {
      this.reply = reply;
    }

    boolean isStale() {
      return reply.isDone() && start.plus(INTERVAL).passed();
    }
  }

  private final Nodes nodes;
  private final Loop loop;
  private final Map<Node, Probe> latest = new HashMap<>();

  Probes(Nodes nodes, Loop loop) {
    this.nodes = nodes;
    this.loop = loop;
  }

  /** Returns whether no stream has probed the node for a second, and no probe is open. */
  boolean isDue(Node node) {
    return !latest.containsKey(node) || latest.get(node).isStale();
  }

  /** As {@link Node#probe}. */
  CompletableFuture<Node.Reply<NodeInfo>> send(Node node, String queue, Duration limit) {
    var reply = node.probe(queue, limit);
    latest.values().removeIf(Probe::isStale);
    if (!latest.containsKey(node) || latest.get(node).reply.isDone()) {
      var probe = new Probe(reply);
      latest.put(node, probe);
      askWitnessLater(probe, node, node, 0);
    }
    return reply;
  }

  /** Returns the witness if the node is frozen. */
  Optional<Node> witnessAgainst(Node node) {
    return Optional.ofNullable(latest.get(node))
        .filter(probe -> !probe.reply.isDone() && probe.start.plus(PATIENCE).passed())
        .map(probe -> probe.witness);
  }

  private void askWitnessLater(Probe probe, Node suspect, Node previous, int asked) {
    loop.after(QUICK, () -> {
      if (!probe.reply.isDone() && probe.witness == null && asked < WITNESSES_MAX) {
        nodes.after(previous, suspect).ifPresent(witness -> {
          loop.when(witness.probe("", QUICK), (reply, error) -> {
            if (error == null && !reply.message().getDraining()) {
              probe.witness = witness;
            }
          });
          askWitnessLater(probe, suspect, witness, asked + 1);
        });
      }
    });
  }
}
