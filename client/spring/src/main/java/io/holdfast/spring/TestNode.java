package io.holdfast.spring;

import io.holdfast.Client;
import io.holdfast.ClientBuilder;
import io.holdfast.TemporaryNode;
import java.io.IOException;
import java.util.UUID;

/** What the application uses in place of its cluster and its outbox table during a test. */
final class TestNode implements AutoCloseable {
  final TemporaryNode node;
  /** A developer's relay may be watching the usual table, and that table may have rows. */
  final String table = "holdfast_test_" + UUID.randomUUID().toString().replace("-", "");
  /** False if the application has made its own client. */
  volatile boolean hasClient;

  TestNode() throws IOException {
    node = TemporaryNode.startWithClock();
  }

  ClientBuilder clientBuilder() {
    hasClient = true;
    return Client.builder(node.endpoint());
  }

  @Override
  public void close() {
    node.close();
  }
}
