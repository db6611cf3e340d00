package io.holdfast;

import io.grpc.CallCredentials;
import io.grpc.Grpc;
import io.grpc.Metadata;
import io.grpc.SecurityLevel;
import io.grpc.Status;
import java.net.InetSocketAddress;
import java.util.concurrent.Executor;
import java.util.concurrent.atomic.AtomicBoolean;
import java.util.function.Supplier;
import java.util.regex.Pattern;
import org.slf4j.LoggerFactory;

/** Adds an access token to each call. The supplier may block, so it runs on an executor. */
final class BearerToken extends CallCredentials {
  private static final Metadata.Key<String> AUTHORIZATION = Node.header("authorization");
  private static final Pattern PRINTABLE = Pattern.compile("[!-~]*");

  private final Supplier<String> source;
  private final AtomicBoolean warned = new AtomicBoolean();

  BearerToken(Supplier<String> source) {
    this.source = source;
  }

  /** Strips the line end that a token from a file has. The error never shows the token. */
  static String clean(String token) {
    String stripped = token == null ? "" : token.strip();
    Checks.that(
        PRINTABLE.matcher(stripped).matches(),
        "the token has spaces or characters other than ASCII; pass only the token itself");
    return stripped;
  }

  @Override
  public void applyRequestMetadata(RequestInfo info, Executor executor, MetadataApplier applier) {
    // The call's own executor may be direct.
    Futures.CALLBACKS.execute(() -> {
      var headers = new Metadata();
      try {
        String token = clean(source.get());
        if (!token.isEmpty()) {
          warnIfExposed(info);
          headers.put(AUTHORIZATION, "Bearer " + token);
        }
      } catch (Throwable error) { // Without an answer, a stream would wait forever.
        applier.fail(Status.UNAVAILABLE.withDescription("could not get a token").withCause(error));
        return;
      }
      applier.apply(headers);
    });
  }

  /** Asks the connection, because a host's name does not show where it leads. */
  private void warnIfExposed(RequestInfo info) {
    boolean local = info.getTransportAttrs().get(Grpc.TRANSPORT_ATTR_REMOTE_ADDR)
            instanceof InetSocketAddress peer
        && !peer.isUnresolved() && peer.getAddress().isLoopbackAddress();
    if (!local && info.getSecurityLevel() != SecurityLevel.PRIVACY_AND_INTEGRITY
        && !warned.getAndSet(true)) {
      LoggerFactory.getLogger(Client.class).warn("the access token goes to {} without TLS, so "
          + "others on the network can read it; call tls() on the client's builder, or set "
          + "HOLDFAST_USE_TLS for fromEnvironment()", info.getAuthority());
    }
  }
}
