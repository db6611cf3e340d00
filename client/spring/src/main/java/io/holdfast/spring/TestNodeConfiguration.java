package io.holdfast.spring;

import io.holdfast.Client;
import java.io.IOException;
import org.springframework.context.ApplicationContext;
import org.springframework.context.ApplicationListener;
import org.springframework.context.annotation.Bean;
import org.springframework.context.annotation.Lazy;
import org.springframework.context.event.ContextClosedEvent;
import org.springframework.util.Assert;

/** The beans of {@link HoldfastTest}. It is no component, so that no scan can find it. */
final class TestNodeConfiguration {
  @Bean
  TestNode holdfastTestNode() throws IOException {
    return new TestNode();
  }

  @Bean
  @Lazy(false)
  TestRelay holdfastTestRelay(TestNode test, Client client, OutboxTable table) {
    Assert.state(test.hasClient && table.outbox.table().equals(test.table),
        "@HoldfastTest cannot redirect the application's own Client or Outbox bean to the "
        + "temporary node; use the holdfast.* settings, a Codec bean or a ClientCustomizer");
    return new TestRelay(client, table);
  }

  @Bean
  HoldfastTester holdfastTester(
      TestNode test, Client client, HoldfastWorker worker, TestRelay relay) {
    return new HoldfastTester(test.node, client, worker, relay);
  }

  /** The event comes while the DataSource is still open. */
  @Bean
  ApplicationListener<ContextClosedEvent> holdfastTestEnd(ApplicationContext own, TestRelay relay) {
    return event -> {
      if (event.getApplicationContext() == own) {
        relay.dropTable();
      }
    };
  }
}
