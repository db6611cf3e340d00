package io.holdfast;

import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertFalse;
import static org.junit.jupiter.api.Assertions.assertThrows;
import static org.junit.jupiter.api.Assertions.assertTrue;

import io.holdfast.v1.CancelMode;
import java.io.IOException;
import java.time.Duration;
import java.time.Instant;
import java.util.Collections;
import java.util.List;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CopyOnWriteArrayList;
import org.junit.jupiter.api.Test;

/** How a worker collects jobs for a handler of many jobs, and shares its slots. */
class CollectingTest extends WithJobsHandler {
  @Test
  void backlogGivesFullCallsAndTheRestFollowsAfterTheWait() {
    hf.enqueueAll(queue, Collections.nCopies(1230, "x"));
    var sizes = new CopyOnWriteArrayList<Integer>();
    Worker worker = Worker.builder(hf)
        .onJobs(queue, String.class, jobs -> sizes.add(jobs.size())).build().start();
    awaitEnded(worker, Ending.DONE, 1230);
    assertEquals(12, Collections.frequency(sizes, 100), sizes.toString());
    assertEquals(13, sizes.size());
  }

  @Test
  void withoutWaitOneMessageIsStillOneCall() {
    add("abc");
    awaitEnded(many(5, jobs -> {}).maxWait(queue, Duration.ZERO).build().start(), Ending.DONE, 3);
    assertEquals(List.of("abc"), calls);
  }

  @Test
  void collectingRenewsLeasesTakesNoSlotAndDropsCancelledJobs() {
    List<Long> ids = add("ab");
    Worker worker = many(3, jobs -> {}).on(queue + ".one", String.class, Job::data)
        .lease(Duration.ofSeconds(3)).build().start();
    await(() -> counts().getReserved() == 2);
    Instant firstEnd = leaseEnd(ids.get(0));
    assertEquals("x", hf.enqueueAndWait(queue + ".one", "x", String.class, PATIENCE));
    await(() -> leaseEnd(ids.get(0)).isAfter(firstEnd));
    hf.cancelJob(ids.get(1));
    awaitEnded(worker, Ending.LOST, 1);
    add("cd");
    awaitEnded(worker, Ending.DONE, 4);
    assertEquals(List.of("acd"), calls);
  }

  @Test
  void twoBacklogsTakeTurnsAndNeitherIsHoarded() {
    String other = queue + ".one";
    hf.enqueueAll(queue, Collections.nCopies(200, "x"));
    hf.enqueueAll(other, Collections.nCopies(20, "x"));
    many(10, jobs -> gate.acquire()).on(other, String.class, job -> {
      calls.add("one");
      gate.acquire();
    }).build().start();
    for (int step = 1; step <= 8; step++) {
      int started = step;
      // Each queue holds exactly one call's jobs: running, or next in turn.
      await(() -> calls.size() == started && counts().getReserved() == 10
          && hf.getQueue(other).getCounts().getReserved() == 1);
      gate.release();
    }
    assertTrue(Collections.frequency(calls, "one") >= 2, calls.toString());
    assertTrue(Collections.frequency(calls, "x".repeat(10)) >= 2, calls.toString());
  }

  @Test
  void stopReturnsCollectedJobsAndWaitsForTheRunningCall() {
    add("abc");
    Worker worker =
        many(2, jobs -> gate.acquire()).concurrency(2).stopTimeout(PATIENCE).build().start();
    await(() -> calls.size() == 1 && counts().getReserved() == 3);
    CompletableFuture<Void> closed = worker.stop();
    awaitEnded(worker, Ending.RETURNED, 1);
    assertFalse(closed.isDone());
    gate.release();
    closed.join();
    assertEquals(List.of("ab"), calls);
    assertEquals(List.of(2L, 1L, 0L),
        List.of(counts().getTotalDeleted(), counts().getReady(), counts().getTotalFailed()));
  }

  @Test
  void cancelMarksOneJobAndInterruptsOnlyAfterTheLast() {
    hf.updateQueue(queue, q -> q.setCancelMode(CancelMode.CANCEL_MODE_WAIT));
    List<Long> ids = add("abcd");
    Worker worker = many(2, jobs -> {
      await(jobs.get(0)::isCancelled);
      calls.add("other " + (jobs.get(1).isCancelled() || Thread.currentThread().isInterrupted()));
      gate.acquire();
    }).build().start();
    await(() -> calls.size() == 1);
    hf.cancelJob(ids.get(0));
    await(() -> calls.size() == 2);
    gate.release();
    await(() -> calls.size() == 3);
    hf.cancelJob(ids.get(2));
    await(() -> calls.size() == 4);
    hf.cancelJob(ids.get(3));
    awaitEnded(worker, Ending.LOST, 3);
    awaitEnded(worker, Ending.DONE, 1);
    assertEquals(List.of("ab", "other false", "cd", "other false"), calls);
  }

  @Test
  void drainDoesNotWaitForMoreJobs() throws IOException {
    try (var own = TemporaryNode.startWithClock()) {
      hf.close();
      hf = own.client();
      add("abc");
      assertEquals(3, own.drain(many(100, jobs -> {}).build()).done());
      assertEquals(List.of("abc"), calls);
    }
  }

  @Test
  void wrongSettingsNameTheirCause() {
    expectRejection("1 to 1000", () -> many(1001, jobs -> {}));
    expectRejection("negative", () -> many(1, jobs -> {}).maxWait(queue, Duration.ofSeconds(-1)));
    expectRejection("no handler from onJobs", () -> worker(Job::data).maxJobs(queue, 5).build());
    expectRejection("already has", () -> many(1, jobs -> {}).on(queue, String.class, Job::data));
    expectRejection("middleware", () -> many(1, jobs -> {}).use((job, next) -> null).build());
  }

  private Instant leaseEnd(long id) {
    return Times.fromProto(hf.getJob(id, String.class).info().getLeaseExpireTime());
  }

  private static void expectRejection(String text, Runnable call) {
    String message = assertThrows(IllegalArgumentException.class, call::run).getMessage();
    assertTrue(message.contains(text), message);
  }
}
