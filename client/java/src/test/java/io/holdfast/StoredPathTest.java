package io.holdfast;

import static java.util.concurrent.CompletableFuture.completedFuture;
import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertThrows;
import static org.junit.jupiter.api.Assertions.assertTrue;

import java.io.IOException;
import java.time.Duration;
import java.util.List;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.TimeUnit;
import java.util.stream.Stream;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.Test;

/** Replays that skip a patch, or take another path. */
class StoredPathTest extends WithWorkflow {
  private final Log log = new Log();

  @AfterEach
  void closeLog() {
    log.close();
  }

  private void drainNow(ReturningHandler<String> handler) {
    node.drain(worker(handler).build(), new DrainOptions().advance(false));
  }

  private String act(Job<?> job, String name) throws Exception {
    job.step(name, () -> ran.add(name));
    return name;
  }

  private String checkedLoan(Job<?> job) throws Exception {
    boolean isFine = !job.patched("check") || job.receive("fine", Boolean.class).result();
    return isFine ? act(job, "pay") : "rejected";
  }

  private void rejectLoan() {
    drainNow(this::checkedLoan);
    hf.send(JobMessage.of("fine", false).to(root));
  }

  private List<String> skips() {
    return hf.listSteps(root).stream().filter(row -> row.getName().equals("patch_skipped"))
        .map(StepRows::text).toList();
  }

  @Test
  void codeThatSkipsAPatchStartsNothingWhateverItCatches() {
    rejectLoan();
    List<ReturningHandler<String>> old = List.of(job -> "no workflow call",
        job -> upper(job, "child").result(), job -> job.restart("again"), job -> {
          job.onAbort("upper", "noted");
          try {
            return act(job, "pay");
          } catch (Suspension caught) {
            return "caught";
          }
        });
    for (ReturningHandler<String> handler : old) {
      drainNow(handler);
      kick(root);
    }
    assertEquals(List.of("1 3", "2 3", "3 3", "4 3"), skips());
    assertEquals(7, hf.listSteps(root).size());
    assertEquals(0, hf.getJob(root, String.class).info().getFailures());
    assertEquals(1, log.with("[patch_skipped]").size());
    drain(this::checkedLoan);
    assertEquals("rejected", result());
    assertEquals(List.of(), ran);
  }

  @Test
  void hourOfSkipsBuriesAndAKickOfThePatchLetsOldCodeContinue() {
    rejectLoan();
    var began = node.now();
    drain(job -> "old");
    expectBuried("holdfast jobs kick " + root + " --step patched:check");
    assertEquals(1, Duration.between(began, node.now()).toHours());
    assertTrue(skips().size() > 55 && skips().size() < 70, skips().toString());
    hf.kickStep(root, "patched:check");
    drain(job -> act(job, "pay"));
    assertEquals("pay", result());
  }

  @Test
  void removingOnlyTheCallOfPatchedIsSafe() {
    rejectLoan();
    drain(job -> job.receive("fine", Boolean.class).result());
    assertEquals(false, result());
    assertEquals(List.of(), skips());
  }

  @Test
  void codeWithTheCallFollowsAJobThatBeganWithoutIt() {
    drainNow(job -> job.receive("fine", Boolean.class).result());
    hf.send(JobMessage.of("fine", false).to(root));
    drainNow(this::checkedLoan);
    assertEquals("rejected", result());
    assertEquals(List.of(), ran);
  }

  private String bill(Job<?> job, boolean isNew) throws Exception {
    String charge = isNew && job.patched("flag") ? "charge2" : "charge";
    for (String name : List.of("reserve", charge)) {
      act(job, name);
      job.receive("fine", Boolean.class).result();
    }
    return charge;
  }

  @Test
  void flagThatOldCodeHasPassedDoublesNoStep() {
    for (boolean isNew : List.of(true, false)) {
      drainNow(job -> bill(job, isNew));
      hf.send(JobMessage.of("fine", true).to(root));
    }
    drainNow(job -> bill(job, true));
    expectBuried("holdfast jobs kick " + root + " --step patched:flag");
    hf.kickStep(root, "patched:flag");
    drainNow(job -> bill(job, true));
    assertEquals("charge", result());
    assertEquals(List.of("reserve", "charge"), ran);
  }

  @Test
  void onlyCodeWithThePatchMaySkipTheJob() {
    rejectLoan();
    drainNow(job -> {
      throw Verdict.skip();
    });
    assertEquals(1, skips().size());
    drain(job -> {
      checkedLoan(job);
      throw Verdict.skip();
    });
    assertEquals(1, skips().size());
  }

