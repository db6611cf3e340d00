package io.holdfast;

import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertFalse;
import static org.junit.jupiter.api.Assertions.assertTrue;

import io.holdfast.v1.GroupFailure;
import io.holdfast.v1.HoldfastGrpc;
import io.holdfast.v1.ReleaseMode;
import io.holdfast.v1.ReleaseRequest;
import io.holdfast.v1.ReserveRequest;
import java.time.Duration;
import java.util.List;
import java.util.stream.Stream;
import org.junit.jupiter.api.Test;

/** Which jobs share a call after they have failed. */
class SharingTest extends WithJobsHandler {
  private static final String LETTERS = "abcdefghijklmno";

  @Test
  void callsGrowAgainAfterAnOutage() {
    add(LETTERS);
    failAll(3);
    awaitEnded(many(20, jobs -> {}).build().start(), Ending.DONE, 15);
    assertEquals(List.of("a", "bc", "defg", "hijklmno"), calls);
  }

  @Test
  void failedCallClosesTheWindow() {
    add("abcdefghij");
    failAll(1);
    Worker worker = many(20, jobs -> {
      if (has(jobs, "e")) {
        throw Verdict.retry("bad").after(Duration.ofHours(1));
      }
    }).build().start();
    awaitEnded(worker, Ending.DONE, 6);
    assertEquals(List.of("a", "bc", "defg", "h", "ij"), calls);
  }

  @Test
  void freshJobsAndLastAttemptsJoinNoRetries() {
    add("XYZ");
    failAll(3);
    add("abc");
    failAll(1);
    add("123");
    awaitEnded(many(20, jobs -> {}).maxWait(queue, Duration.ZERO).build().start(), Ending.DONE, 9);
    assertEquals(List.of("123", "X", "Y", "Z", "a", "bc"), calls.stream().sorted().toList());
  }

  @Test
  void retriedRunKeepsItsOrderWithSeveralSlots() {
    hf.updateQueue(queue,
        q -> q.setGroupRuns(true).setGroupFailure(GroupFailure.GROUP_FAILURE_WAIT));
    add(Stream.of(LETTERS.split("")).map(data -> NewJob.of(data).group("g")));
    failAll(1);
    awaitEnded(many(20, jobs -> {}).concurrency(4).build().start(), Ending.DONE, 15);
    assertEquals(List.of("a", "bc", "defg", "hijklmno"), calls);
  }

  @Test
  void noJobExceedsItsAttemptsBesideBadOne() {
    allowAttempts(3);
    add(LETTERS);
    Worker worker = many(15, jobs -> assertFalse(has(jobs, "k"))).concurrency(3).build().start();
    awaitEnded(worker, Ending.DONE, 14);
    awaitEnded(worker, Ending.BURIED, 1);
    for (String letter : LETTERS.split("")) {
      assertTrue(calls.stream().filter(call -> call.contains(letter)).count() <= 3, "" + calls);
    }
  }

  @Test
  void queueThatAppearsAfterTheStartGetsFullCalls() {
    Worker worker = many(3, jobs -> {}).build().start();
    await(() -> worker.status().connected());
    add("abc");
    awaitEnded(worker, Ending.DONE, 3);
    assertEquals(List.of("abc"), calls);
  }

  @Test
  void tokenWithoutInspectWarnsAtTheStartAndSavesTheNeighbours() throws Exception {
    try (var own = TemporaryNode.start(); var log = new Log()) {
      String admin = RefusalsTest.manageToken(own, "", "create", "admin");
      String token = RefusalsTest.manageToken(
          own, admin, "create", "blind", "--allow=work:" + queue + ",enqueue:" + queue);
      hf.close();
      hf = Client.builder(own.endpoint()).timeout(PATIENCE).token(token).build();
      try (Worker worker = many(3, jobs -> assertFalse(has(jobs, "b"))).build().start()) {
        await(() -> log.with("[bulk_attempts_unknown]").size() == 1);
        add("abc");
        awaitEnded(worker, Ending.DONE, 2);
        assertEquals(List.of("abc", "a", "b", "c"), calls.stream().limit(4).toList());
      }
    }
  }

  /** Allows five attempts, and uses up some of them for every job in the queue. */
  private void failAll(int times) {
    allowAttempts(5);
    var reserve = ReserveRequest.newBuilder().addQueues(queue).setMaxJobs(100).build();
    for (int i = 0; i < times; i++) {
      var release = ReleaseRequest.newBuilder().setMode(ReleaseMode.RELEASE_MODE_FAIL);
      hf.call(HoldfastGrpc.getReserveMethod(), reserve).getJobsList()
          .forEach(job -> release.addLeases(job.getLease()));
      hf.call(HoldfastGrpc.getReleaseMethod(), release.build());
    }
  }
}
