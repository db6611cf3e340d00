package io.holdfast;

import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertNull;
import static org.junit.jupiter.api.Assertions.assertThrows;
import static org.junit.jupiter.api.Assertions.assertTrue;

import io.holdfast.v1.GroupFailure;
import io.holdfast.v1.JobState;
import io.holdfast.v1.RetryPolicy;
import java.io.IOException;
import java.time.Duration;
import java.util.List;
import java.util.Map;
import java.util.concurrent.CompletableFuture;
import java.util.stream.Stream;
import org.junit.jupiter.api.Test;

/** The outcomes of a call with many jobs. One bad job must not bury the others. */
class SharedFailuresTest extends WithJobsHandler {
  @Test
  void eachJobHasItsOwnOutcome() {
    allowAttempts(2);
    List<Long> ids = add(Stream.of("a", "b", "c", "d", "e", "f", Map.of("no", "text")));
    Worker worker = many(7, jobs -> {
      allowAttempts(1);
      jobs.forEach(job -> job.followUp(queue + ".next", job.data()));
      jobs.get(0).setResult(CompletableFuture.supplyAsync(() -> "A"));
      jobs.get(1).setResult(CompletableFuture.failedFuture(new IOException("late")));
      jobs.get(2).fail(new IOException("mine"));
      jobs.get(3).fail(Verdict.snooze(Duration.ofHours(1)));
      jobs.get(4).fail(Verdict.skip());
      jobs.clear();
    }).build().start();
    awaitEnded(worker, Ending.BURIED, 3);
    awaitEnded(worker, Ending.DONE, 3);
    awaitEnded(worker, Ending.RETURNED, 1);
    assertEquals(List.of("abcdef"), calls);
    assertEquals("A", result(ids.get(0)));
    assertNull(result(ids.get(5)));
    Map.of(1, "late", 2, "mine", 6, "could not decode")
        .forEach((index, text) -> expectBuried(ids.get(index), text));
    assertEquals(List.of("a", "e", "f"), followUps(3).stream().sorted().toList());
  }

  @Test
  void errorFailsAllAndEachThenRunsAlone() {
    allowAttempts(2);
    List<Long> ids = add("abc");
    try (var log = new Log()) {
      Worker worker = many(3, jobs -> failIf(has(jobs, "b"))).build().start();
      awaitEnded(worker, Ending.DONE, 2);
      awaitEnded(worker, Ending.BURIED, 1);
      assertEquals(1, log.with("a call with 3 jobs of " + queue + " failed").size());
    }
    assertEquals(List.of("a", "abc", "b", "c"), calls.stream().sorted().toList());
    assertEquals(List.of(1, 2, 1), ids.stream().map(this::failures).toList());
  }

  @Test
  void policyThatBecomesStricterDuringTheCallBuriesOnlyTheBadJob() {
    expectOnlyTheBadJobIsBuried(1, many(3, jobs -> {
      allowAttempts(1);
      jobs.forEach(job -> job.followUp(queue + ".next", job.data()));
      failIf(has(jobs, "b"));
    }));
    assertEquals(List.of("a", "c"), followUps(2).stream().sorted().toList());
  }

  @Test
  void queueWithOneAttemptRunsEachJobOnce() {
    allowAttempts(1);
    expectSingleRuns(many(3, jobs -> failIf(has(jobs, "b"))));
  }

  @Test
  void workerWithOneAttemptRunsEachJobOnce() {
    expectSingleRuns(many(3, jobs -> failIf(has(jobs, "b"))).maxAttempts(1));
  }

  @Test
  void ttlThatEndsBeforeTheRetryCostsOnlyTheBadJob() {
    var policy = RetryPolicy.newBuilder().setBackoffMin(Times.toProto(Duration.ofHours(1)));
    hf.updateQueue(queue, q -> q.setRetryPolicy(policy));
    add(Stream.of("a", "b", "c").map(data -> NewJob.of(data).ttl(Duration.ofMinutes(10))));
    Worker worker = many(3, jobs -> failIf(has(jobs, "b"))).build().start();
    await(() -> ended(worker, Ending.DONE) + ended(worker, Ending.FAILED) == 3);
    assertEquals(List.of("abc", "a", "b", "c"), calls);
  }

  @Test
  void buryingVerdictHitsOnlyTheBadJob() {
    var policy = RetryPolicy.newBuilder().setBackoffMin(Times.toProto(Duration.ofHours(1)));
    hf.updateQueue(queue, q -> q.setRetryPolicy(policy.setMaxAttempts(5)));
    expectOnlyTheBadJobIsBuried(2, many(3, throwing(Verdict.bury("bad"))));
  }

  @Test
  void withoutLimitBuryingVerdictCostsNoAttempt() {
    allowAttempts(0);
    expectOnlyTheBadJobIsBuried(1, many(3, throwing(Verdict.bury("bad"))).unlimitedAttempts());
  }

