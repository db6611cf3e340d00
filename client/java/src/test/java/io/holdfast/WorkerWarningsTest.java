package io.holdfast;

import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertThrows;
import static org.junit.jupiter.api.Assertions.assertTrue;

import com.fasterxml.jackson.annotation.JsonIgnore;
import com.fasterxml.jackson.annotation.JsonInclude;
import java.io.IOException;
import java.time.Duration;
import java.util.List;
import java.util.Map;
import java.util.concurrent.LinkedBlockingQueue;
import java.util.concurrent.atomic.AtomicBoolean;
import java.util.concurrent.locks.LockSupport;
import org.junit.jupiter.api.Test;

/** Each test runs a correct program without a warning, and then the mistake beside it. */
class WorkerWarningsTest extends WithWarnings {
  record Order(int cents, Integer tip, String note, @JsonIgnore int cached,
      @JsonInclude(JsonInclude.Include.NON_DEFAULT) boolean gift) {}

  @Test
  void lowerLimitApplies() {
    allowAttempts(3);
    failOneJob(failing().maxAttempts(1));
    assertEquals(1, counts().getTotalFailed());
    failOneJob(failing().maxAttempts(9));
    assertEquals(1 + 3, counts().getTotalFailed());
  }

  @Test
  void longerBackoffApplies() {
    for (Duration workers : List.of(Duration.ofHours(1), Duration.ZERO)) {
      hf.updateQueue(queue, options -> options.getRetryPolicyBuilder()
          .setMaxAttempts(5).setBackoffMin(Times.toProto(Duration.ofHours(1).minus(workers))));
      try (Worker worker = failing().backoff(workers).build().start()) {
        long id = hf.enqueue(queue, "x").id();
        await(() -> hf.getJob(id, String.class).info().getFailures() > 0);
        var job = hf.getJob(id, String.class).info();
        assertTrue(job.getReadyTime().getSeconds() - job.getCreateTime().getSeconds() > 2000);
      }
    }
  }

  @Test
  void workersLastAttemptMakesADeadLetter() {
    hf.updateQueue(queue, options -> options.setDeadLetterQueue("dead"));
    failing().maxAttempts(1).build().start();
    hf.enqueue(queue, "x");
    assertEquals("x", hf.queue("dead", String.class).reserve(PATIENCE).orElseThrow().data());
    assertEquals(0, counts().getBuried());
  }

  @Test
  void zeroAttemptsNeedAcceptance() {
    expectReason("WARNING_REJECTED", failing().maxAttempts(0)::build);
    failing().unlimitedAttempts().build();
    try (Client client = strict().accept("zero_is_unlimited").build()) {
      Worker.builder(client).on(queue, String.class, job -> job.data()).maxAttempts(0).build();
    }
    expectNoWarning();
  }

  @Test
  void middlewareSwallowsAnError() {
    var mended = new AtomicBoolean();
    worker(job -> mended.getAndSet(false) ? "mended" : fail()).use((job, next) -> {
      try {
        return next.call();
      } catch (IOException error) {
        mended.set(job.data().equals("repeat"));
        return switch ((String) job.data()) {
          case "repeat" -> next.call();
          case "skip" -> Verdict.skip();
          case "pass on" -> throw error;
          default -> null;
        };
      }
    }).maxAttempts(1).build().start();
    assertEquals("mended", call("repeat"));
    call("skip");
    expectFailure("pass on", "broken");
    expectNoWarning();
    call("swallow");
    call("swallow");
    expectOneWarning("error_swallowed", "threw java.io.IOException");
  }

  @Test
  void handlerDropsAVerdict() {
    final class Constants {
      static final Verdict LATER = Verdict.snooze(Duration.ofHours(1));

      private Constants() {}
    }

    worker(job -> switch (job.data()) {
      case "constant" -> Constants.LATER.getMessage();
      case "skip" -> Verdict.skip();
      case "bury" -> throw Verdict.bury("broken");
      default -> {
        Verdict.retry("busy").after(Duration.ofHours(1));
        yield null;
      }
    }).build().start();
    call("constant");
    call("skip");
    expectFailure("bury", "broken");
    expectNoWarning();
    call("drop");
    expectOneWarning("error_swallowed", "created a Verdict");
  }

