package io.holdfast;

import io.grpc.CallOptions;
import io.grpc.ChannelCredentials;
import io.grpc.ConnectivityState;
import io.grpc.Grpc;
import io.grpc.ManagedChannel;
import io.grpc.ManagedChannelBuilder;
import java.util.ArrayList;
import java.util.List;
import java.util.concurrent.TimeUnit;

/**
 * One connection to an endpoint. It connects at its first call. Thread-safe.
 *
 * <p>Its watch may give it a channel to a single address of the endpoint's name. It keeps that
 * channel only while it is connected, because the address may leave the name.
 */
final class Connection {
  final AddressWatch watch;

  private final String endpoint;
  private final ChannelCredentials tls;
  private final String serverName;
  private final List<ManagedChannel> retired = new ArrayList<>(); // Until their calls have ended.
  private ManagedChannel channel;
  private boolean hasFixedAddress;
  private boolean closed;

  /** The server's name may be null. */
  Connection(String endpoint, ChannelCredentials tls, String serverName, CallOptions options) {
    this.endpoint = endpoint;
    this.tls = tls;
    this.serverName = serverName;
    watch = new AddressWatch(this, endpoint, options);
    channel = open(endpoint);
  }

  synchronized ManagedChannel channel() {
    if (hasFixedAddress && !closed && channel.getState(false) != ConnectivityState.READY) {
      replace(open(endpoint));
      hasFixedAddress = false;
    }
    return channel;
  }

  /** Takes over a connected channel from {@link #open}. Open calls go on over the old one. */
  synchronized void adopt(ManagedChannel connected) {
    replace(closed ? connected.shutdownNow() : connected);
    hasFixedAddress = true;
  }

  synchronized boolean isClosed() {
    return closed;
  }

  synchronized void close() {
    closed = true;
    channel.shutdownNow();
    retired.forEach(ManagedChannel::shutdownNow);
  }

  /** Returns a new channel to the endpoint, or to one of its addresses. */
  ManagedChannel open(String address) {
    String escaped = address.replace("%", "%25").replace("[", "%5B").replace("]", "%5D");
    ManagedChannelBuilder<?> builder = Grpc.newChannelBuilder("dns:///" + escaped, tls);
    if (serverName != null || !address.equals(endpoint)) {
      builder.overrideAuthority(serverName == null ? endpoint : serverName);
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

  private void replace(ManagedChannel next) {
    retired.removeIf(ManagedChannel::isTerminated);
    retired.add(channel.shutdown());
    channel = next;
  }
}
