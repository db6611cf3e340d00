package io.holdfast;

import com.google.protobuf.Message;
import io.grpc.Metadata;
import io.grpc.MethodDescriptor;
import io.grpc.Status;
import io.holdfast.v1.CallWarning;
import io.holdfast.v1.ErrorReason;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.concurrent.CancellationException;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.Executor;
import java.util.concurrent.Future;
import java.util.function.Predicate;
import java.util.function.Supplier;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/** Unary calls that survive the loss of a node, and never do their work twice. Thread-safe. */
final class Calls {
  private static final Logger LOG = LoggerFactory.getLogger(Client.class);
  private static final Duration ATTEMPT_MAX = Duration.ofSeconds(5);
  private static final Duration OVERLAP_AFTER = Duration.ofMillis(500);
  private static final Duration PAUSE_MIN = Duration.ofMillis(50);
  private static final Duration PAUSE_MAX = Duration.ofMillis(400);
  private static final int FITS_EVERY_MESSAGE = (16 << 20) - (64 << 10);

  /**
   * The limits of a call.
   *
   * @param total the time for all attempts, in addition to the request's own wait
   * @param attempt how long a node may take before the next one is asked. It doubles with each
   *     round, and {@link Pace} may raise it
   * @param connection its number; see {@link Node}
   * @param endsAtLimit whether the caller waits for room itself, so that it can report the wait
   * @param level the feature level below which a node would misread the request
   */
  record Limits(Duration total, Duration attempt, int connection, boolean endsAtLimit, int level) {
    Limits(Duration total, Duration attempt, int connection, boolean endsAtLimit) {
      this(total, attempt, connection, endsAtLimit, ServerCheck.OLDEST_LEVEL);
    }

    Limits(Duration total, Duration attempt, int connection) {
      this(total, attempt, connection, false);
    }

    static Limits of(Duration total, int connection) {
      return new Limits(total, Times.clamp(total.dividedBy(3), PAUSE_MIN, ATTEMPT_MAX), connection);
    }

    Limits fromLevel(int lowest) {
      return new Limits(total, attempt, connection, endsAtLimit, lowest);
    }
  }

  private record Failure(Node node, HoldfastException error) {}

  final Nodes nodes;
  final Duration timeout;
  final Warnings warnings;
  final Pace pace = new Pace(System::nanoTime);

  private final Silences silences = new Silences();
  private volatile boolean closed;

  Calls(Nodes nodes, Duration timeout, Warnings warnings) {
    this.nodes = nodes;
    this.timeout = timeout;
    this.warnings = warnings;
  }

  <Q extends Message, R> CompletableFuture<R> call(MethodDescriptor<Q, R> method, Q request) {
    return call(method, request, Limits.of(timeout, 0));
  }

  /** The future fails with a HoldfastException. Cancelling it prevents further attempts. */
  <Q extends Message, R> CompletableFuture<R> call(
      MethodDescriptor<Q, R> method, Q request, Limits limits) {
    return start(method, request, limits, Futures.CALLBACKS);
  }

  /**
   * Like {@code call}, but a response may complete the future on the transport's thread, which
   * saves a hand-off. The steps that depend on it must be short, and must neither block nor run
   * users' code.
   */
  <Q extends Message, R> CompletableFuture<R> callDirectly(
      MethodDescriptor<Q, R> method, Q request) {
    // Under a lock of the transport, Routes.learn could deadlock with Routes.close.
    Executor replies = GrpcTransport.reportsWithoutLock() ? Futures.DIRECT : Futures.CALLBACKS;
    return start(method, request, Limits.of(timeout, 0), replies);
  }

  private <Q extends Message, R> CompletableFuture<R> start(
      MethodDescriptor<Q, R> method, Q request, Limits limits, Executor replies) {
    int bodyBytes = Requests.loneBodyBytes(request); // A large job travels alone.
    if (bodyBytes > ServerLimits.BODY_BYTES_MAX) {
      return CompletableFuture.failedFuture(
          HoldfastException.bodyTooLarge(bodyBytes, "no server takes more than 64 MiB"));
    }
    return Requests.sendWithId(request, limits.total, identified -> {
      Call<Q, R> call = new Call<>(method, identified, limits, replies);
      call.attempt();
      return call.result;
    });
  }

