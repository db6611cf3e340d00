package io.holdfast;

import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertFalse;
import static org.junit.jupiter.api.Assertions.assertTrue;

import java.time.Duration;
import java.util.Collections;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import org.junit.jupiter.api.Test;

/** The plain calls that read and control a queue, and reserve its jobs. */
class QueuesTest extends WithNode {
  private static final NewJob LATER = NewJob.of("later").delay(Duration.ofHours(1));

  @Test
  void infoHasCountsOptionsAndThePause() {
    hf.updateQueue(queue, options -> options.setMaxJobs(7).putLabels("team", "a")
        .getMaxRateBuilder().setJobs(5));
    hf.enqueueAll(queue, List.of("a", "b", LATER));
    hf.queue(queue).pause(Duration.ofHours(1));
    QueueInfo info = hf.listQueues(queue).findFirst().orElseThrow();
    assertEquals(List.of(2L, 1L, 7L, 25L), List.of(info.counts().ready(), info.counts().delayed(),
        info.maxJobs(), info.retryPolicy().maxAttempts()));
    assertEquals(Map.of("team", "a"), info.labels());
    assertEquals(5, info.maxRate().orElseThrow().jobs());
    assertTrue(info.paused() && info.resumeTime().isPresent() && info.groupMaxRate().isEmpty());
    hf.queue(queue).resume();
    assertFalse(hf.queue(queue).info().paused());
  }

  @Test
  void kickTakesDelayedJobsOnlyOnRequest() {
    hf.enqueueAll(queue, Collections.nCopies(1200, LATER));
    hf.enqueue(queue, "x");
    reserve().bury("bad");
    assertEquals(1, typed().kick(5000));
    assertEquals(0, typed().kick(5000));
    assertEquals(1100, typed().kickDelayed(1100));
    assertEquals(100, typed().kickDelayed(Integer.MAX_VALUE));
  }

  @Test
  void purgeAndDeleteCountTheirJobs() {
    long ready = hf.enqueueAll(queue, List.of("a", "b", LATER)).get(0).id();
    expectReason("JOB_NOT_KICKABLE", () -> hf.kickJob(ready));
    assertEquals(1, typed().purge(JobInfo.State.DELAYED, JobInfo.State.BURIED));
    assertEquals(2, typed().delete());
    expectReason("QUEUE_NOT_FOUND", typed()::info);
  }

  @Test
  void detailsFollowReservedJobToItsEnd() {
    long id = typed().enqueue("x", job -> job.priority(0xffff_ffffL).keepFinished(PATIENCE)).id();
    ReservedJob<String> first = reserve();
    first.release(Duration.ofHours(1));
    expectReason("LEASE_INVALID", first::touch);
    assertTrue(details(id).readyTime().isPresent());
    hf.kickJob(id);
    reserve().fail(new IllegalStateException("broken"));
    assertEquals(List.of(0xffff_ffffL, 1L, "broken"), List.of(details(id).priority(),
        details(id).failures(), details(id).failureRecords().get(0).message()));
    reserve().delete("sent");
    assertEquals(JobInfo.Outcome.DONE, details(id).end().orElseThrow().outcome());
    assertEquals("sent", hf.result(id, String.class, PATIENCE).join());
    assertEquals(1, typed().listJobs(JobQuery.finished(JobInfo.Outcome.DONE)).count());
    assertEquals(Optional.empty(), typed().reserve(Duration.ZERO));
  }

  @Test
  void touchExtendsTheLeaseAndReportsCancellation() {
    hf.updateQueue(queue, q -> q.setCancelMode(io.holdfast.v1.CancelMode.CANCEL_MODE_WAIT));
    typed().enqueueAll(List.of("a", "b", "c"));
    var jobs = typed().reserve(2, PATIENCE, Duration.ofMinutes(5));
    assertEquals(List.of("a", "b"), jobs.stream().map(ReservedJob::data).toList());
    ReservedJob<String> job = jobs.get(0);
    assertTrue(job.touch(Duration.ofDays(1)));
    assertTrue(hf.getJob(job.id(), String.class).info().getLeaseRemaining().getSeconds() > 3600);
    hf.cancelJob(job.id());
    assertFalse(job.touch());
  }

  @Test
  void interruptedReserveGivesItsJobBack() {
    Thread.currentThread().interrupt();
    expectReason("CALL_CANCELLED", () -> typed().reserve(1, PATIENCE, Duration.ofDays(1)));
    assertTrue(Thread.interrupted());
    typed().enqueue("x");
    // The abandoned call must have the job first. Its hand-out only raises the token.
    await(() -> {
      ReservedJob<String> job = reserve();
      job.release();
      return job.job().token() > job.job().attempt();
    });
  }

  @Test
  void pushChangesOnlyNamedSettingsAndPrintsNoSecret() {
    var hook = Subscription.url("http://" + node.endpoint() + "/hook?key=hush").match("k", "v");
    PushInfo set = typed().updatePush(push -> push.subscribers(hook).concurrency(3).unicast(true));
    assertFalse(set.toString().contains("hush") || set.toString().contains(set.secrets().get(0)));
    typed().updatePush(push -> push.unicast(false).noRetryStatuses(List.of(410)));
    PushInfo read = typed().getPush().orElseThrow();
    assertEquals(List.of(3, false, List.of(410), List.of()),
        List.of(read.concurrency(), read.unicast(), read.noRetryStatuses(), read.secrets()));
    assertEquals(List.of("v"), read.subscribers().get(0).match().get(0).values());
    assertEquals(set.secrets(), typed().getPushWithSecrets().orElseThrow().secrets());
    for (boolean on : List.of(true, false)) {
      assertEquals(on, typed().updatePush(push -> push.fixedPace(on)).fixedPace());
    }
    typed().deletePush();
    assertEquals(Optional.empty(), typed().getPush());
  }

  @Test
  void sealStillClosesTheBatch() {
    Batch batch = hf.batch(queue, "b");
    batch.add("x");
    batch.seal();
    assertEquals(io.holdfast.v1.BatchState.BATCH_STATE_CLOSED, batch.info().getState());
  }

  private TypedQueue<String> typed() {
    return hf.queue(queue, String.class);
  }

  private ReservedJob<String> reserve() {
    return typed().reserve(PATIENCE).orElseThrow();
  }

  private JobInfo details(long id) {
    return hf.getJob(id, String.class).details();
  }
}