  @Test
  void oldJobStaysOldIfTheDeploymentAlsoRemovesAStep() {
    drainNow(job -> List.of(act(job, "removed"), job.receive("fine", Boolean.class).result()));
    hf.send(JobMessage.of("fine", false).to(root));
    drainNow(job -> act(job, job.patched("other") ? "other" : "pay"));
    assertEquals(List.of("removed", "pay"), ran);
  }

  @Test
  void failureOfAPatchOnTrialDoesNotCount() {
    drainNow(job -> job.receive("fine", Boolean.class).result());
    hf.send(JobMessage.of("fine", false).to(root));
    drainNow(job -> {
      if (job.patched("other")) {
        throw Verdict.bury("the data is old");
      }
      return act(job, "pay");
    });
    assertEquals("pay", result());
  }

  @Test
  void whatBeganBeforeAPatchIsNotItsFollower() {
    // After a restart, the rows of calls have a suffix.
    drainNow(job -> job.data().equals("again")
        ? List.of(beginEarly(job), checkedLoan(job)) : job.restart("again"));
    hf.send(JobMessage.of("fine", false).to(root));
    drainNow(job -> List.of(beginEarly(job), act(job, "pay")));
    assertEquals(List.of("a", "b"), ran.stream().sorted().toList()); // Only the children.
    assertEquals(1, skips().size());
    drain(job -> List.of(beginEarly(job), job.receive("fine", Boolean.class).result()));
    assertEquals(List.of("begun", false), result());
  }

  private String beginEarly(Job<?> job) {
    job.timer(DAYS);
    job.call(ChildCall.to("upper", String.class).timeout(DAYS), "a");
    job.map("upper", List.of("b"), String.class);
    job.receive("other", String.class, DAYS);
    return "begun";
  }

  private void failOnce(Job<?> job) throws Exception {
    job.step("card", () -> {
      if (ran.add("card") && ran.size() == 1) {
        throw new IOException("declined");
      }
    });
  }

  private Object patchInCatch(Job<?> job) {
    assertThrows(IOException.class, () -> failOnce(job));
    return job.patched("check") && job.receive("fine", Boolean.class).result();
  }

  @Test
  void errorBeforeAPatchIsNotItsFollower() {
    drainNow(this::patchInCatch);
    hf.send(JobMessage.of("fine", false).to(root));
    drainNow(job -> assertThrows(IOException.class, () -> failOnce(job)).getMessage());
    assertEquals(1, skips().size());
  }

  @Test
  void kickedStepBeforeAPatchRunsAgain() {
    drainNow(this::patchInCatch);
    hf.send(JobMessage.of("fine", false).to(root));
    drainNow(job -> Verdict.bury("stop"));
    hf.kickStep(root, "card");
    drain(job -> {
      failOnce(job);
      return checkedLoan(job);
    });
    assertEquals("rejected", result());
    assertEquals(List.of("card", "card"), ran);
    assertEquals(List.of(), skips());
  }

  @Test
  void stepWaitsForABranchOnItsWayToThePatch() {
    rejectLoan();
    drain(job -> {
      var slow = CompletableFuture.supplyAsync(() -> job.patched("check"),
          CompletableFuture.delayedExecutor(50, TimeUnit.MILLISECONDS));
      return List.of(act(job, "other"), slow);
    });
    assertEquals(List.of("other", true), result());
    assertEquals(List.of(), skips());
  }

  @Test
  void futuresOfOneThreadMayOvertakeAPatch() {
    rejectLoan();
    drain(job -> List.of(
        job.stepAsync("other", String.class, () -> completedFuture("other")), checkedLoan(job)));
    assertEquals(List.of("other", "rejected"), result());
    assertEquals(List.of(), skips());
  }

  private void replayAs(String first, String second, int warnings) {
    String queue = "root" + ran.size(); // Each queue gets the warning once.
    hf.enqueue(queue, "");
    int before = log.with("[replay_left_path]").size();
    drain(Worker.builder(hf).on(queue, String.class, job -> {
      for (String name : (job.info().getStepCount() == 0 ? first : second).split(" ")) {
        if (name.equals("sleep")) {
          job.sleep(DAYS);
        } else {
          act(job, name);
        }
      }
    }));
    assertEquals(warnings, log.with("[replay_left_path]").size() - before, first + ", " + second);
  }

  @Test
  void onlyAStepInThePlaceOfAFinishedOneWarns() {
    replayAs("card sleep", "wallet sleep", 1);
    replayAs("card sleep", "wallet", 1);
    Stream.of("a sleep", "b sleep", "a new b sleep", "b a sleep new", "b sleep new")
        .forEach(second -> replayAs("a b sleep", second, 0));
  }
}
