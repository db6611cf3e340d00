package io.holdfast;

import io.grpc.BindableService;
import io.grpc.Server;
import io.grpc.netty.shaded.io.grpc.netty.NettyServerBuilder;
import io.grpc.stub.StreamObserver;
import io.holdfast.v1.AdminGrpc;
import io.holdfast.v1.GetNodeInfoRequest;
import io.holdfast.v1.NodeInfo;
import java.io.IOException;
import java.net.InetSocketAddress;

/** Reports a version, so that a scripted service passes the library's check. */
final class StubNode extends AdminGrpc.AdminImplBase {
  private StubNode() {}

  static Server serve(BindableService scripted) throws IOException {
    return NettyServerBuilder.forAddress(new InetSocketAddress("127.0.0.1", 0))
        .addService(new StubNode()).addService(scripted).build().start();
  }

  @Override
  public void getNodeInfo(GetNodeInfoRequest request, StreamObserver<NodeInfo> response) {
    response.onNext(NodeInfo.newBuilder().setVersion(ServerCheck.OLDEST_VERSION).build());
    response.onCompleted();
  }
}
