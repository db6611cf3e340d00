package io.holdfast;

import com.google.protobuf.Message;
import io.grpc.CallCredentials;
import io.grpc.CallOptions;
import io.grpc.ChannelCredentials;
import io.grpc.ClientCall;
import io.grpc.Context;
import io.grpc.InsecureChannelCredentials;
import io.grpc.Metadata;
import io.grpc.MethodDescriptor;
import io.grpc.Status;
import io.holdfast.v1.AdminGrpc;
import io.holdfast.v1.GetNodeInfoRequest;
import io.holdfast.v1.NodeInfo;
import java.time.Duration;
import java.util.HashMap;
import java.util.Map;
import java.util.ServiceConfigurationError;
import java.util.concurrent.CancellationException;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.Executor;
import java.util.concurrent.TimeUnit;
import org.slf4j.LoggerFactory;

/**
 * The connections to one node. Thread-safe.
 *
 * <p>A server limits the calls of a connection. So ordinary calls use connection 0, and waits use
 * the others. Each connects at its first call.
 */
final class Node {
  static final Duration PROBE_TIMEOUT = Duration.ofSeconds(5);
  private static final Metadata.Key<String> QUEUE = header("holdfast-queue");
  private static final int FOREIGN_STATUSES_MAX = 3;
  private static final Duration REPLACE_INTERVAL = Duration.ofSeconds(2);

  static {
    if (GrpcTransport.isMixed()) {
      LoggerFactory.getLogger(Client.class).warn("gRPC may fail: {}", GrpcTransport.advice());
    }
    GrpcProviders.restore();
  }

  /** A response with its headers. */
  record Reply<R>(R message, Metadata headers) {}

  final String address;
  /** The feature level that the node last reported, or 0 before its {@link ServerCheck}. */
  volatile int level;

  private final ChannelCredentials tls;
  private final String serverName;
  private final CallOptions options;
  private final Map<Integer, Connection> connections = new HashMap<>();
  private boolean closed;
  private int foreignStatuses; // Since the connections were last replaced.
  private Deadline replaceAt = Deadline.after(Duration.ZERO);

  /** All but the address may be null. */
  Node(String address, ChannelCredentials tls, String serverName, CallCredentials token) {
    this.address = address;
    this.serverName = serverName;
    this.tls = tls == null ? InsecureChannelCredentials.create() : tls;
    options = CallOptions.DEFAULT.withCallCredentials(token);
  }

  static Metadata.Key<String> header(String name) {
    return Metadata.Key.of(name, Metadata.ASCII_STRING_MARSHALLER);
  }

  /** Returns the headers that ask for a queue's leader. */
  static Metadata askingFor(String queue) {
    var headers = new Metadata();
    if (queue.matches("[!-~]{1,200}")) {
      headers.put(QUEUE, queue);
    }
    return headers;
  }

  /** Creates a call. A timeout of null means none. */
  <Q, R> ClientCall<Q, R> open(MethodDescriptor<Q, R> method, int connection, Duration timeout) {
    return open(method, connection, timeout, options);
  }

  private <Q, R> ClientCall<Q, R> open(
      MethodDescriptor<Q, R> method, int connection, Duration timeout, CallOptions base) {
    // If the caller serves a gRPC request, its cancellation must not hit calls that others share.
    Context callers = Context.ROOT.attach();
    try {
      return connection(connection).channel().newCall(
          method,
          timeout == null ? base : base.withDeadlineAfter(timeout.toNanos(), TimeUnit.NANOSECONDS));
    } catch (LinkageError | ServiceConfigurationError clash) {
      throw HoldfastException.clash(clash);
    } finally {
      Context.ROOT.detach(callers);
    }
  }

  /** Makes one attempt. */
  <Q extends Message, R> CompletableFuture<Reply<R>> call(
      MethodDescriptor<Q, R> method,
      Q request,
      int connection,
      Duration timeout,
      Metadata headers) {
    return call(method, request, connection, timeout, headers, Futures.CALLBACKS);
  }

  /**
   * Makes one attempt. A response completes the future through {@code replies}. Cancelling the
   * future cancels the call.
   */
  <Q extends Message, R> CompletableFuture<Reply<R>> call(
      MethodDescriptor<Q, R> method,
      Q request,
      int connection,
      Duration timeout,
      Metadata headers,
      Executor replies) {
    return new Unary<>(method, request, connection, timeout, headers, replies).send();
  }

  /** Requires a call on that connection, from {@link #open}. */
  AddressWatch watch(int connection) {
    return connection(connection).watch;
  }

