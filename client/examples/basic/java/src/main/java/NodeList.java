import io.grpc.Attributes;
import io.grpc.EquivalentAddressGroup;
import io.grpc.NameResolver;
import io.grpc.NameResolverProvider;
import java.net.InetSocketAddress;
import java.net.URI;
import java.util.List;
import java.util.stream.Stream;

/** Lets gRPC connect to a target such as nodes:///a:7400,b:7400. */
final class NodeList extends NameResolverProvider {
  @Override
  public NameResolver newNameResolver(URI target, NameResolver.Args args) {
    String[] nodes = target.getPath().substring(1).split(",");
    return new NameResolver() {
      private Listener2 listener;

      @Override
      public void start(Listener2 listener) {
        this.listener = listener;
        refresh();
      }

      @Override
      public void refresh() {
        args.getOffloadExecutor()
            .execute(() -> listener.onAddresses(resolve(nodes), Attributes.EMPTY));
      }

      @Override
      public String getServiceAuthority() {
        return nodes[0];
      }

      @Override
      public void shutdown() {}
    };
  }

  private static List<EquivalentAddressGroup> resolve(String[] nodes) {
    return Stream.of(nodes).map(NodeList::resolve).toList();
  }

  /** TLS checks each node's certificate against that node's name. */
  private static EquivalentAddressGroup resolve(String node) {
    int colon = node.lastIndexOf(':');
    int port = Integer.parseInt(node.substring(colon + 1));
    var name = Attributes.newBuilder().set(EquivalentAddressGroup.ATTR_AUTHORITY_OVERRIDE, node);
    var address = new InetSocketAddress(node.substring(0, colon), port);
    return new EquivalentAddressGroup(address, name.build());
  }

  @Override
  public String getDefaultScheme() {
    return "nodes";
  }

  @Override
  protected boolean isAvailable() {
    return true;
  }

  @Override
  protected int priority() {
    return 0; // DNS stays the default.
  }
}