  /** Repeats a call while its error means an outage, until the deadline. */
  static <R> CompletableFuture<R> outlast(
      Deadline end, Predicate<HoldfastException> isOutage, Supplier<CompletableFuture<R>> call) {
    return call.get().exceptionallyCompose(thrown ->
        isOutage.test(HoldfastException.of(thrown)) && !end.passed()
            ? Futures.pause(PAUSE_MAX).thenCompose(ok -> outlast(end, isOutage, call))
            : CompletableFuture.failedFuture(thrown));
  }

  boolean isClosed() {
    return closed;
  }

  void close() {
    closed = true;
    nodes.close();
  }

  /** A node or a proxy may end a call just before its deadline, and with any code. */
  private static boolean hasUsedUp(Duration took, Duration limit) {
    return took.toNanos() >= 0.9 * limit.toNanos();
  }

  /** Other nodes would only forward the call to the busy one. A full disk may be local, though. */
  private static boolean isBusy(HoldfastException error) {
    return error.code() == Status.Code.RESOURCE_EXHAUSTED && !error.is(ErrorReason.DISK_FULL);
  }

  private static Duration backoff(HoldfastException error, int earlierPauses) {
    Duration pause = Times.jitter(Times.doubled(PAUSE_MIN, earlierPauses, PAUSE_MAX));
    return Times.clamp(error.retryAfter(), pause, Times.LONGEST);
  }

  /**
   * One call. Its attempts run one after another. An attempt begins with one copy of the request,
   * and may get a second one at another node. It ends with a response, or when both have failed.
   * The lock guards the state while a copy is open, and is never held while the result completes.
   */
  private final class Call<Q extends Message, R> {
    final CompletableFuture<R> result = new CompletableFuture<>();
    private final MethodDescriptor<Q, R> method;
    private final Q request;
    private final Limits limits;
    private final Executor replies;
    private final Deadline waitEnd;
    private final Deadline deadline;
    private final boolean repeatable;
    private final Deadline start = Deadline.after(Duration.ZERO);
    private final List<Copy> copies = new ArrayList<>(2); // The open ones, oldest first.
    private final Runnable check = () -> orFail(this::overlap);
    private boolean overlaps;
    private Deadline nextCopyAt;
    private Node lastAsked;
    private int failedCopies;
    private Failure last;
    private Failure lastRefusal;
    private boolean maybeDone;
    private boolean tokenRefused;
    private int tries;
    private int rounds;

    Call(MethodDescriptor<Q, R> method, Q request, Limits limits, Executor replies) {
      this.method = method;
      this.request = request;
      this.limits = limits;
      this.replies = replies;
      repeatable = Requests.isRepeatable(method, request);
      waitEnd = Deadline.after(Requests.waitOf(request));
      deadline = waitEnd.plus(limits.total);
    }

    void attempt() {
      orFail(this::send);
    }

    /** A future swallows what its callback throws, so the caller would wait forever. */
    private void orFail(Runnable step) {
      try {
        step.run();
      } catch (RuntimeException | Error unexpected) {
        silences.forget(check);
        fail(HoldfastException.of(unexpected));
      }
    }

    private void send() {
      if (closed || result.isDone()) {
        fail(HoldfastException.closed());
        return;
      }
      String key = nodes.routes.keyOf(request);
      Node node = nodes.pick(key);
      Copy copy;
      synchronized (this) {
        copy = open(node, key);
        overlaps = nodes.canLeave(node) && Requests.mayOverlap(request);
        nextCopyAt = copy.sentAt;
        lastAsked = node;
        if (overlaps) {
          silences.watch(check);
        }
      }
      copy.send();
    }

    private Copy open(Node node, String key) {
      var copy = new Copy(node, key);
      copies.add(copy);
      return copy;
    }