  /** Asks whether the node is there, and who leads the queue. */
  CompletableFuture<Reply<NodeInfo>> probe(String queue, Duration timeout) {
    var request = GetNodeInfoRequest.getDefaultInstance();
    return call(AdminGrpc.getGetNodeInfoMethod(), request, 0, timeout, askingFor(queue));
  }

  /** Converts the status that has ended a call to this node. */
  HoldfastException failure(Status status, Metadata trailers) {
    HoldfastException error = Statuses.classify(address, status, trailers);
    if (error.isForeign()) {
      countForeignStatus();
    }
    return error;
  }

  /** The error of a call that was open when its connection moved. */
  HoldfastException hungAddress() {
    var status = Status.UNAVAILABLE.withDescription("the address in use does not respond");
    return failure(status, new Metadata());
  }

  /** Without this, gRPC waits up to two minutes before it tries a node again. */
  synchronized void reconnect() {
    connections.values().forEach(one -> one.channel().resetConnectBackoff());
  }

  synchronized void close() {
    closed = true;
    connections.values().forEach(Connection::close);
  }

  /** A new connection may reach a proxy with a route. Open calls go on over the old one. */
  private synchronized void countForeignStatus() {
    if (++foreignStatuses >= FOREIGN_STATUSES_MAX && replaceAt.passed()) {
      foreignStatuses = 0;
      replaceAt = Deadline.after(REPLACE_INTERVAL);
      connections.values().forEach(one -> one.channel().enterIdle());
    }
  }

  private synchronized Connection connection(int number) {
    Connection connection = connections.computeIfAbsent(
        number, unused -> new Connection(address, tls, serverName, options));
    if (closed) {
      connection.close();
    }
    return connection;
  }

  /** One attempt. */
  private final class Unary<Q extends Message, R> extends ClientCall.Listener<R> {
    private final CompletableFuture<Reply<R>> reply = new CompletableFuture<>();
    private final MethodDescriptor<Q, R> method;
    private final Q request;
    private final int connection;
    private final Deadline deadline;
    private final Metadata requestHeaders;
    private final Executor replies;
    private final Runnable onMove = this::leaveHungAddress;
    private volatile ClientCall<Q, R> sent;
    private volatile AddressWatch watch;
    private volatile boolean left;
    private Metadata headers;
    private R message;

    Unary(MethodDescriptor<Q, R> method, Q request, int connection, Duration timeout,
        Metadata requestHeaders, Executor replies) {
      this.method = method;
      this.request = request;
      this.connection = connection;
      this.requestHeaders = requestHeaders;
      this.replies = replies;
      deadline = Deadline.after(timeout);
    }

    CompletableFuture<Reply<R>> send() {
      try {
        var call = open(method, connection, deadline.left(), options.withExecutor(replies));
        watch = watch(connection);
        watch.follow(onMove);
        call.start(this, requestHeaders);
        call.request(2);
        call.sendMessage(request);
        call.halfClose();
        sent = call;
        reply.whenComplete((done, thrown) -> {
          if (thrown instanceof CancellationException) {
            call.cancel("the response is no longer needed", null);
          }
        });
      } catch (RuntimeException error) {
        failToSend(error);
      } catch (LinkageError clash) {
        failToSend(HoldfastException.clash(clash));
      }
      return reply;
    }

    private void failToSend(RuntimeException error) {
      if (watch != null) {
        watch.forget(onMove, false);
      }
      reply.completeExceptionally(error);
    }

    /** A large request that is on its way goes on, because it may have delayed the probe itself. */
    private void leaveHungAddress() {
      if (sent != null && Requests.isRepeatable(method, request)
          && (Requests.isSmall(request) || !watch.wasConnected)) {
        left = true;
        sent.cancel("the address does not respond", null);
      }
    }

    @Override
    public void onHeaders(Metadata received) {
      headers = received;
    }

    @Override
    public void onMessage(R received) {
      message = received;
    }

    @Override
    public void onClose(Status status, Metadata trailers) {
      watch.forget(onMove, status.isOk());
      if (status.isOk() && message != null) {
        reply.complete(new Reply<>(message, headers));
      } else if (!reply.isCancelled()) {
        // Retries and logging must stay off the transport's thread.
        Futures.CALLBACKS.execute(() -> onError(status, trailers));
      }
    }

    private void onError(Status status, Metadata trailers) {
      boolean isLeft = left && status.getCode() == Status.Code.CANCELLED;
      reply.completeExceptionally(isLeft ? hungAddress() : failure(status, trailers));
    }
  }
}
