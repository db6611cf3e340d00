package io.holdfast;

import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertTrue;

import io.holdfast.v1.CancelMode;
import io.holdfast.v1.HoldfastGrpc;
import io.holdfast.v1.JobFilter;
import io.holdfast.v1.JobState;
import io.holdfast.v1.ListJobsRequest;
import io.holdfast.v1.PeekRequest;
import java.time.Duration;
import java.time.Instant;
import java.util.List;
import java.util.concurrent.CopyOnWriteArrayList;
import java.util.concurrent.Semaphore;
import org.junit.jupiter.api.Test;

/** Cancels that wait for the handler, and strict batches. */
class CancelsAndBatchesTest extends WithNode {
  private final List<String> steps = new CopyOnWriteArrayList<>();
  private final Semaphore gate = new Semaphore(0);

  @Test
  void cancelThatWaitsHoldsTheGroupUntilTheHandlerStops() {
    hf.updateQueue(queue, q -> q.setCancelMode(CancelMode.CANCEL_MODE_WAIT).setGroupMaxReserved(1));
    long old = hf.enqueue(queue, NewJob.of("old").group("g")).id();
    hf.enqueue(queue, NewJob.of("new").group("g"));
    try (var log = new Log();
        Worker worker = worker(this::hang).lease(Duration.ofSeconds(3)).build().start()) {
      await(() -> steps.size() == 1);
      assertTrue(hf.cancelJob(old));
      await(() -> steps.size() == 2);
      Instant renewedTwice = leaseEnd(old).plusMillis(1500);
      await(() -> leaseEnd(old).isAfter(renewedTwice));
      assertEquals(List.of("old", "requested true"), steps);
      gate.release();
      await(() -> worker.status().ended().get(Ending.DONE) == 1);
      await(() -> log.with("was cancelled").size() == 1);
      assertEquals(List.of(), log.with("WARNING"));
    }
  }

  @Test
  void cancelThatWaitsReleasesUnstartedJobsAndAbandonedHandlers() {
    hf.updateQueue(queue, q -> q.setCancelMode(CancelMode.CANCEL_MODE_WAIT).setGroupRuns(true));
    long old = hf.enqueue(queue, NewJob.of("old").group("g")).id();
    long inLine = hf.enqueue(queue, NewJob.of("in line").group("g")).id();
    WorkerBuilder builder = worker(this::hang).concurrency(1).prefetch(3)
        .lease(Duration.ofHours(1)).grace(Duration.ofMillis(1));
    try (Worker worker = builder.build().start()) {
      await(() -> steps.size() == 1);
      long prefetched = hf.enqueue(queue, "prefetched").id();
      await(() -> counts().getReserved() == 3);
      for (long id : List.of(inLine, prefetched, old)) {
        long before = counts().getReserved();
        assertTrue(hf.cancelJob(id));
        await(() -> counts().getReserved() == before - 1);
      }
      await(() -> worker.status().ended().get(Ending.LOST) == 3 && steps.size() == 2);
      assertEquals(1, worker.status().abandoned());
      assertEquals(List.of("old", "requested true"), steps);
      gate.release();
    }
  }

  @Test
  void batchAdoptsDuplicates() {
    NewJob keyed = NewJob.of(1).dedupKey("k");
    long id = hf.enqueue(queue, keyed).id();
    Batch batch = hf.batch(queue, "plain");
    batch.addAll(List.of(keyed, 2));
    assertEquals(1, batch.duplicates());
    assertEquals(2, batch.info().getTotal());
    var members = ListJobsRequest.newBuilder().setQueue(queue).setState(JobState.JOB_STATE_READY)
        .setFilter(JobFilter.newBuilder().setBatch("plain"));
    assertEquals(id, hf.call(HoldfastGrpc.getListJobsMethod(), members.build()).getJobs(0).getId());

    Batch late = hf.batch(queue, "late").strict();
    expectReason("JOB_IN_OTHER_BATCH", () -> late.add(keyed));
    expectReason("BATCH_INCOMPLETE", late::seal);
  }

  /** The job "old" goes on after its cancellation, until the gate opens. */
  private Object hang(Job<String> job) {
    steps.add(job.data());
    if (job.data().equals("old")) {
      await(job::isCancelled);
      steps.add("requested " + job.isCancelRequested());
      gate.acquireUninterruptibly();
    }
    return null;
  }

  private Instant leaseEnd(long id) {
    var request = PeekRequest.newBuilder().setJobId(id).build();
    return Times.fromProto(
        hf.call(HoldfastGrpc.getPeekMethod(), request).getJob().getLeaseExpireTime());
  }
}
