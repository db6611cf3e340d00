package io.holdfast;

import static org.junit.jupiter.api.Assertions.assertArrayEquals;
import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertNull;
import static org.junit.jupiter.api.Assertions.assertThrows;
import static org.junit.jupiter.api.Assertions.assertTrue;

import io.holdfast.v1.GroupFailure;
import io.holdfast.v1.JobState;
import io.holdfast.v1.RetryPolicy;
import java.io.IOException;
import java.time.Duration;
import java.util.Collections;
import java.util.List;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.Semaphore;
import java.util.concurrent.SubmissionPublisher;
import java.util.concurrent.atomic.AtomicReference;
import java.util.stream.Stream;
import org.junit.jupiter.api.Test;

class WorkerTest extends WithNode {
  private final Semaphore started = new Semaphore(0);
  private final Semaphore gate = new Semaphore(0);

  @Test
  void resultsKeepTheirFormat() {
    worker(job -> switch (job.data()) {
      case "bytes" -> new byte[] {0, -1};
      case "none" -> null;
      case "large" -> "x".repeat(300_000);
      case "odd" -> new Object();
      default -> job.data();
    }).build().start();
    assertEquals("17", call("17"));
    assertArrayEquals(new byte[] {0, -1}, (byte[]) call("bytes"));
    assertNull(call("none"));
    expectReason("RESULT_LOST", () -> call("large"));
    expectReason("RESULT_LOST", () -> call("odd"));
  }

  @Test
  void returnedFutureDecidesTheJob() {
    worker(job -> switch (job.data()) {
      case "fails" -> CompletableFuture.failedFuture(new IOException("later"));
      case "verdict" -> CompletableFuture.completedFuture(Verdict.bury("no use"));
      case "lazy" -> Stream.of(1);
      case "reactive" -> new SubmissionPublisher<String>() {};
      default -> CompletableFuture.supplyAsync(() -> List.of(1));
    }).maxAttempts(1).build().start();
    assertEquals(List.of(1), call("good"));
    expectFailure("fails", "java.io.IOException: later");
    expectFailure("verdict", "no use");
    expectFailure("lazy", "has not run");
    expectFailure("reactive", "has not run");
  }

  @Test
  void middlewareCannotDropJobsByAccident() {
    worker(job -> {
      job.followUp(queue + ".next", job.data());
      return job.data().equals("bury") ? Verdict.bury("mine") : Integer.valueOf(job.data());
    }).use((job, next) -> {
      if (!job.data().equals("forget") && !job.data().equals("skip")) {
        try {
          next.call();
        } catch (RuntimeException error) {
          return "rescued";
        }
      }
      return job.data().equals("skip") ? Verdict.skip() : null;
    }).maxAttempts(1).build().start();
    hf.updateQueue(queue + ".next", q -> {});
    expectFailure("forget", "returned before the handler");
    expectFailure("bury", "mine");
    assertNull(call("skip"));
    assertEquals("rescued", call("no number"));
    assertEquals(7, call("7"));
    await(() -> hf.getQueue(queue + ".next").getCounts().getReady() > 0);
    var next = hf.listJobs(queue + ".next", JobState.JOB_STATE_READY, String.class);
    assertEquals(List.of("7"), next.map(Job::data).toList());
  }

  @Test
  void refusedFollowUpFailsTheJob() {
    Worker.builder(hf).on(queue, String.class, job -> {
      job.followUp(queue, new byte[2 << 20]); // Another server might take it.
    }).maxAttempts(1).build().start();
    expectFailure("x", "refused the job's follow-ups");
  }

  @Test
  void workersLimitAppliesWithAndWithoutAQueuePolicy() {
    WorkerBuilder failing =
        worker(job -> Verdict.retry("attempt " + job.attempt())).backoff(Duration.ZERO);
    try (Worker worker = failing.maxAttempts(2).build().start()) {
      expectFailure("x", "attempt 2");
    }
    hf.updateQueue(queue, q -> q.setRetryPolicy(RetryPolicy.newBuilder().setMaxAttempts(3)));
    failing.build().start();
    expectFailure("x", "attempt 2");
  }

  @Test
  void workersLimitAppliesUnderAPolicyWithoutOne() {
    RetryPolicy endless =
        RetryPolicy.newBuilder().setBackoffMax(Times.toProto(Duration.ofHours(1))).build();
    hf.updateQueue(queue, q -> q.setRetryPolicy(endless));
    worker(job -> Verdict.retry("attempt " + job.attempt())).maxAttempts(1).build().start();
    expectFailure("x", "attempt 1");
  }