  @Test
  void skipDiscardsOnlyTheBadJob() {
    add("abc");
    awaitEnded(many(3, throwing(Verdict.skip())).build().start(), Ending.DONE, 3);
    assertEquals(List.of("a", "abc", "b", "c"), calls.stream().sorted().toList());
    assertEquals(3, counts().getTotalFailed());
  }

  @Test
  void snoozeReturnsAllJobs() {
    add("abc");
    Verdict snooze = Verdict.snooze(Duration.ofHours(1));
    awaitEnded(many(3, throwing(snooze)).build().start(), Ending.RETURNED, 3);
    assertEquals(3, counts().getDelayed());
    assertEquals(List.of("abc"), calls);
  }

  @Test
  void abandonedCallCostsOnlyTheJobThatHangs() {
    allowAttempts(2);
    List<Long> ids = expectOnlyTheBadJobIsBuried(2, many(3, jobs -> {
      if (has(jobs, "b")) {
        gate.acquireUninterruptibly();
      }
    }).timeout(Duration.ofSeconds(1)).grace(Duration.ZERO));
    gate.release(2);
    expectBuried(ids.get(1), "timed out after 1.0 s");
  }

  @Test
  void failureInRunReturnsOnlyTheLaterJobsOfItsGroup() {
    useRuns();
    List<Long> ids = add(Stream.of("a", "b", "c", "d", "X", "Y")
        .map(data -> NewJob.of(data).group(data.compareTo("a") < 0 ? "upper" : "lower")));
    Worker worker = many(6, jobs -> {
      jobs.stream().filter(job -> job.data().equals("b") && job.attempt() == 1)
          .forEach(job -> job.fail(new IOException("once")));
    }).maxWait(queue, Duration.ZERO).build().start();
    awaitEnded(worker, Ending.DONE, 6);
    assertEquals(List.of("abcdXY", "b"), calls.subList(0, 2));
    assertEquals("cd", String.join("", calls.subList(2, calls.size())));
    assertEquals(List.of(0, 1, 0, 0, 0, 0), ids.stream().map(this::failures).toList());
  }

  @Test
  void runKeepsItsOrderWhenItsJobsRunAgainAlone() {
    useRuns();
    add(Stream.of("a", "b", "c").map(data -> NewJob.of(data).group("g")));
    Worker worker = many(3, throwing(Verdict.bury("bad"))).concurrency(3)
        .maxWait(queue, Duration.ZERO).build().start();
    awaitEnded(worker, Ending.DONE, 2);
    assertEquals(List.of("abc", "a", "b", "c"), calls);
    assertEquals(1, counts().getBuried());
  }

  @Test
  void failedCallCountsForEachJobOfItsRun() {
    List<Long> ids = addRunWithOneSlowRetry(GroupFailure.GROUP_FAILURE_WAIT);
    awaitEnded(many(4, jobs -> failIf(true)).build().start(), Ending.FAILED, 4);
    assertEquals(List.of(1, 1, 1, 1), ids.stream().map(this::failures).toList());
    assertEquals(4, counts().getDelayed());
  }

  @Test
  void runWithBadJobKeepsItsOrderAndItsLimit() {
    addRunWithOneSlowRetry(GroupFailure.GROUP_FAILURE_NEXT);
    awaitEnded(many(4, jobs -> failIf(has(jobs, "c"))).build().start(), Ending.DONE, 3);
    assertEquals(List.of("abcd", "a", "b", "c", "d"), calls);
    assertEquals(1, counts().getBuried());
  }

  @Test
  void runThatSpansCallsKeepsItsOrderAndThatOfItsFollowUps() {
    useRuns();
    add(Stream.of("abcdef".split("")).map(data -> NewJob.of(data).group("g")));
    Worker worker = many(2, jobs -> jobs.forEach(job -> job.followUp(queue + ".next", job.data())))
        .concurrency(3).prefetch(4).build().start();
    awaitEnded(worker, Ending.DONE, 6);
    assertEquals(List.of("ab", "cd", "ef"), calls);
    assertEquals("abcdef", String.join("", followUps(6)));
  }

  @Test
  void undecodableJobKeepsTheRestOfItsRunFromTheHandler() {
    useRuns();
    allowAttempts(2);
    add(Stream.of("a", Map.of("no", "text"), "c").map(data -> NewJob.of(data).group("g")));
    Worker worker = many(3, jobs -> {}).maxWait(queue, Duration.ZERO).build().start();
    awaitEnded(worker, Ending.DONE, 2);
    assertEquals(List.of("a", "c"), calls);
  }

  @Test
  void cancelDoesNotBreakTheRun() {
    useRuns();
    List<Long> ids = add(Stream.of("a", "b", "c").map(data -> NewJob.of(data).group("g")));
    Worker worker = many(3, jobs -> await(jobs.get(1)::isCancelled)).build().start();
    await(() -> calls.size() == 1);
    hf.cancelJob(ids.get(1));
    awaitEnded(worker, Ending.DONE, 2);
    assertEquals(List.of("abc"), calls);
  }

