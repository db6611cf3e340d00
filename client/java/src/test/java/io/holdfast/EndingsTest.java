package io.holdfast;

import static java.util.concurrent.CompletableFuture.completedFuture;
import static java.util.concurrent.CompletableFuture.failedFuture;
import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertFalse;
import static org.junit.jupiter.api.Assertions.assertNull;
import static org.junit.jupiter.api.Assertions.assertSame;
import static org.junit.jupiter.api.Assertions.assertTrue;

import java.io.IOException;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.Set;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CompletionException;
import java.util.concurrent.Future;
import java.util.concurrent.TimeoutException;
import java.util.function.Supplier;
import org.junit.jupiter.api.Test;

/** The endings that are particular to Java. The conformance suite has the shared ones. */
class EndingsTest extends WithNode {
  record Sent(String to, Future<Integer> status) {}

  // With handle, the compiler discarded the value of each of these.
  @Test
  void onReceivesTheValueOfEveryLambda() {
    ReturningHandler<String> variable = job -> sendAsync(job);
    Handler<String> widened = variable;
    List<WorkerBuilder> builders = List.of(
        Worker.builder(hf).on(queue, String.class, job -> sendAsync(job)),
        Worker.builder(hf).on(queue, String.class, (Job<String> job) -> sendAsync(job)),
        Worker.builder(hf).on(queue, String.class, this::sendAsync),
        Worker.builder(hf).on(queue, String.class, variable),
        Worker.builder(hf).on(queue, String.class, widened));
    for (WorkerBuilder builder : builders) {
      try (Worker worker = builder.maxAttempts(1).build().start()) {
        expectFailure("x", "smtp is down");
      }
    }
  }

  @Test
  void widenedHandlerKeepsItsResult() {
    Handler<String> widened = (ReturningHandler<String>) Job::data;
    Worker.builder(hf).on(queue, String.class, widened).build().start();
    assertEquals("x", call("x"));
  }

  @Test
  void returnedSkipCountsEvenAfterATimeout() {
    Worker.builder(hf).on(queue, String.class, job -> {
      await(job::isCancelled);
      return Verdict.skip();
    }).timeout(Duration.ofMillis(300)).maxAttempts(1).build().start();
    assertNull(call("x"));
  }

  @Test
  void workThatIsNoFutureFailsTheJob() {
    worker(job -> new ProcessBuilder("true").start()).maxAttempts(1).build().start();
    expectFailure("x", "is no Future");
  }

  @Test
  void valuesOfFuturesTakeTheirPlaces() {
    List<Object> shared = List.of(completedFuture(7));
    worker(job -> List.of(
        Set.of(completedFuture(1), completedFuture(1)),
        Map.of(completedFuture("key"), new Future<?>[] {completedFuture(2)}),
        Optional.of(completedFuture(List.of(CompletableFuture.completedStage(3)))),
        Map.entry("entry", completedFuture(4)),
        new Sent("anna", completedFuture(5)),
        shared,
        shared)).build().start();
    assertEquals(
        List.of(List.of(1, 1), Map.of("key", List.of(2)), List.of(3), Map.of("entry", 4),
            Map.of("to", "anna", "status", 5), List.of(7), List.of(7)),
        call("x"));
  }

  @Test
  void cyclesAndEndlessNestingEnd() {
    var cycle = new ArrayList<Object>(List.of(completedFuture(1)));
    cycle.add(cycle);
    var itself = new CompletableFuture<Object>();
    itself.complete(itself);
    worker(job -> switch (job.data()) {
      case "cycle" -> cycle;
      case "itself" -> itself;
      default -> Optional.of((Supplier<String>) () -> "never called");
    }).maxAttempts(1).build().start();
    expectReason("RESULT_LOST", () -> call("cycle"));
    expectFailure("itself", "over 1,000 levels");
    expectFailure("lambda", "has not run");
  }

  @Test
  void errorOfOneFutureOutweighsVerdictOfAnother() {
    worker(job -> List.of(failedFuture(Verdict.skip()), sendAsync(job)))
        .maxAttempts(1).build().start();
    expectFailure("x", "smtp is down");
  }

  // The job used to fail at once, so that a second copy ran beside the future's work.
  @Test
  void futureIsCancelledOnlyWhenTheGraceHasEnded() {
    var work = new CompletableFuture<Void>();
    Duration grace = Duration.ofMillis(500);
    var started = new CompletableFuture<Deadline>();
    var cancelledAfter = work.handle((value, error) -> started.join().since());
    Worker worker = worker(job -> {
      started.complete(Deadline.after(Duration.ZERO));
      return work;
    }).timeout(Duration.ofMillis(300)).grace(grace).maxAttempts(1).build().start();
    expectFailure("x", "timed out");
    assertTrue(cancelledAfter.join().compareTo(grace) >= 0);
    assertTrue(work.isCancelled());
    await(() -> worker.status().abandoned() == 0);
  }

  @Test
  void middlewareCannotForgiveAnInterrupt() {
    worker(job -> {
      if (job.data().equals("clean")) {
        return Thread.currentThread().isInterrupted();
      } else if (job.data().equals("throws")) {
        throw new IllegalStateException(new InterruptedException());
      }
      Thread.currentThread().interrupt();
      return job.data().equals("future") ? completedFuture(1) : null;
    }).use((job, next) -> {
      try {
        return next.call();
      } catch (TimeoutException forgiven) {
        return "forgiven";
      }
    }).use((job, next) -> {
      try {
        return next.call();
      } catch (InterruptedException | IllegalStateException error) {
        throw new TimeoutException();
      }
    }).concurrency(1).maxAttempts(1).build().start();
    for (String kind : List.of("throws", "future", "returns")) {
      expectFailure(kind, "was interrupted");
    }
    assertEquals(false, call("clean"));
  }

  @Test
  void realErrorIsFoundAtAnyDepth() {
    var error = new IOException("could not close");
    var joined = new CompletionException(Verdict.skip());
    joined.addSuppressed(error);
    assertSame(error, Verdicts.decisive(joined));
    Verdict skip = Verdict.skip();
    skip.addSuppressed(error);
    assertSame(error, Verdicts.decisive(new CompletionException(new RuntimeException(skip))));

    Verdict retry = Verdict.retry("").because(Verdict.bury("only an explanation"));
    assertSame(retry, Verdicts.decisive(new RuntimeException(new RuntimeException(retry))));

    var cycle = new RuntimeException();
    cycle.initCause(new RuntimeException(cycle));
    assertSame(cycle, Verdicts.decisive(cycle));
    Throwable deep = Verdict.skip();
    for (int depth = 0; depth < 1500; depth++) {
      deep = new RuntimeException("", deep);
    }
    assertFalse(Verdicts.decisive(deep) instanceof Verdict);
  }

  private CompletableFuture<Void> sendAsync(Job<String> job) {
    return CompletableFuture.runAsync(() -> {
      throw new IllegalStateException("smtp is down");
    });
  }
}
