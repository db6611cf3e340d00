package io.holdfast;

import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertThrows;
import static org.junit.jupiter.api.Assertions.assertTrue;

import io.holdfast.v1.CancelMode;
import java.time.Duration;
import java.util.Collections;
import java.util.List;
import java.util.concurrent.CopyOnWriteArrayList;
import java.util.concurrent.CyclicBarrier;
import java.util.stream.IntStream;
import org.junit.jupiter.api.Test;

/** A worker whose follow-ups find no room in the outbox. */
class BlockedQueuesTest extends WithNode implements WorkerListener {
  private final List<String> events = new CopyOnWriteArrayList<>();

  @Test
  void queueAtLimitLeavesAllSlotsToTheOthers() {
    hf.updateQueue(queue, q -> q.setCancelMode(CancelMode.CANCEL_MODE_WAIT).setGroupRuns(true));
    fillOutbox();
    // The second job of this run stands in line behind the first, which waits.
    hf.enqueueAll(queue, Collections.nCopies(2, NewJob.of(1).group("g")));
    try (var log = new Log(); Worker worker = startWorker()) {
      await(() -> blockedJobs(worker) == 1 && counts().getReserved() == 2);
      drainOther(2);

      long first = hf.enqueueAll(queue, Collections.nCopies(40, 1)).get(0).id();
      await(() -> blockedJobs(worker) >= 3);
      drainOther(20);
      assertTrue(counts().getReserved() <= 8, counts().toString());
      assertEquals("OUTBOX_FULL", worker.blockedQueues().get(0).reason());

      assertTrue(hf.cancelJob(first));
      await(() -> worker.status().ended().get(Ending.LOST) == 1);
      hf.updateQueue("target", q -> q.setMaxJobs(200));
      await(() -> worker.status().ended().get(Ending.DONE) == 22 + 41 && events.size() >= 2);
      assertEquals(List.of(), worker.blockedQueues());
      assertEquals(List.of(queue + " OUTBOX_FULL", queue), events.subList(0, 2));
      assertEquals(1, log.with("WARNING").size(), log.with("WARNING").toString());
      assertEquals(1, log.with("(OUTBOX_FULL): Too many jobs").size());
      assertEquals(1, log.with("no longer wait").size());
    }
  }

  @Test
  void jobTakesTenThousandFollowUps() {
    var job = new Job<>(io.holdfast.v1.Job.getDefaultInstance(), Integer.class, hf.payloads);
    IntStream.range(0, 10_000).forEach(n -> job.followUp("target", n));
    assertThrows(IllegalArgumentException.class, () -> job.followUp("target", 0));
    job.followUps.keepFirst(0);
    job.followUp("target", new byte[8 << 20]);
    assertThrows(IllegalArgumentException.class, () -> job.followUp("target", new byte[8 << 20]));
  }

  @Override
  public void onBlocked(BlockedQueue blocked) {
    events.add(blocked.queue() + " " + blocked.reason());
  }

  @Override
  public void onUnblocked(String name) {
    events.add(name);
  }

  /** The jobs of "other" end only if two of them run at once. */
  private Worker startWorker() {
    var pair = new CyclicBarrier(2);
    return Worker.builder(hf).concurrency(2).stopTimeout(Duration.ZERO).listener(this)
        .on(queue, Integer.class, job -> {
          IntStream.range(0, job.data()).forEach(n -> job.followUp("target", n));
        })
        .on("other", Integer.class, job -> {
          pair.await();
        })
        .build()
        .start();
  }

  /** One target may have 25,000 jobs on their way. */
  private void fillOutbox() {
    hf.updateQueue("target", q -> q.setMaxJobs(1));
    hf.enqueue("target", 0);
    hf.enqueueAll(queue, List.of(10_000, 10_000, 5000));
    try (Worker worker = startWorker()) {
      await(() -> worker.status().ended().get(Ending.DONE) == 3);
    }
  }

  private void drainOther(int jobs) {
    hf.enqueueAll("other", Collections.nCopies(jobs, 0));
    await(() -> {
      var other = hf.getQueue("other").getCounts();
      return other.getReady() + other.getReserved() == 0;
    });
  }

  private static int blockedJobs(Worker worker) {
    return worker.blockedQueues().stream().mapToInt(BlockedQueue::jobs).sum();
  }
}
