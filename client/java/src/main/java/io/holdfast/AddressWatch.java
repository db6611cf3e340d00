package io.holdfast;

import io.grpc.CallOptions;
import io.grpc.ConnectivityState;
import io.grpc.Context;
import io.grpc.ManagedChannel;
import io.grpc.Status;
import io.grpc.stub.ClientCalls;
import io.grpc.stub.StreamObserver;
import io.holdfast.v1.AdminGrpc;
import io.holdfast.v1.GetNodeInfoRequest;
import io.holdfast.v1.NodeInfo;
import java.net.InetAddress;
import java.net.UnknownHostException;
import java.time.Duration;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.Collections;
import java.util.List;
import java.util.Set;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.atomic.AtomicBoolean;
import org.slf4j.LoggerFactory;

/**
 * Moves a connection away from an address that hangs, if its host name has several. Thread-safe.
 *
 * <p>While the connection has open calls and no responses, the watch probes it. If that probe is
 * silent too, it probes each address on a new channel. The connection moves only if one of these
 * witnesses responds first, so it stays in an evenly slow cluster.
 */
final class AddressWatch {
  /** Before the probe, and again before the witnesses. */
  private static final Duration SILENCE = Duration.ofMillis(500);
  private static final Duration GRACE_MIN = Duration.ofMillis(250);
  private static final Duration WITNESS_TIMEOUT = Duration.ofSeconds(3);
  private static final Duration LOOK_UP_INTERVAL = Duration.ofSeconds(30);
  private static final int WITNESSES_MAX = 16;

  private record Witness(String address, ManagedChannel channel) {}

  /** Whether the channel that the latest move has left was connected. */
  volatile boolean wasConnected;

  private final Connection connection;
  private final String endpoint;
  private final CallOptions options;
  private final Set<Runnable> open = ConcurrentHashMap.newKeySet();
  private final AtomicBoolean running = new AtomicBoolean();
  private final AtomicBoolean heard = new AtomicBoolean();
  // Only the running look uses these.
  private Deadline lookUpAt = Deadline.after(Duration.ZERO);
  private boolean hasSeveral;

  AddressWatch(Connection connection, String endpoint, CallOptions options) {
    this.connection = connection;
    this.endpoint = endpoint;
    this.options = options;
  }

  /** Counts a call as open until {@link #forget}. If the connection moves, it runs onMove. */
  void follow(Runnable onMove) {
    open.add(onMove);
    start();
  }

  void forget(Runnable onMove, boolean succeeded) {
    open.remove(onMove);
    if (succeeded && !heard.get()) {
      heard.set(true);
    }
  }

  private void start() {
    if (!running.get() && !running.getAndSet(true)) {
      heard.set(false);
      // Unlike thenRun, this never runs the look on the caller's thread.
      Futures.pause(SILENCE).thenRunAsync(this::look, Futures.CALLBACKS);
    }
  }

  /** Blocks. It also checks after a call that has failed at once. */
  private void look() {
    try {
      if (!heard.get() && !connection.isClosed() && nameHasSeveral()) {
        Context.CancellableContext probes = Context.ROOT.withCancellation();
        try {
          probes.run(this::check);
        } finally {
          probes.cancel(null);
        }
      }
    } finally {
      running.set(false);
      if (!open.isEmpty() && !connection.isClosed()) {
        start();
      }
    }
  }

  private boolean nameHasSeveral() {
    if (lookUpAt.passed()) {
      int count = lookUp().size();
      if (count > 0) {
        hasSeveral = count > 1;
        lookUpAt = Deadline.after(LOOK_UP_INTERVAL);
      }
    }
    return hasSeveral;
  }

  private void check() {
    CompletableFuture<NodeInfo> own = ask(connection.channel());
    if (await(own, SILENCE) != null) {
      return;
    }
    Deadline begin = Deadline.after(Duration.ZERO);
    var witnesses = new ArrayList<Witness>();
    try {
      var first = new CompletableFuture<Witness>();
      own.thenRun(() -> first.complete(null));
      for (String address : lookUp()) {
        var witness = new Witness(address, connection.open(address));
        witnesses.add(witness);
        ask(witness.channel).thenAccept(info -> {
          if (!info.getDraining()) {
            first.complete(witness);
          }
        });
      }
      Witness found = await(first, WITNESS_TIMEOUT);
      Duration grace = Times.clamp(begin.since(), GRACE_MIN, WITNESS_TIMEOUT);
      if (found != null && await(own, grace) == null && !heard.get()) {
        witnesses.remove(found);
        moveTo(found);
      }
    } finally {
      witnesses.forEach(witness -> witness.channel.shutdownNow());
    }
  }

  private void moveTo(Witness witness) {
    wasConnected = connection.channel().getState(false) == ConnectivityState.READY;
    connection.adopt(witness.channel);
    // Taken first, because these calls come back as retries.
    List.copyOf(open).forEach(Runnable::run);
    LoggerFactory.getLogger(Client.class)
        .info("moving to {}, an address of {} that responds", witness.address, endpoint);
  }

  /** The future completes only if Holdfast responds, even if it rejects the token. */
  private CompletableFuture<NodeInfo> ask(ManagedChannel channel) {
    var response = new CompletableFuture<NodeInfo>();
    ClientCalls.asyncUnaryCall(channel.newCall(AdminGrpc.getGetNodeInfoMethod(), options),
        GetNodeInfoRequest.getDefaultInstance(), new StreamObserver<NodeInfo>() {
          @Override
          public void onNext(NodeInfo info) {
            response.complete(info);
          }

          @Override
          public void onError(Throwable error) {
            var trailers = Status.trailersFromThrowable(error);
            if (trailers != null
                && !Statuses.classify(endpoint, Status.fromThrowable(error), trailers).isBare()) {
              response.complete(NodeInfo.getDefaultInstance());
            }
          }

          @Override
          public void onCompleted() {}
        });
    return response;
  }

  /** Returns a random choice of the addresses as IP:PORT, or none after an error. */
  private List<String> lookUp() {
    int colon = endpoint.lastIndexOf(':');
    try {
      List<InetAddress> all = Arrays.asList(InetAddress.getAllByName(endpoint.substring(0, colon)));
      Collections.shuffle(all);
      return all.stream().map(InetAddress::getHostAddress).distinct().limit(WITNESSES_MAX)
          .map(ip -> (ip.contains(":") ? "[" + ip + "]" : ip) + endpoint.substring(colon)).toList();
    } catch (UnknownHostException unknown) {
      return List.of();
    }
  }

  /** Returns null at the limit. */
  private static <T> T await(CompletableFuture<T> future, Duration limit) {
    return future.copy().completeOnTimeout(null, limit.toNanos(), TimeUnit.NANOSECONDS).join();
  }
}
