package io.holdfast;

import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertFalse;
import static org.junit.jupiter.api.Assertions.assertThrows;
import static org.junit.jupiter.api.Assertions.assertTrue;

import io.grpc.Status;
import java.io.IOException;
import java.lang.ref.WeakReference;
import java.time.Duration;
import java.time.Instant;
import java.util.Collections;
import java.util.List;
import java.util.Optional;
import org.junit.jupiter.api.Test;

class PendingJobsTest extends WithNode {
  private Instant until(PendingJob job) {
    return Times.fromProto(hf.getJob(job.id(), String.class).info().getPendingUntil());
  }

  @Test
  void firstDecisionCountsAndKeysWaitForTheRelease() {
    var jobs = hf.enqueueAllPending(queue, Collections.nCopies(4, NewJob.of("").dedupKey("k")));
    assertEquals(4, counts().getPending());
    assertTrue(jobs.get(0).cancel());
    assertThrows(IllegalStateException.class, jobs.get(0)::release);
    assertEquals(Optional.of(new Enqueued(jobs.get(1).id(), false)), jobs.get(1).release());
    assertEquals(Optional.of(new Enqueued(jobs.get(1).id(), true)), jobs.get(2).release());
    jobs.get(3).abandon();
    assertFalse(jobs.get(1).cancel() || jobs.get(3).cancel());
    assertEquals(List.of(1L, 1L), List.of(counts().getReady(), counts().getPending()));
  }

  @Test
  void manyJobsAreAddedTogetherOrNotAtAll() {
    hf.updateQueue(queue, options -> options.setMaxJobs(1001));
    assertTrue(assertThrows(HoldfastException.class,
        () -> hf.enqueueAllPending(queue, Collections.nCopies(1002, ""))).isQueueFull());
    await(() -> counts().getPending() == 0);
    PendingJob.releaseAll(hf.enqueueAllPending(queue, Collections.nCopies(1001, "")));
    await(() -> counts().getReady() == 1001);
  }

  @Test
  void jobIsRenewedWhileItIsReachable() {
    hf.producer.pending.renewalInterval = Duration.ofMillis(20);
    PendingJob job = hf.enqueuePending(queue, "");
    Instant later = until(job).plusMillis(200);
    await(() -> until(job).isAfter(later));
    var dropped = new WeakReference<>(hf.enqueuePending(queue, ""));
    await(() -> {
      System.gc();
      return dropped.get() == null;
    });
  }

  @Test
  void interruptedEnqueueCancelsItsJobThroughFailures() throws IOException {
    try (var proxy = new FaultyProxy(node.endpoint());
        var client = Client.builder(proxy.endpoint()).timeout(PATIENCE).build()) {
      proxy.fault = (method, number) -> method.equals("SettlePending") && number == 1
          ? FaultyProxy.ofNode(Status.PERMISSION_DENIED, "NOT_PERMITTED") : null;
      Thread.currentThread().interrupt();
      expectReason("CALL_CANCELLED", () -> client.enqueuePending(queue, ""));
      assertTrue(Thread.interrupted());
      await(() -> proxy.calls("SettlePending") > 1 && counts().getPending() == 0);
      assertEquals(0, counts().getReady());
    }
  }

  @Test
  void lateCancellationIsLogged() {
    PendingJob job = hf.enqueuePending(queue, "");
    hf.cancelJob(job.id());
    try (var log = new Log()) {
      assertFalse(job.cancel());
      await(() -> log.with("no longer pending").size() == 1);
    }
  }
}
