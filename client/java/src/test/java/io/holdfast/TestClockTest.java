package io.holdfast;

import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertThrows;
import static org.junit.jupiter.api.Assertions.assertTrue;

import java.io.IOException;
import java.time.Duration;
import java.time.Instant;
import java.util.List;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CopyOnWriteArrayList;
import java.util.concurrent.TimeUnit;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Test;

/** client/python/tests/clock_test.py has the server's rules. */
class TestClockTest {
  private static final Duration HOUR = Duration.ofHours(1);

  private final DrainOptions patient = new DrainOptions().timeout(WithNode.PATIENCE);
  private TemporaryNode node;
  private Client hf;

  @BeforeEach
  void start() throws IOException {
    node = TemporaryNode.startWithClock();
    hf = node.client();
  }

  @AfterEach
  void stop() {
    node.close();
  }

  private Worker worker(int maxAttempts, Handler<String> handler) {
    return Worker.builder(hf).maxAttempts(maxAttempts).backoff(failures -> HOUR)
        .on("q", String.class, handler).build();
  }

  private static void fail(Job<String> job) throws IOException {
    throw new IOException("the gateway is down");
  }

  @Test
  void delayOfOneDayAndThreeRetries() {
    Deadline began = Deadline.after(Duration.ZERO);
    Instant first = node.now();
    List<Long> hours = new CopyOnWriteArrayList<>();
    hf.enqueue("q", NewJob.of("").delay(Duration.ofDays(1)));
    DrainResult result = node.drain(worker(Integer.MAX_VALUE, job -> {
      hours.add(Duration.between(first, node.now()).toHours());
      if (hours.size() <= 3) {
        fail(job);
      }
    }), patient);
    System.out.println("a day and three retries took " + began.since().toMillis() + " ms");
    assertEquals(new DrainResult(1, 3, 0, 0), result);
    assertEquals(List.of(24L, 25L, 26L, 27L), hours);
  }

  @Test
  void withoutAdvanceOnlyReadyJobsRun() {
    hf.enqueue("q", NewJob.of("").delay(HOUR));
    hf.enqueue("q", NewJob.of("").delay(HOUR.multipliedBy(2)));
    node.advance(HOUR);
    DrainResult result = node.drain(worker(1, TestClockTest::fail), patient.advance(false));
    assertEquals(new DrainResult(0, 1, 1, 1), result);
  }

  @Test
  void endlessWorkEndsAtItsLimit() {
    hf.enqueue("q", "");
    expectLimit("more than 5 attempts", patient.maxFailures(5));
    // The timeout must pass before the 25th failure, which buries the job.
    expectLimit("still have work", new DrainOptions().timeout(Duration.ofMillis(1)));
  }

  @Test
  void hungHandlerIsNamedAndCancelled() throws Exception {
    hf.enqueue("q", "");
    var started = new CompletableFuture<Void>();
    Worker worker = Worker.builder(hf).stopTimeout(HOUR).on("q", String.class, job -> {
      started.complete(null);
      Thread.sleep(HOUR.toMillis());
    }).build();
    DrainOptions brief = new DrainOptions().timeout(Duration.ofMillis(1));
    CompletableFuture<DrainException> error;
    synchronized (node.clock()) { // The drain's first step waits for the handler.
      error = CompletableFuture.supplyAsync(
          () -> assertThrows(DrainException.class, () -> node.drain(worker, brief)));
      started.get(WithNode.PATIENCE.toSeconds(), TimeUnit.SECONDS);
    }
    String message = error.get(WithNode.PATIENCE.toSeconds(), TimeUnit.SECONDS).getMessage();
    assertTrue(message.contains("a handler is still running"), message);
  }

  @Test
  void invalidQueueNameIsRejected() {
    Worker worker = Worker.builder(hf).on("a b", String.class, TestClockTest::fail).build();
    var error = assertThrows(IllegalArgumentException.class, () -> node.drain(worker));
    assertEquals("not a queue name: a b", error.getMessage());
  }

  private void expectLimit(String text, DrainOptions options) {
    Worker worker = worker(Integer.MAX_VALUE, TestClockTest::fail);
    DrainException error = assertThrows(DrainException.class, () -> node.drain(worker, options));
    assertTrue(error.getMessage().contains(text), error.getMessage());
    assertEquals(1, error.result().left());
  }
}
