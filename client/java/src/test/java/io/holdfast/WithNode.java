package io.holdfast;

import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertFalse;
import static org.junit.jupiter.api.Assertions.assertThrows;
import static org.junit.jupiter.api.Assertions.assertTrue;

import io.holdfast.v1.QueueCounts;
import java.io.IOException;
import java.time.Duration;
import java.util.concurrent.locks.LockSupport;
import java.util.function.BooleanSupplier;
import org.junit.jupiter.api.AfterAll;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.BeforeAll;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.TestInfo;
import org.junit.jupiter.api.Timeout;
import org.junit.jupiter.api.function.Executable;

/** Gives a test class a node, and each test a client and a queue. */
@Timeout(value = 180, threadMode = Timeout.ThreadMode.SEPARATE_THREAD)
abstract class WithNode {
  static final Duration PATIENCE = Duration.ofMinutes(1);
  static TemporaryNode node;

  Client hf;
  String queue;

  @BeforeAll
  static void startNode() throws IOException {
    node = TemporaryNode.start();
  }

  @AfterAll
  static void stopNode() {
    node.close();
  }

  @BeforeEach
  void connect(TestInfo test) {
    hf = Client.builder(node.endpoint()).timeout(PATIENCE).build();
    queue = test.getTestMethod().orElseThrow().getName();
  }

  @AfterEach
  void disconnect() {
    hf.close();
  }

  static void await(BooleanSupplier condition) {
    Deadline deadline = Deadline.after(PATIENCE);
    while (!condition.getAsBoolean()) {
      assertFalse(deadline.passed(), "the condition did not come true");
      LockSupport.parkNanos(20_000_000);
    }
  }

  static HoldfastException expectReason(String reason, Executable call) {
    HoldfastException error = assertThrows(HoldfastException.class, call);
    assertEquals(reason, error.reason(), error.getMessage());
    return error;
  }

  QueueCounts counts() {
    return hf.getQueue(queue).getCounts();
  }

  WorkerBuilder worker(ResultHandler<String> handler) {
    return Worker.builder(hf).handleWithResult(queue, String.class, handler);
  }

  Object call(String data) {
    return hf.enqueueAndWait(queue, data, Object.class, PATIENCE);
  }

  void expectFailure(String data, String text) {
    String message = expectReason("JOB_FAILED", () -> call(data)).getMessage();
    assertTrue(message.contains(text), message);
  }
}