    /** Sends a second copy if the only one has been silent for too long. */
    private void overlap() {
      Copy second;
      synchronized (this) {
        if (!overlaps || copies.size() != 1 || closed || result.isDone()) {
          return;
        }
        Copy first = copies.get(0);
        if (!first.sentAt.plus(pace.limit(OVERLAP_AFTER)).passed() || !nextCopyAt.passed()
            || deadline.passed()) {
          return;
        }
        Node other = nodes.after(lastAsked, first.node).orElse(null);
        if (other == null) {
          return;
        }
        lastAsked = other;
        second = open(other, first.key);
      }
      second.send();
    }

    private void onReply(Copy copy, Node.Reply<R> reply) {
      Copy loser;
      boolean overtook;
      synchronized (this) {
        overtook = copies.indexOf(copy) == 1;
        if (!copies.remove(copy)) {
          return;
        }
        loser = copies.isEmpty() ? null : copies.remove(0);
        silences.forget(check);
      }
      if (loser != null) {
        loser.cancel(); // Before the result frees the request's slot.
        if (overtook) {
          nodes.move(loser.node, copy.node);
        }
      }
      nodes.routes.learn(copy.key, reply.headers());
      succeed(reply.message());
    }

    /** No error decides while another copy is open, because that one may still be executed. */
    private void onError(Copy copy, HoldfastException error) {
      synchronized (this) {
        if (!copies.remove(copy)) {
          return;
        }
        note(copy.node, error);
        if (!copies.isEmpty()) {
          overlaps &= error.retryable() && !error.isQueueFull();
          nextCopyAt = Deadline.after(backoff(error, failedCopies++));
          if (overlaps && !isBusy(error)) {
            nodes.leave(copy.node);
          }
          return;
        }
        silences.forget(check);
      }
      retry(copy.node, error);
    }

    private void succeed(R response) {
      List<CallWarning> received = ResponseWarnings.of(response);
      if (received.isEmpty()) {
        result.complete(response);
        return;
      }
      // Logging must stay off the transport's thread, and end before a short program does.
      CompletableFuture.runAsync(() -> warnings.log(received), Futures.CALLBACKS)
          .whenComplete((ok, unlogged) ->
              orFail(() -> result.complete(ResponseWarnings.forCaller(response))));
    }

    private HoldfastException blameBody(HoldfastException error) {
      int bytes = Requests.loneBodyBytes(request);
      return bytes > FITS_EVERY_MESSAGE && error.isAboutMessageSize()
          ? HoldfastException.bodyTooLarge(bytes, error.getMessage()) : error;
    }

    private Duration limitAt(Node node) {
      Duration learned = pace.limit(Times.doubled(limits.attempt, rounds, limits.total));
      // A named leader must leave time for the configured endpoints.
      Duration most = nodes.isHinted(node) ? Duration.ofMillis(limits.total.toMillis() / 3 * 2)
          : learned;
      Duration share = Times.clamp(learned, Duration.ZERO, most).plus(waitEnd.left());
      return repeatable && nodes.canLeave(node)
          ? Times.clamp(share, Duration.ZERO, deadline.left()) : deadline.left();
    }

    private void note(Node node, HoldfastException error) {
      maybeDone |= !error.outcomeKnown();
      // A guess that has timed out may be absent too, so it must not hide an earlier failure.
      boolean silentGuess = nodes.isGuess(node) && error.code() == Status.Code.DEADLINE_EXCEEDED;
      if (!nodes.isAbsentGuess(node, error) && !(silentGuess && last != null)) {
        last = new Failure(node, error);
      }
      lastRefusal = error.isNodesRefusal() || error.isForeign() ? last : lastRefusal;
    }

