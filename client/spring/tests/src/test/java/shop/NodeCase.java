package shop;

import io.holdfast.TemporaryNode;
import io.holdfast.spring.HoldfastAutoConfiguration;
import java.io.IOException;
import java.time.Duration;
import org.awaitility.Awaitility;
import org.junit.jupiter.api.AfterAll;
import org.junit.jupiter.api.BeforeAll;
import org.springframework.boot.autoconfigure.AutoConfigurations;
import org.springframework.boot.test.context.runner.ApplicationContextRunner;
import org.springframework.context.ApplicationContext;
import org.springframework.test.util.ReflectionTestUtils;

/** Starts small applications as in production, without the test annotation. */
abstract class NodeCase {
  static TemporaryNode node;

  @BeforeAll
  static void startNode() throws IOException {
    Awaitility.setDefaultTimeout(Duration.ofMinutes(1));
    node = TemporaryNode.start();
  }

  @AfterAll
  static void stopNode() {
    node.close();
  }

  static ApplicationContextRunner application(String... settings) {
    return new ApplicationContextRunner()
        .withConfiguration(AutoConfigurations.of(HoldfastAutoConfiguration.class))
        .withPropertyValues(
            "holdfast.endpoint=" + node.endpoint(), "holdfast.worker.exit-on-failure=false")
        .withPropertyValues(settings);
  }

  /** Returns "STATUS {details}". Each Boot has the classes in another package. */
  static String health(ApplicationContext context) {
    Object health =
        ReflectionTestUtils.invokeMethod(context.getBean("holdfastHealthIndicator"), "health");
    return String.valueOf(health);
  }
}
