package io.holdfast;

import com.google.protobuf.Any;
import com.google.rpc.ErrorInfo;
import holdfast.push.v1.PushGrpc;
import io.grpc.CallOptions;
import io.grpc.ClientCall;
import io.grpc.Grpc;
import io.grpc.InsecureChannelCredentials;
import io.grpc.ManagedChannel;
import io.grpc.Metadata;
import io.grpc.MethodDescriptor;
import io.grpc.Server;
import io.grpc.ServerCall;
import io.grpc.ServerServiceDefinition;
import io.grpc.Status;
import io.grpc.netty.shaded.io.grpc.netty.NettyServerBuilder;
import io.grpc.protobuf.StatusProto;
import io.holdfast.v1.AdminGrpc;
import io.holdfast.v1.HoldfastGrpc;
import java.io.IOException;
import java.net.InetSocketAddress;
import java.util.List;
import java.util.Map;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.CopyOnWriteArrayList;
import java.util.concurrent.atomic.AtomicInteger;
import java.util.function.BiFunction;
import java.util.function.UnaryOperator;

/** Forwards calls to a node, or ends them itself with a gRPC status, as Envoy does. */
final class FaultyProxy implements AutoCloseable {
  /** Leaves the call open without a response. */
  static final Status HANG = Status.UNKNOWN.withDescription("hang");

  /** Gets a method's name and the number of its call, from 1. Null forwards the call. */
  volatile BiFunction<String, Integer, Status> fault = (method, number) -> null;
  /** Returns what to send in place of a response. It must keep the type. Null drops it. */
  volatile UnaryOperator<Object> rewrite = response -> response;
  /** Go out with each forwarded response. Set them before the first call. */
  final Metadata responseHeaders = new Metadata();

  /** Counts the hanging calls that the client has ended. */
  final AtomicInteger cancelled = new AtomicInteger();
  /** All that was forwarded. */
  final List<Object> requests = new CopyOnWriteArrayList<>();

  private final List<ClientCall<?, ?>> streams = new CopyOnWriteArrayList<>();
  private final Map<String, Integer> calls = new ConcurrentHashMap<>();
  private final ManagedChannel node;
  private final Server server;

  FaultyProxy(String endpoint) throws IOException {
    node = Grpc.newChannelBuilder(endpoint, InsecureChannelCredentials.create())
        .proxyDetector(target -> null).build();
    var builder = NettyServerBuilder.forAddress(new InetSocketAddress("127.0.0.1", 0));
    for (var api : List.of(HoldfastGrpc.getServiceDescriptor(), AdminGrpc.getServiceDescriptor(),
        PushGrpc.getServiceDescriptor())) {
      var service = ServerServiceDefinition.builder(api);
      for (MethodDescriptor<?, ?> method : api.getMethods()) {
        service.addMethod(method, this::start);
      }
      builder.addService(service.build());
    }
    server = builder.build().start();
  }

  /** Returns a fault that looks like an error of the node itself. */
  static Status ofNode(Status status, String reason) {
    var info = ErrorInfo.newBuilder().setDomain("holdfast").setReason(reason).build();
    return status.withCause(StatusProto.toStatusException(com.google.rpc.Status.newBuilder()
        .setCode(status.getCode().value()).addDetails(Any.pack(info)).build()));
  }

  String endpoint() {
    return "127.0.0.1:" + server.getPort();
  }

  int calls(String method) {
    return calls.getOrDefault(method, 0);
  }

  /** Ends the Work streams on both sides. Requires that their workers send nothing meanwhile. */
  void breakStreams() {
    streams.forEach(stream -> stream.cancel("the proxy broke the stream", null));
  }

  @Override
  public void close() {
    server.shutdownNow();
    node.shutdownNow();
  }

  private <Q, R> ServerCall.Listener<Q> start(ServerCall<Q, R> call, Metadata headers) {
    String method = call.getMethodDescriptor().getBareMethodName();
    Status status = fault.apply(method, calls.merge(method, 1, Integer::sum));
    if (status == null) {
      return forward(call);
    } else if (status != HANG) {
      call.close(status, status.getCause() == null
          ? new Metadata() : Status.trailersFromThrowable(status.getCause()));
    }
    return new ServerCall.Listener<>() {
      @Override
      public void onCancel() {
        cancelled.incrementAndGet();
      }
    };
  }

  private <Q, R> ServerCall.Listener<Q> forward(ServerCall<Q, R> call) {
    ClientCall<Q, R> upstream = node.newCall(call.getMethodDescriptor(), CallOptions.DEFAULT);
    var headers = new Metadata();
    headers.merge(responseHeaders);
    call.sendHeaders(headers);
    upstream.start(new ClientCall.Listener<>() {
      @Override
      @SuppressWarnings("unchecked")
      public void onMessage(R response) {
        R rewritten = (R) rewrite.apply(response);
        if (rewritten != null) {
          call.sendMessage(rewritten);
        }
      }

      @Override
      public void onClose(Status status, Metadata trailers) {
        call.close(status, trailers);
      }
    }, new Metadata());
    upstream.request(Integer.MAX_VALUE);
    call.request(Integer.MAX_VALUE);
    if (call.getMethodDescriptor().getBareMethodName().equals("Work")) {
      streams.add(upstream);
    }
    return new ServerCall.Listener<>() {
      @Override
      public void onMessage(Q request) {
        requests.add(request);
        upstream.sendMessage(request);
      }

      @Override
      public void onHalfClose() {
        upstream.halfClose();
      }
    };
  }
}