    private void retry(Node node, HoldfastException error) {
      boolean busy = isBusy(error);
      // The configured endpoints decide whether such an error from a named leader counts.
      boolean doubtful = nodes.isHinted(node)
          && (error.code() == Status.Code.UNAUTHENTICATED
              || error.code() == Status.Code.UNIMPLEMENTED)
          || ServerCheck.mayHaveNewerNode(nodes, error, tries + 1);
      // The token may have expired during the attempt. The next one may get a fresh token.
      boolean expired = !doubtful && !tokenRefused && error.is(ErrorReason.NOT_AUTHENTICATED);
      tokenRefused |= expired;
      if (!error.retryable() && !doubtful && !expired || error.isQueueFull()) {
        fail(error);
        return;
      }
      if (!busy && !expired) {
        nodes.leave(node);
      }
      Duration pause = Duration.ZERO;
      if (++tries % nodes.size() == 0 || busy) {
        if (limits.endsAtLimit && error.isLimit() && !maybeDone) {
          fail(error);
          return;
        }
        pause = backoff(error, rounds++);
      }
      if (pause.compareTo(deadline.left()) >= 0 || maybeDone && !repeatable) {
        fail(summary());
      } else {
        Futures.pause(pause).thenRun(this::attempt);
      }
    }

    /** A dead node may come last, while a live one has named the cause. */
    private HoldfastException summary() {
      String prefix = method.getBareMethodName() + " failed after " + Times.text(start.since());
      if (last == null) {
        return HoldfastException.unavailable(prefix + ", before it had reached a node");
      }
      if (lastRefusal != null && lastRefusal != last) {
        prefix += ", at " + lastRefusal.node.address + ": " + lastRefusal.error.getMessage();
      }
      return new HoldfastException(prefix + ", last at " + last.node.address + ": ", last.error);
    }

    /** Some errors come before the request id is looked up, so they say nothing of a repeat. */
    private void fail(HoldfastException error) {
      boolean early = error.retryable() && !error.isQueueFull()
          || error.code() == Status.Code.UNIMPLEMENTED
          || error.is(ErrorReason.CALL_CANCELLED)
          || error.is(ErrorReason.WARNING_REJECTED)
          || error.is(ErrorReason.FEATURE_LEVEL_TOO_LOW)
          || error.field().endsWith("body") // Another node may take a larger one.
          || error.isAboutMessageSize()
          || error.is(ErrorReason.NOT_AUTHENTICATED)
          || error.is(ErrorReason.NOT_PERMITTED);
      result.completeExceptionally(maybeDone && early ? error.withOutcomeKnown(false) : error);
    }

    /** The request at one node. */
    private final class Copy {
      final Node node;
      final String key;
      final Deadline sentAt = Deadline.after(Duration.ZERO);
      private volatile boolean cancelled;
      private volatile Future<?> inFlight;

      Copy(Node node, String key) {
        this.node = node;
        this.key = key;
      }

      void send() {
        Q sent = tries == 0 || Requests.waitOf(request).isZero()
            ? request : Requests.with(request, "wait", Times.toProto(waitEnd.left()));
        Metadata headers = warnings.withCodes(new Metadata());
        Duration wait = waitEnd.left();
        Duration limit = limitAt(node);
        cancellable(ServerCheck.require(node, limits.level, limit))
            .thenCompose(ok -> transmit(sent, headers))
            .whenComplete((reply, thrown) -> orFail(() -> {
              Duration took = sentAt.since();
              if (thrown == null) {
                if (wait.isZero()) {
                  pace.responded(took);
                }
                onReply(this, reply);
              } else if (!cancelled) {
                if (hasUsedUp(took.minus(wait), limit.minus(wait))) {
                  pace.timedOut(limit.minus(wait));
                }
                var error = blameBody(HoldfastException.of(thrown));
                LOG.debug("{} failed at {}", method.getBareMethodName(), node.address, error);
                onError(this, error);
              }
            }));
      }

      void cancel() {
        cancelled = true;
        if (inFlight != null) {
          inFlight.cancel(false);
        }
      }

      private CompletableFuture<Node.Reply<R>> transmit(Q sent, Metadata headers) {
        if (cancelled) {
          return CompletableFuture.failedFuture(new CancellationException());
        }
        return cancellable(
            node.call(method, sent, limits.connection, limitAt(node), headers, replies));
      }

      private <T> CompletableFuture<T> cancellable(CompletableFuture<T> call) {
        inFlight = call;
        if (cancelled) {
          call.cancel(false);
        }
        return call;
      }
    }
  }
}
