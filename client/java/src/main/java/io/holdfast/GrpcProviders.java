package io.holdfast;

import io.grpc.LoadBalancerProvider;
import io.grpc.LoadBalancerRegistry;
import io.grpc.NameResolverProvider;
import io.grpc.NameResolverRegistry;
import org.slf4j.LoggerFactory;

/**
 * Registers gRPC's default providers if they are missing. Its jars list providers in files with
 * the same names, and tools that build a single jar keep only one of each by default.
 */
final class GrpcProviders {
  private GrpcProviders() {}

  static void restore() {
    var resolvers = NameResolverRegistry.getDefaultRegistry();
    var balancers = LoadBalancerRegistry.getDefaultRegistry();
    try {
      if (resolvers.getProviderForScheme("dns") == null) {
        resolvers.register(
            (NameResolverProvider) create("io.grpc.internal.DnsNameResolverProvider"));
      }
      if (balancers.getProvider("pick_first") == null) {
        balancers.register(
            (LoadBalancerProvider) create("io.grpc.internal.PickFirstLoadBalancerProvider"));
      }
    } catch (ReflectiveOperationException | LinkageError error) {
      LoggerFactory.getLogger(Client.class)
          .warn("gRPC may lack its providers; merge META-INF/services in your jar", error);
    }
  }

  private static Object create(String name) throws ReflectiveOperationException {
    return Class.forName(name).getConstructor().newInstance();
  }
}
