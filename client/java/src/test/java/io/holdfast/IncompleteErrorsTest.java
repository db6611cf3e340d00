package io.holdfast;

import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertThrows;

import io.holdfast.ReplaysTest.BankException;
import java.util.List;
import java.util.concurrent.atomic.AtomicInteger;
import java.util.function.BiFunction;
import org.junit.jupiter.api.Test;

/** Replays that end right after an incomplete error, where the first run has gone on. */
class IncompleteErrorsTest extends WithWorkflow {
  private DrainResult endReplayWith(BiFunction<Job<?>, Exception, Verdict> end) {
    var runs = new AtomicInteger();
    DrainResult drained = drain(worker(job -> {
      var error = assertThrows(BankException.class, () -> job.step("card", Void.class, () -> {
        ran.add("card");
        throw new BankException(402, "hunter2");
      }));
      if (runs.incrementAndGet() == 2) {
        throw end.apply(job, error);
      }
      job.step("wallet", () -> ran.add("wallet"));
      job.sleep(DAYS);
      return "paid";
    }).maxAttempts(2));
    assertEquals(List.of("card", "wallet"), ran);
    return drained;
  }

  /** A restart once hid the wrong path. */
  @Test
  void restartBuries() {
    endReplayWith((job, error) -> {
      throw job.restart("again");
    });
    expectBuried("inside the step");
  }

  @Test
  void retryOfTheStepBuries() {
    endReplayWith((job, error) -> Verdict.retry("odd").because(error));
    expectBuried("inside the step");
  }

  /** This once buried the job, and so did a snooze. */
  @Test
  void retryForAnotherReasonKeepsTheError() {
    assertEquals(1, endReplayWith((job, error) -> Verdict.retry("no database")).done());
  }

  @Test
  void snoozeKeepsTheError() {
    assertEquals(1, endReplayWith((job, error) -> Verdict.snooze(DAYS)).done());
  }
}
