package io.holdfast;

import static org.junit.jupiter.api.Assertions.assertEquals;

import java.io.IOException;
import java.nio.charset.StandardCharsets;
import java.time.Duration;
import java.util.Collections;
import java.util.List;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.atomic.AtomicReference;
import java.util.stream.IntStream;
import org.junit.jupiter.api.Test;

/** A node that starts to refuse a worker in the middle of its work. */
class RefusalsTest extends WithNode {
  @Test
  void workerAndWaitOutliveTheirTokenIfThereIsAnother() throws Exception {
    String admin = manageToken(node, "", "create", "admin");
    var token = new AtomicReference<>(manageToken(node, admin, "create", "old", "--allow=admin"));
    hf.close();
    hf = Client.builder(node.endpoint()).timeout(PATIENCE).tokenSource(token::get).build();
    var broken = new CompletableFuture<String>();
    Worker worker = worker(job -> broken).listener(new WorkerListener() {
      @Override
      public void onDisconnected(String address, HoldfastException error) {
        broken.complete(error.reason());
      }
    }).build().start();
    var result = hf.enqueueForResult(queue, "x", String.class, PATIENCE);
    await(() -> worker.status().running() == 1);
    token.set(manageToken(node, admin, "create", "new", "--allow=admin"));
    manageToken(node, admin, "revoke", "old");
    assertEquals("NOT_AUTHENTICATED", result.join());
    call("on the next stream");
    assertEquals(0, counts().getTotalFailed() + counts().getTotalTimeouts());
    manageToken(node, admin, "revoke", "new");
    expectReason("NOT_AUTHENTICATED", () -> Futures.await(worker.closed()));
    var staleAtFirst = Client.builder(node.endpoint()).tokenSource(() -> token.getAndSet(admin));
    try (Client client = staleAtFirst.build()) {
      assertEquals(2, client.getQueue(queue).getCounts().getTotalDeleted());
    }
  }

  @Test
  void fullOutboxCostsNoFailureAndNoFollowUp() {
    String next = queue + ".next";
    int fitting = 250; // One target may have 25,000 jobs on their way.
    hf.updateQueue(next, q -> q.setMaxJobs(1));
    hf.enqueue(next, 0);
    hf.enqueueAll(queue, Collections.nCopies(fitting + 5, "x"));
    WorkerBuilder builder = Worker.builder(hf).stopTimeout(Duration.ZERO)
        .on(queue, String.class, job -> {
          IntStream.range(0, 100).forEach(n -> job.followUp(next, n));
        });
    try (Worker worker = builder.build().start()) {
      await(() -> counts().getTotalDeleted() >= fitting && counts().getReady() == 0);
    }
    await(() -> counts().getReady() > 0 && counts().getReserved() == 0);
    Worker second = builder.build().start();
    await(() -> counts().getReady() == 0 && second.status().running() == 0);
    hf.updateQueue(next, q -> q.setMaxJobs(0));
    await(() -> counts().getTotalDeleted() == fitting + 5);
    await(() -> hf.getQueue(next).getCounts().getReady() == 1 + 100 * (fitting + 5));
    assertEquals(0, counts().getTotalFailed() + counts().getTotalTimeouts());
  }

  static String manageToken(TemporaryNode at, String admin, String... arguments)
      throws IOException, InterruptedException {
    var command =
        new ProcessBuilder(System.getenv().getOrDefault("HOLDFAST_BIN", "holdfast"), "token");
    command.command().addAll(List.of(arguments));
    command.environment().put("HOLDFAST_ENDPOINT", at.endpoint());
    command.environment().put("HOLDFAST_TOKEN", admin);
    command.environment().put("HOLDFAST_ACCEPT", "token_protects_nothing");
    Process process = command.redirectError(ProcessBuilder.Redirect.INHERIT).start();
    assertEquals(0, process.waitFor());
    return new String(process.getInputStream().readAllBytes(), StandardCharsets.UTF_8).strip();
  }
}