  @Test
  void workUsesItsJobAfterTheHandlerHasReturned() {
    var jobs = new LinkedBlockingQueue<Job<String>>();
    worker(job -> {
      jobs.add(job);
      job.progress("in time");
      return job.data().equals("fails") ? fail() : null;
    }).maxAttempts(1).build().start();
    expectFailure("fails", "broken");
    jobs.remove().progress("this job is not done");
    call("returns");
    expectNoWarning();
    assertThrows(IllegalStateException.class, () -> jobs.remove().followUp("next", "late"));
    expectOneWarning("work_left_running", "followUp");
  }

  @Test
  void handlerWaitsForAQueueThatSharesItsSlots() {
    worker(job -> hf.enqueueAndWait(job.data(), "x", String.class, PATIENCE))
        .on("shared", String.class, job -> job.data())
        .on("apart", String.class, job -> job.data()).concurrency("apart", 1)
        .build().start();
    assertEquals("x", call("apart"));
    expectNoWarning();
    assertEquals("x", call("shared"));
    expectOneWarning("wait_for_own_worker", "queue shared: ");
  }

  @Test
  void handlerWaitsByIdForAJobThatNeedsItsSlot() {
    long finished = hf.enqueue(queue, NewJob.of("0").keepFinished(Duration.ofHours(1))).id();
    hf.finishJob(finished, "x");
    long waiting = hf.enqueue(queue, NewJob.of("0").delay(Duration.ofHours(1))).id();
    worker(job -> hf.result(Long.parseLong(job.data()), String.class, PATIENCE)).build().start();
    assertEquals("x", call(Long.toString(finished)));
    expectNoWarning();
    hf.enqueue(queue, Long.toString(waiting));
    await(() -> !warnings().isEmpty());
    hf.cancelJob(waiting);
    expectOneWarning("wait_for_own_worker", queue);
  }

  @Test
  void handlerSnoozesAfterItsTimeout() {
    WorkerBuilder builder = worker(job -> {
      while (job.data().equals("late") && !job.isCancelled()) {
        LockSupport.park();
      }
      throw Verdict.snooze(Duration.ofHours(1));
    });
    try (Worker worker = builder.build().start()) {
      hf.enqueue(queue, "early");
      await(() -> counts().getDelayed() == 1);
    }
    expectNoWarning();
    builder.timeout(Duration.ofMillis(500)).build().start();
    hf.enqueue(queue, "late");
    await(() -> !warnings().isEmpty());
    expectOneWarning("snooze_after_timeout", "timed out after");
  }

  @Test
  void workerPrefetchesFromAQueueWithARate() {
    hf.updateQueue("limited",
        options -> options.getMaxRateBuilder().setJobs(100).getPeriodBuilder().setSeconds(1));
    WorkerBuilder builder = worker(Job::data).on("limited", String.class, job -> job.data());
    try (Worker worker = builder.build().start()) {
      hf.enqueueAndWait("limited", "x", String.class, PATIENCE);
    }
    builder.prefetch(5).build().start();
    call("x");
    expectNoWarning();
    hf.enqueue("limited", "x");
    await(() -> !warnings().isEmpty());
    expectOneWarning("prefetch_with_rate", "queue limited: ");
  }

  @Test
  void lostResultMattersOnlyWithARecord() {
    worker(job -> Double.parseDouble(job.data())).build().start();
    hf.enqueue(queue, NewJob.of("NaN").dedupKey("k"));
    call("1.5");
    await(() -> counts().getTotalDeleted() == 2);
    expectNoWarning();
    expectReason("RESULT_LOST", () -> call("NaN"));
    expectOneWarning("result_lost", "JSON cannot represent NaN");
  }

  @Test
  void dataLacksAPrimitiveOfARecord() {
    Worker.builder(hf).on(queue, Order.class, job -> job.data().cents()).build().start();
    assertEquals(0, hf.enqueueAndWait(queue, Map.of("cents", 0), Integer.class, PATIENCE));
    expectNoWarning();
    assertEquals(0, hf.enqueueAndWait(queue, Map.of("cent", 5), Integer.class, PATIENCE));
    expectOneWarning("missing_property", "Order expects \"cents\"");
  }

  private static Object fail() throws IOException {
    throw new IOException("broken");
  }

  private WorkerBuilder failing() {
    return worker(job -> fail());
  }

  private void failOneJob(WorkerBuilder builder) {
    try (Worker worker = builder.build().start()) {
      expectFailure("x", "broken");
    }
  }

  private void allowAttempts(int attempts) {
    hf.updateQueue(queue, options -> options.getRetryPolicyBuilder()
        .setMaxAttempts(attempts).setBackoffMin(Times.toProto(Duration.ofMillis(1))));
  }
}
