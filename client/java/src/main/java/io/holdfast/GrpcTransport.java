package io.holdfast;

import io.grpc.ChannelCredentials;
import io.grpc.InternalManagedChannelProvider;
import io.grpc.InternalServerProvider;
import io.grpc.ManagedChannelBuilder;
import io.grpc.ManagedChannelProvider;
import io.grpc.ServerBuilder;
import io.grpc.ServerCredentials;
import io.grpc.ServerProvider;
import java.net.InetSocketAddress;
import java.net.SocketAddress;
import java.util.Collection;
import java.util.List;
import java.util.Optional;
import java.util.stream.Stream;

/**
 * Keeps the library's transport from displacing that of an application with another gRPC version.
 *
 * <p>gRPC prefers grpc-netty-shaded for all channels and servers of the JVM, but a transport works
 * only with the grpc-core of its own version. If another transport has that version, the providers
 * here put it first. Otherwise they come last. They still work then, because their service files
 * may replace the transport's when a program is packed into one jar.
 */
final class GrpcTransport {
  private static final String CORE = "io.grpc.internal.GrpcUtil";
  // The prefixes of the providers' class names, in gRPC's order of preference.
  private static final List<String> PRESENT = Stream.of(
          "io.grpc.netty.shaded.io.grpc.netty.Netty",
          "io.grpc.netty.Netty",
          "io.grpc.okhttp.OkHttp")
      .filter(prefix -> find(prefix + "ChannelProvider").isPresent())
      .toList();
  private static final String PREFERRED = PRESENT.isEmpty() ? "" : PRESENT.get(0);
  private static final String CHOSEN = PRESENT.stream()
      .filter(prefix -> version(prefix + "ChannelProvider").equals(version(CORE)))
      .findFirst()
      .orElse(PREFERRED);
  private static final int PRIORITY = CHOSEN.equals(PREFERRED) ? 0 : 10;

  private GrpcTransport() {}

  /** OkHttp holds its connection's lock while it reports a response, and Netty holds none. */
  static boolean reportsWithoutLock() {
    return CHOSEN.endsWith(".Netty");
  }

  /** Returns whether gRPC's jars name different versions. */
  static boolean isMixed() {
    return Stream.of("io.grpc.Grpc", CORE, CHOSEN + "ChannelProvider")
        .map(GrpcTransport::version)
        .flatMap(Optional::stream)
        .distinct()
        .count() > 1;
  }

  /** Describes the versions in use, and how to align them. */
  static String advice() {
    return "the class path has grpc-api %s, grpc-core %s and the transport %s".formatted(
            Stream.of("io.grpc.Grpc", CORE, CHOSEN + "ChannelProvider")
                .map(name -> version(name).orElse("of an unknown version"))
                .toArray())
        + "; import io.grpc:grpc-bom, 1.63.0 or later, so that all gRPC jars have one version";
  }

  private static Optional<String> version(String className) {
    return find(className).map(type -> type.getPackage().getImplementationVersion());
  }

  private static Optional<Class<?>> find(String name) {
    try {
      return Optional.of(Class.forName(name, false, GrpcTransport.class.getClassLoader()));
    } catch (ClassNotFoundException | LinkageError absent) {
      return Optional.empty();
    }
  }

  /** Returns null if the transport has no such provider. */
  private static <T> T create(String suffix, Class<T> type) {
    try {
      return type.cast(Class.forName(CHOSEN + suffix).getConstructor().newInstance());
    } catch (ReflectiveOperationException | LinkageError absent) {
      return null;
    }
  }

  /** Public for ServiceLoader only. */
  public static final class Channels extends ManagedChannelProvider {
    private final ManagedChannelProvider chosen =
        create("ChannelProvider", ManagedChannelProvider.class);

    @Override
    protected boolean isAvailable() {
      try {
        return chosen != null && InternalManagedChannelProvider.isAvailable(chosen);
      } catch (LinkageError changed) { // That API is internal. An error here would stop all gRPC.
        return false;
      }
    }

    @Override
    protected int priority() {
      return PRIORITY;
    }

    @Override
    protected ManagedChannelBuilder<?> builderForAddress(String name, int port) {
      return InternalManagedChannelProvider.builderForAddress(chosen, name, port);
    }

    @Override
    protected ManagedChannelBuilder<?> builderForTarget(String target) {
      return InternalManagedChannelProvider.builderForTarget(chosen, target);
    }

    @Override
    protected NewChannelBuilderResult newChannelBuilder(String target, ChannelCredentials tls) {
      return InternalManagedChannelProvider.newChannelBuilder(chosen, target, tls);
    }

    @Override
    protected Collection<Class<? extends SocketAddress>> getSupportedSocketAddressTypes() {
      return List.of(InetSocketAddress.class);
    }
  }

  /** Public for ServiceLoader only. */
  public static final class Servers extends ServerProvider {
    private final ServerProvider chosen = create("ServerProvider", ServerProvider.class);

    @Override
    protected boolean isAvailable() {
      return chosen != null;
    }

    @Override
    protected int priority() {
      return PRIORITY;
    }

    @Override
    protected ServerBuilder<?> builderForPort(int port) {
      return InternalServerProvider.builderForPort(chosen, port);
    }

    @Override
    protected NewServerBuilderResult newServerBuilderForPort(int port, ServerCredentials tls) {
      return InternalServerProvider.newServerBuilderForPort(chosen, port, tls);
    }
  }
}
