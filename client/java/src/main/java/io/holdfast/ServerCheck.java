package io.holdfast;

import io.grpc.Status;
import io.holdfast.v1.ErrorReason;
import io.holdfast.v1.NodeInfo;
import java.time.Duration;
import java.util.Arrays;
import java.util.concurrent.CompletableFuture;
import java.util.regex.Pattern;

/** Decides that a node is too old. A node ignores the fields that it does not know. Thread-safe. */
final class ServerCheck {
  // The oldest server that this library works with.
  static final String OLDEST_VERSION = "0.5.0";
  static final int OLDEST_LEVEL = 9;

  /** How long a job waits after it has met a server that is too old. */
  static final Duration UPGRADE_DELAY = Duration.ofSeconds(30);

  private static final String TOO_OLD = "SERVER_TOO_OLD";
  private static final Pattern NUMBER = Pattern.compile("\\d{1,9}");
  private static final int CAUSES_MAX = 1000;

  private ServerCheck() {}

  /**
   * Fails unless the node is recent enough and has the feature level. It asks the node only if no
   * earlier response has shown that. Each caller asks by itself, so that none waits for another's
   * timeout. Every failure has a known outcome. Cancelling the future cancels the question.
   */
  static CompletableFuture<Void> require(Node node, int level, Duration timeout) {
    if (node.level >= level) {
      return CompletableFuture.completedFuture(null);
    }
    var asked = node.probe("", timeout);
    CompletableFuture<Void> checked = asked.handle((reply, thrown) -> {
      if (thrown != null) {
        throw HoldfastException.of(thrown).beforeSending();
      }
      judge(node, reply.message(), level);
      return null;
    });
    checked.whenComplete((ok, thrown) -> asked.cancel(false));
    return checked;
  }

  /** Returns whether the error is that of an old node, and an endpoint is still untried. */
  static boolean mayHaveNewerNode(Nodes nodes, HoldfastException error, int tries) {
    return error.reason().equals(TOO_OLD) && tries < nodes.size();
  }

  /**
   * Returns whether a server that is too old, or whose feature level is too low, has caused the
   * exception. That is not the fault of a job. A verdict is the handler's own decision.
   */
  static boolean needsUpgrade(Throwable thrown) {
    return !(thrown instanceof Verdict) && Failures.chain(thrown, CAUSES_MAX).stream().anyMatch(
        cause -> cause instanceof HoldfastException error
            && (error.reason().equals(TOO_OLD) || error.is(ErrorReason.FEATURE_LEVEL_TOO_LOW)));
  }

  private static void judge(Node node, NodeInfo info, int level) {
    if (Arrays.compare(numbers(info.getVersion()), numbers(OLDEST_VERSION)) < 0) {
      throw tooOld("%s has version %.40s, but this library needs %s or later; "
          + "upgrade the servers first", node.address, info.getVersion(), OLDEST_VERSION);
    }
    // Version 0.5.0 reports no level. A node below the oldest level rejects calls by itself.
    int reported = Math.max(info.getFeatureLevel(), OLDEST_LEVEL);
    node.level = reported;
    if (reported < level) {
      throw tooOld("this call needs feature level %s, which %s (version %.40s) lacks; upgrade all "
          + "nodes, and run `holdfast cluster upgrade`", level, node.address, info.getVersion());
    }
  }

  private static int[] numbers(String version) {
    return NUMBER.matcher(version).results().mapToInt(n -> Integer.parseInt(n.group())).toArray();
  }

  private static HoldfastException tooOld(String format, Object... values) {
    return new HoldfastException(Status.Code.UNIMPLEMENTED, TOO_OLD, format.formatted(values));
  }
}