  /** The handler leaves out the jobs after a failed one, and they were once completed. */
  @Test
  void failureOfCancelledJobStillReturnsTheRestOfItsRun() {
    useRuns();
    add(Stream.of("a", "b", "c").map(data -> NewJob.of(data).group("g")));
    Worker worker = many(3, jobs -> {
      if (has(jobs, "a")) {
        hf.cancelJob(jobs.get(0).id());
        await(jobs.get(0)::isCancelled);
        jobs.get(0).fail(new IOException("mine"));
      }
    }).maxWait(queue, Duration.ZERO).build().start();
    awaitEnded(worker, Ending.DONE, 2);
    assertEquals("abcbc", String.join("", calls));
  }

  /** A more urgent job arrives as a second run, and was once completed after the failure. */
  @Test
  void failureReturnsLaterRunsOfItsGroupInTheSameCall() {
    useRuns();
    hf.enqueue(queue, NewJob.of("a").group("g").priority(5));
    Worker worker = many(3, jobs -> jobs.get(0).fail(Verdict.bury("bad"))).build().start();
    await(() -> counts().getReserved() == 1);
    add(Stream.of("b", "c").map(data -> NewJob.of(data).group("g").priority(1)));
    await(() -> ended(worker, Ending.DONE) + ended(worker, Ending.RETURNED) == 2);
    assertEquals(List.of("abc"), calls);
    assertEquals(0, ended(worker, Ending.DONE));
  }

  @Test
  void groupWithoutRunsCompletesTheJobsAfterFailure() {
    add(Stream.of("a", "b", "c").map(data -> NewJob.of(data).group("g")));
    Worker worker = many(3, jobs -> jobs.get(0).fail(Verdict.bury("mine"))).build().start();
    awaitEnded(worker, Ending.DONE, 2);
    assertEquals(List.of("abc"), calls);
  }

  @Test
  void failAndSetResultNeedRunningHandlerForManyJobs() {
    Worker.builder(hf).on(queue, String.class, job -> {
      job.fail(Verdict.skip());
    }).maxAttempts(1).build().start();
    expectFailure("x", "in a handler for one job, throw the error");
    Job<String> read = hf.getJob(hf.enqueue(queue + ".idle", "x").id(), String.class);
    assertThrows(IllegalStateException.class, () -> read.setResult(1));
  }

  private void expectSingleRuns(WorkerBuilder builder) {
    add("abc");
    try (var log = new Log()) {
      Worker worker = builder.build().start();
      awaitEnded(worker, Ending.DONE, 2);
      awaitEnded(worker, Ending.BURIED, 1);
      assertEquals(List.of("a", "b", "c"), calls);
      assertEquals(1, log.with("[bulk_runs_alone]").size());
    }
  }

  private List<Long> expectOnlyTheBadJobIsBuried(int attempt, WorkerBuilder builder) {
    List<Long> ids = add("abc");
    Worker worker = builder.build().start();
    awaitEnded(worker, Ending.DONE, 2);
    awaitEnded(worker, Ending.BURIED, 1);
    assertEquals(List.of("a", "abc", "b", "c"), calls.stream().sorted().toList());
    assertEquals(attempt, hf.getJob(ids.get(1), String.class).attempt());
    return ids;
  }

  private void expectBuried(long id, String text) {
    String message = expectReason("JOB_FAILED", () -> result(id)).getMessage();
    assertTrue(message.contains(text), message);
  }

  private Object result(long id) {
    return Futures.await(hf.result(id, Object.class, PATIENCE));
  }

  private List<String> followUps(int count) {
    String next = queue + ".next";
    hf.updateQueue(next, q -> {});
    await(() -> hf.getQueue(next).getCounts().getReady() >= count);
    return hf.listJobs(next, JobState.JOB_STATE_READY, String.class).map(Job::data).toList();
  }

  private List<Long> addRunWithOneSlowRetry(GroupFailure mode) {
    var policy = RetryPolicy.newBuilder().setMaxAttempts(2)
        .setBackoffMin(Times.toProto(Duration.ofHours(1)));
    hf.updateQueue(queue, q -> q.setGroupRuns(true).setGroupFailure(mode).setRetryPolicy(policy));
    return add(Stream.of("a", "b", "c", "d").map(data -> NewJob.of(data).group("g")));
  }

  private void useRuns() {
    allowAttempts(5);
    hf.updateQueue(queue,
        q -> q.setGroupRuns(true).setGroupFailure(GroupFailure.GROUP_FAILURE_WAIT));
  }

  private static long ended(Worker worker, Ending ending) {
    return worker.status().ended().get(ending);
  }

  private static JobsHandler<String> throwing(Verdict verdict) {
    return jobs -> {
      if (has(jobs, "b")) {
        throw verdict;
      }
    };
  }

  private static void failIf(boolean bad) throws IOException {
    if (bad) {
      throw new IOException("bad");
    }
  }
}
