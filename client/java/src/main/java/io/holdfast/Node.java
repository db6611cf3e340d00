package io.holdfast;

import io.grpc.CallCredentials;
import io.grpc.CallOptions;
import io.grpc.ChannelCredentials;
import io.grpc.ClientCall;
import io.grpc.Context;
import io.grpc.Grpc;
import io.grpc.InsecureChannelCredentials;
import io.grpc.ManagedChannel;
import io.grpc.ManagedChannelBuilder;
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
  private static final Metadata.Key<String> QUEUE = header("holdfast-queue");

  static {
    if (GrpcTransport.isMixed()) {
      LoggerFactory.getLogger(Client.class).warn("gRPC may fail: {}", GrpcTransport.advice());
    }
    GrpcProviders.restore();
  }

  /** A response with its headers. */
  record Reply<R>(R message, Metadata headers) {}

  final String address;
  /** A feature level whose options the node is known to understand, or 0. */
  volatile int knownLevel;

  private final ChannelCredentials tls;
  private final String serverName;
  private final CallOptions options;
  private final Map<Integer, ManagedChannel> connections = new HashMap<>();
  private boolean closed;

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
      return channel(connection).newCall(
          method,
          timeout == null ? base : base.withDeadlineAfter(timeout.toNanos(), TimeUnit.NANOSECONDS));
    } catch (LinkageError | ServiceConfigurationError clash) {
      throw HoldfastException.clash(clash);
    } finally {
      Context.ROOT.detach(callers);
    }
  }

  /** Makes one attempt. */
  <Q, R> CompletableFuture<Reply<R>> call(
      MethodDescriptor<Q, R> method,
      Q request,
      int connection,
      Duration timeout,
      Metadata headers) {
    return call(method, request, connection, timeout, headers, Futures.CALLBACKS);
  }

  /** Makes one attempt. A response completes the future through {@code replies}. */
  <Q, R> CompletableFuture<Reply<R>> call(
      MethodDescriptor<Q, R> method,
      Q request,
      int connection,
      Duration timeout,
      Metadata headers,
      Executor replies) {
    var listener = new ReplyListener<R>();
    try {
      ClientCall<Q, R> call = open(method, connection, timeout, options.withExecutor(replies));
      call.start(listener, headers);
      call.request(2);
      call.sendMessage(request);
      call.halfClose();
    } catch (RuntimeException error) {
      listener.reply.completeExceptionally(error);
    } catch (LinkageError clash) {
      listener.reply.completeExceptionally(HoldfastException.clash(clash));
    }
    return listener.reply;
  }

  /** Asks whether the node is there, and who leads the queue. */
  CompletableFuture<Reply<NodeInfo>> probe(String queue) {
    var request = GetNodeInfoRequest.getDefaultInstance();
    Duration timeout = Duration.ofSeconds(5);
    return call(AdminGrpc.getGetNodeInfoMethod(), request, 0, timeout, askingFor(queue));
  }

  /** Without this, gRPC waits up to two minutes before it tries a node again. */
  synchronized void reconnect() {
    connections.values().forEach(ManagedChannel::resetConnectBackoff);
  }

  synchronized void close() {
    closed = true;
    connections.values().forEach(ManagedChannel::shutdownNow);
  }

  private synchronized ManagedChannel channel(int connection) {
    ManagedChannel channel = connections.computeIfAbsent(connection, unused -> connect());
    return closed ? channel.shutdownNow() : channel;
  }

  private ManagedChannel connect() {
    String escaped = address.replace("%", "%25").replace("[", "%5B").replace("]", "%5D");
    ManagedChannelBuilder<?> builder = Grpc.newChannelBuilder("dns:///" + escaped, tls);
    if (serverName != null) {
      builder.overrideAuthority(serverName);
    }
    return builder
        .executor(Futures.CALLBACKS)
        .disableRetry()
        .disableServiceConfigLookUp()
        .proxyDetector(target -> null)
        .keepAliveTime(10, TimeUnit.SECONDS)
        .keepAliveTimeout(4, TimeUnit.SECONDS)
        .idleTimeout(1, TimeUnit.MINUTES)
        .maxInboundMessageSize(128 << 20)
        .build();
  }

  private static final class ReplyListener<R> extends ClientCall.Listener<R> {
    final CompletableFuture<Reply<R>> reply = new CompletableFuture<>();
    private Metadata headers;
    private R message;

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
      if (status.isOk() && message != null) {
        reply.complete(new Reply<>(message, headers));
      } else {
        // Retries and logging must stay off the transport's thread.
        Futures.CALLBACKS.execute(
            () -> reply.completeExceptionally(HoldfastException.from(status, trailers)));
      }
    }
  }
}
