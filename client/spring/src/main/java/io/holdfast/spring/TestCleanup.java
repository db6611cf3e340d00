package io.holdfast.spring;

import java.util.function.Consumer;
import org.springframework.test.context.TestContext;
import org.springframework.test.context.TestExecutionListener;

/** Keeps the tests that share a cached application from seeing each other's jobs. */
final class TestCleanup implements TestExecutionListener {
  @Override
  public void beforeTestMethod(TestContext test) {
    withRelay(test, TestRelay::createTable);
  }

  @Override
  public void afterTestMethod(TestContext test) {
    withRelay(test, TestRelay::deleteJobs);
  }

  /** When the JVM ends, a database in a container may be gone already. */
  @Override
  public void afterTestClass(TestContext test) {
    withRelay(test, TestRelay::dropTable);
  }

  private static void withRelay(TestContext test, Consumer<TestRelay> action) {
    if (test.hasApplicationContext()) {
      test.getApplicationContext().getBeanProvider(TestRelay.class).ifAvailable(action);
    }
  }
}