  @Test
  void stopGivesJobsBackWithoutFailure() throws InterruptedException {
    hf.enqueueAll(queue, List.of("runs", "waits", "stays"));
    Worker worker =
        worker(this::giveUp).concurrency(1).prefetch(1).stopTimeout(Duration.ZERO).build().start();
    started.acquire();
    await(() -> counts().getReserved() == 2);
    worker.close();
    await(() -> counts().getReady() == 3);
    assertEquals(0, counts().getTotalFailed() + counts().getTotalTimeouts());
    assertEquals(0, started.availablePermits());
  }

  @Test
  void cancelledJobInterruptsItsHandler() throws InterruptedException {
    var ended = new CompletableFuture<Ending>();
    worker(this::giveUp).listener(new WorkerListener() {
      @Override
      public void onEnded(Job<?> job, Ending ending, Throwable error) {
        ended.complete(ending);
      }
    }).build().start();
    long id = hf.enqueue(queue, "x").id();
    started.acquire();
    try (var log = new Log()) {
      hf.cancelJob(id);
      assertEquals(Ending.LOST, ended.join());
      assertEquals(1, log.with("was cancelled").size());
      assertEquals(List.of(), log.with("may run again"));
    }
  }

  @Test
  void handlerThatGivesUpAtItsTimeoutFails() {
    worker(this::giveUp).timeout(queue, Duration.ofMillis(100)).maxAttempts(1).build().start();
    expectFailure("x", "timed out after 0.1 s");
  }

  @Test
  void tooManyStuckHandlersEndTheWorker() {
    hf.enqueueAll(queue, Collections.nCopies(50, "x"));
    Worker worker = Worker.builder(hf)
        .on(queue, String.class, job -> {
          gate.acquireUninterruptibly();
        })
        .timeout(Duration.ofMillis(200)).grace(Duration.ZERO).build();
    var error = assertThrows(IllegalStateException.class, worker::run);
    gate.release(50);
    assertTrue(error.getMessage().startsWith("11 handlers are stuck"), error.getMessage());
  }

  @Test
  void refusedQueueNameEndsTheWorker() {
    Worker worker = Worker.builder(hf).on("no name", String.class, Job::data).build();
    expectReason("INVALID_FIELD", worker::run);
  }

  @Test
  void handlerMayCloseItsWorker() {
    var self = new AtomicReference<Worker>();
    self.set(Worker.builder(hf).on(queue, String.class, job -> {
      self.get().close();
    }).build());
    hf.enqueue(queue, "x");
    self.get().run();
    assertEquals(1, self.get().status().ended().get(Ending.DONE));
  }

  @Test
  void handlerMayCloseItsClient() {
    hf.enqueue(queue, "x");
    Client own = node.client();
    Worker.builder(own).on(queue, String.class, job -> {
      own.close();
    }).build().run();
    assertEquals(1, counts().getTotalDeleted());
    await(own.calls::isClosed);
  }

  @Test
  void runKeepsItsOrderAfterFailure() {
    hf.updateQueue(queue,
        q -> q.setGroupRuns(true).setGroupFailure(GroupFailure.GROUP_FAILURE_WAIT));
    hf.enqueueAll(queue, Stream.of("a", "b", "c", "d").map(x -> NewJob.of(x).group("g")).toList());
    var order = new StringBuffer();
    worker(job -> {
      order.append(job.data());
      return order.length() == 2 ? Verdict.retry("once") : null;
    }).build().start();
    await(() -> counts().getTotalDeleted() == 4);
    assertEquals("abbcd", order.toString());
    assertEquals(1, counts().getTotalFailed());
  }

  @Test
  void groupWithoutRunsIsConcurrent() {
    hf.enqueueAll(queue, Collections.nCopies(3, NewJob.of("x").group("g")));
    worker(this::giveUp).releaseOnDisconnect().build().start();
    await(() -> started.availablePermits() == 3);
    gate.release(3);
  }

  private Object giveUp(Job<String> job) {
    started.release();
    try {
      gate.acquire();
    } catch (InterruptedException cancelled) {
      assertTrue(job.isCancelled());
    }
    return null;
  }
}
