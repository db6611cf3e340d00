package io.holdfast;

import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertThrows;
import static org.junit.jupiter.api.Assertions.assertTrue;

import java.util.Collections;
import java.util.List;
import java.util.concurrent.Semaphore;
import org.junit.jupiter.api.Test;

/** A queue with its own slots, beside those that share the worker's. */
class QueueConcurrencyTest extends WithNode {
  private final Semaphore gate = new Semaphore(0);

  @Test
  void backlogInOwnSlotsLeavesTheSharedOnesFree() {
    String slow = queue + ".slow";
    hf.enqueueAll(slow, Collections.nCopies(20, "x"));
    Worker worker = worker(Job::data).on(slow, String.class, job -> pass())
        .concurrency(1).concurrency(slow, 3).prefetch(1).build().start();
    await(() -> worker.status().running() == 3 && reserved(slow) == 4);
    assertEquals("quick", call("quick"));
    assertEquals(List.of(3, 4), List.of(worker.status().running(), reserved(slow)));

    var closed = worker.stop();
    await(() -> reserved(slow) == 3);
    gate.release(3);
    closed.join();
    assertEquals(4, worker.status().ended().get(Ending.DONE));
  }

  @Test
  void backlogInSharedSlotsLeavesOwnOnesFree() {
    String slow = queue + ".slow";
    hf.enqueueAll(slow, Collections.nCopies(20, "x"));
    Worker worker = worker(Job::data).on(slow, String.class, job -> pass())
        .concurrency(2).concurrency(queue, 1).build().start();
    await(() -> worker.status().running() == 2);
    assertEquals(List.of("a", "b"), List.of(call("a"), call("b")));
    assertEquals(2, reserved(slow));
    gate.release(20);
  }

  @Test
  void handlerForManyJobsCountsCalls() {
    String many = queue + ".many";
    hf.enqueueAll(many, Collections.nCopies(20, "x"));
    Worker worker = worker(Job::data).onJobs(many, String.class, jobs -> pass())
        .maxJobs(many, 3).concurrency(1).concurrency(many, 2).build().start();
    await(() -> worker.status().running() == 2);
    assertEquals("quick", call("quick"));
    assertEquals(6, reserved(many));
    gate.release(20);
  }

  @Test
  void unknownQueueAndZeroAreRejected() {
    assertThrows(IllegalArgumentException.class, () -> worker(Job::data).concurrency(queue, 0));
    var error = assertThrows(
        IllegalArgumentException.class, worker(Job::data).concurrency("vidoe", 1)::build);
    assertTrue(error.getMessage().contains("vidoe"), error.getMessage());
  }

  private Object pass() throws InterruptedException {
    gate.acquire();
    return null;
  }

  private int reserved(String name) {
    return (int) hf.getQueue(name).getCounts().getReserved();
  }
}
