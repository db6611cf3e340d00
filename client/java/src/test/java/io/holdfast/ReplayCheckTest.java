package io.holdfast;

import static java.util.concurrent.CompletableFuture.allOf;
import static java.util.concurrent.CompletableFuture.anyOf;
import static java.util.concurrent.CompletableFuture.completedFuture;
import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertThrows;

import io.holdfast.ReplaysTest.BankException;
import java.time.Duration;
import java.util.concurrent.CompletableFuture;
import java.util.stream.Stream;
import org.junit.jupiter.api.Test;

/** The warning for a replay that can take another path. */
class ReplayCheckTest extends WithWorkflow {
  private void expectWarnings(int count, String text, ReturningHandler<String> handler) {
    try (var log = new Log()) {
      assertEquals(new DrainResult(1, 0, 0, 0), drain(handler));
      assertEquals(count, log.with(text).size());
    }
  }

  private static CompletableFuture<String> quick(Job<?> job, String name) {
    return job.stepAsync(name, String.class, () -> completedFuture(name));
  }

  private static String bookAndSleep(Job<?> job, Object choice) throws Exception {
    job.step("log", () -> {});
    job.step("book " + choice, () -> {});
    job.sleep(DAYS);
    return "booked";
  }

  @Test
  void raceOfStepsWarnsInTheFirstRun() {
    var slow = new CompletableFuture<String>();
    expectWarnings(1, "went on to \"book\"", job -> {
      anyOf(job.stepAsync("slow", String.class, () -> slow), quick(job, "fast")).join();
      return job.step("book", Boolean.class, () -> slow.complete("slow"));
    });
  }

  @Test
  void raceOfWaitsWarnsAtTheReturn() {
    expectWarnings(1, "returned after only some", job -> anyOf(
        job.timer(DAYS).future().thenApply(none -> "fast"),
        job.timer(DAYS.plus(DAYS)).future().thenApply(none -> "slow")).join());
  }

  @Test
  void anyOfHandlesWarns() {
    expectWarnings(1, "\"slow\" is in a race", job -> {
      var slow = job.timer(DAYS, "slow");
      var fast = job.timer(Duration.ofDays(1));
      return anyOf(slow.future(), fast.future()).join();
    });
  }

  @Test
  void eitherOfLaterStagesWarns() {
    expectWarnings(1, "\"slow\" is in a race", job -> {
      var slow = job.timer(DAYS, "slow");
      var fast = job.timer(Duration.ofDays(1));
      return slow.future().thenRun(() -> {}).applyToEither(fast.future(), none -> "over");
    });
  }

  @Test
  void joinedHandlesAreSilent() {
    expectWarnings(0, "replay_may_differ", job -> {
      var slow = job.timer(DAYS);
      var fast = job.timer(Duration.ofDays(1));
      allOf(slow.future(), fast.future()).join();
      return slow.future().thenCombine(fast.future(), (one, other) -> "over");
    });
  }

  @Test
  void flippedWinnerWarns() {
    expectWarnings(1, "has skipped steps", job -> {
      var slow = new CompletableFuture<String>();
      var loser = job.stepAsync("slow", String.class, () -> slow);
      Object winner = anyOf(loser, quick(job, "fast")).join();
      slow.complete("slow");
      loser.join();
      return bookAndSleep(job, winner);
    });
  }

  @Test
  void lostFieldWarnsIfItMattersAfterTheNextStep() {
    expectWarnings(1, "[replay_left_path]", job -> {
      var error = assertThrows(BankException.class, () -> job.step("card", Void.class, () -> {
        throw new BankException(402, "hunter2");
      }));
      return bookAndSleep(job, error.authToken);
    });
  }

  @Test
  void joinedBranchesAreSilent() {
    expectWarnings(0, "replay_may_differ", job -> {
      allOf(quick(job, "a"), quick(job, "b")).join();
      return Stream.of(3, 1).map(days -> job.timer(Duration.ofDays(days)).future()
          .thenRun(() -> job.timer(DAYS, "after " + days).result())).toList();
    });
  }

  @Test
  void newCodeIsSilent() {
    expectWarnings(0, "replay_may_differ",
        job -> job.timer(DAYS, bookAndSleep(job, job.info().getStepCount())));
  }
}
