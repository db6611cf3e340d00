package io.holdfast;

import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertFalse;
import static org.junit.jupiter.api.Assertions.assertInstanceOf;
import static org.junit.jupiter.api.Assertions.assertNull;
import static org.junit.jupiter.api.Assertions.assertThrows;
import static org.junit.jupiter.api.Assertions.assertTrue;

import io.holdfast.v1.ResultFormat;
import io.holdfast.v1.StepKind;
import java.io.IOException;
import java.time.Duration;
import java.time.Instant;
import java.util.Collections;
import java.util.List;
import java.util.Map;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CompletionException;
import java.util.concurrent.Executors;
import java.util.function.Function;
import java.util.function.Supplier;
import java.util.stream.Stream;
import org.junit.jupiter.api.Test;

/** What a replay sees of errors, threads, messages and new code. */
class ReplaysTest extends WithWorkflow {
  static final class BankException extends Exception {
    private static final long serialVersionUID = 1;
    final int code;
    final String authToken;

    BankException(int code, String authToken) {
      super("code " + code, new IOException("reset"));
      this.code = code;
      this.authToken = authToken;
    }
  }

  /** Runs a step whose first runs fail. */
  private boolean act(Job<?> job, String name, int failures) throws Exception {
    return job.step(name, Boolean.class, () -> {
      if (ran.add(name) && Collections.frequency(ran, name) <= failures) {
        throw new IOException("no " + name);
      }
      return true;
    });
  }

  private BankException decline(Job<?> job) {
    return assertThrows(BankException.class, () -> job.step("card", Void.class, () -> {
      ran.add("card");
      throw new BankException(402, "hunter2");
    }));
  }

  private void drainNow(WorkerBuilder worker) {
    node.drain(worker.build(), new DrainOptions().advance(false));
  }

  private void begin(String data) {
    root = hf.enqueue("root", NewJob.of(data).keepFinished(Duration.ofDays(30))).id();
    ran.clear();
  }

  @Test
  void errorIsRebuiltWithoutSecrets() {
    try (var log = new Log()) {
      drain(job -> {
        BankException error = decline(job);
        job.sleep(DAYS);
        return error.getMessage() + " " + error.code + error.authToken + " " + error.getCause();
      });
      assertEquals(1, log.with("step_error_class_unknown").size());
    }
    assertEquals("code 402 402null java.io.IOException: reset", result());
    assertEquals(List.of("card"), ran);

    var row = StepRows.row(StepKind.STEP_KIND_ERROR, "s", ResultFormat.RESULT_FORMAT_JSON,
        "{\"type\": \"java.util.zip.ZipException\"}");
    assertInstanceOf(StepFailedException.class, StoredError.in(row.build()).rebuild("s"));
  }

  @Test
  void incompleteErrorThatLeadsElsewhereBuriesAndRepeatsOnlyOnRequest() {
    ReturningHandler<String> handler = job -> {
      act(job, decline(job).authToken == null ? "wrong" : "wallet", 0);
      job.sleep(DAYS);
      return "paid";
    };
    try (var log = new Log()) {
      drain(handler);
      assertEquals(1, log.with("is stored only in part").size());
    }
    expectBuried("inside the step");
    expectBuried("holdfast jobs kick " + root + " --step card");
    kick(root);
    drain(handler);
    assertEquals(List.of("card", "wallet"), ran);
    assertEquals(List.of(), steps(StepKind.STEP_KIND_NOTE));
    hf.kickStep(root, "card");
    drain(handler);
    assertEquals("paid", result());
    assertEquals(List.of("card", "wallet", "card"), ran);
  }

  @Test
  void stepThatAnOldWorkerHasMarkedKeepsRepeating() {
    try (var log = new Log()) {
      drain(job -> {
        if (ran.isEmpty()) {
          job.workflow("test").rows.note("card", Rules.UNSTORED_NOTE);
        }
        decline(job);
        job.sleep(DAYS);
        return "done";
      });
      assertEquals(1, log.with("[step_error_not_rebuilt]").size());
    }
    assertEquals(List.of("card", "card"), ran);
  }

  @Test
  void brokenStackProbeWarnsAndRepeatsNoHandledStep() {
    CallSites real = CallSites.probe;
    CallSites.probe = new CallSites(List::of);
    var pool = Executors.newSingleThreadExecutor();
    try (var log = new Log()) {
      drain(worker(job -> act(job, "flight", 0) && pool.submit(() -> {
        try {
          return act(job, "hotel", 1);
        } catch (IOException full) {
          act(job, "undo", 0);
          throw full;
        }
      }).get()).maxAttempts(2));
      assertEquals(1, log.with("[runtime_probe_failed]").size());
    } finally {
      CallSites.probe = real;
      pool.shutdown();
    }
    assertTrue(real.works);
    expectBuried("--step hotel");
    assertEquals(List.of("flight", "hotel", "undo"), ran);
  }

  @Test
  void handledFailureRepeatsOnlyOnRequestOrWithNothingToUndo() {
    hf.cancelJob(root);
    var pool = Executors.newSingleThreadExecutor();
    ReturningHandler<String> saga = job -> {
      assertTrue(job.data().equals("alert") || act(job, "flight", 0));
      try {
        return switch (job.data()) {
          case "sibling" -> pool.<Boolean>invokeAll(
              List.of(() -> act(job, "upper", 1), () -> act(job, "other", 0)));
          case "joined" -> pool.submit(() -> act(job, "upper", 1)).get();
          case "child" -> upper(job, "bad").result();
          default -> act(job, "upper", 1);
        };
      } catch (Exception error) {
        act(job, "undo", 0);
        throw job.data().equals("retry") ? Verdict.retry("again").because(error) : error;
      }
    };
    for (String kind : List.of("alert", "sibling", "retry")) {
      begin(kind);
      assertEquals(new DrainResult(1, 1, 0, 0), drain(worker(saga).maxAttempts(2)), kind);
    }
    for (String kind : List.of("child", "step", "joined")) {
      begin(kind);
      drain(worker(saga).maxAttempts(2));
      broken = false;
      kick(root);
      drain(saga);
      expectBuried("--step upper");
      hf.kickStep(root, "upper");
      drain(saga);
      assertEquals(kind.equals("child") ? "BAD" : true, result());
      assertEquals(1, Collections.frequency(ran, "undo"));
    }
    pool.shutdown();
  }

  @Test
  void receiveTimeoutBuriesAndKickWaitsAgain() {
    hf.cancelJob(root);
    ReturningHandler<String> handler = job -> {
      act(job, "ask", 0);
      Handle<String> answer = job.receive("m", String.class, DAYS);
      if (job.data().equals("race")) {
        return job.first("race", answer, job.receive("other", String.class));
      }
      try {
        return answer.result();
      } catch (ReceiveTimeoutException late) {
        if (job.data().equals("acted")) {
          act(job, "undo", 0);
        } else if (job.data().equals("retry") && broken) {
          broken = false;
          throw Verdict.retry("again").because(late);
        }
        return answer.result();
      }
    };
    for (String kind : List.of("plain", "race", "acted")) {
      begin(kind);
      assertEquals(new DrainResult(0, 1, 1, 0), drain(worker(handler).maxAttempts(3)), kind);
      expectBuried(kind.equals("acted") ? "does not wait again" : "To wait again");
      kick(root);
      hf.send(JobMessage.of(kind.equals("race") ? "other" : "m", "yes").to(root));
      drain(handler);
      if (kind.equals("acted")) {
        expectBuried("does not wait again");
      } else {
        assertEquals("yes", result());
      }
    }
    Instant began = node.now();
    begin("retry");
    drain(worker(handler).maxAttempts(2));
    assertEquals(2, Duration.between(began, node.now()).dividedBy(DAYS));
  }

  @Test
  void eachStepHasItsOwnAttempts() {
    assertEquals(new DrainResult(1, 8, 0, 0), drain(worker(job -> {
      for (String page : List.of("1", "2", "3")) {
        act(job, page, 2);
      }
      try { // The job's limit is lower than the step's.
        return job.step("card", Void.class, 5, () -> {
          throw new IOException("declined");
        });
      } catch (IOException declined) {
        return ran.add("caught");
      }
    }).maxAttempts(3)));
    assertEquals(1, Collections.frequency(ran, "caught"));
  }

  @Test
  void namedMapNoticesAnotherList() {
    ReturningHandler<String> handler = job -> {
      var call = ChildCall.to("upper", String.class).named("m");
      var items = List.of((job.info().getStepCount() == 0 ? "ab" : job.data()).split(""));
      return job.data().equals("ca") ? job.map(call, items, item -> item) : job.map(call, items);
    };
    for (String later : List.of("a", "ba")) {
      begin(later);
      drain(handler);
      expectBuried("another length or order");
    }
    Map.of("ac", List.of("A", "B"), "ca", List.of("C", "A")).forEach((later, expected) -> {
      begin(later);
      drain(handler);
      assertEquals(expected, result());
    });
  }

  @Test
  void futuresOfOneThreadWaitSideBySide() {
    Instant began = node.now();
    drain(job -> Stream.of(7, 1, 3).map(days -> job.timer(Duration.ofDays(days)).future()
        .thenCompose(fired -> job.stepAsync("day " + days, Long.class, () ->
            CompletableFuture.completedFuture(Duration.between(began, node.now()).toDays()))))
        .toList());
    assertEquals(List.of(7, 1, 3), result());
  }

  @Test
  void wrappedSuspensionStartsNoUndo() {
    try (var log = new Log()) {
      drain(job -> {
        try {
          return CompletableFuture.runAsync(() -> job.sleep(DAYS)).join();
        } catch (CompletionException error) {
          return upper(job, "undo").result();
        }
      });
      assertEquals(1, log.with("branch_out_of_step").size());
    }
    assertNull(result());
    assertEquals(List.of(), ran);
  }

  @Test
  void straightCodeNeedsNoNewWorker() {
    drain(worker(job -> {
      String text = "";
      for (int i = 0; i < 12; i++) { // Its rows outgrow a hand-out, so the cache serves.
        text = upper(job, text + "x".repeat(300)).result();
      }
      act(job, "flaky", 1);
      job.sleep(DAYS);
      return List.of(job.call("inbox", text.length(), Void.class), upper(job, "y"));
    }).maxAttempts(2));
    assertEquals(3600, hf.getChild("inbox", root, "inbox", Integer.class).data());
    assertFalse(hf.getJob(root, String.class).info().getNeedsWaits());
  }

  @Test
  void callCanBeAnsweredDuringTheNextStep() {
    drain(job -> {
      Handle<String> paid = job.call("paid", 1, String.class);
      job.step("pay", () -> hf.finishJob("paid", root, "paid", "yes"));
      return paid.result();
    });
    assertEquals("yes", result());
  }

  @Test
  void restartKeepsUnreadMessagesAndChangesStepKeys() {
    hf.cancelJob(root);
    Function<String, JobMessage.Sent> send = item -> hf.send(JobMessage.of("item", item).id(item)
        .to("root", "cart").orEnqueue(NewJob.of("").keepFinished(DAYS.multipliedBy(10))));
    Supplier<WorkerBuilder> cart = () -> worker(job -> {
      try {
        String item = job.receive("item", String.class, DAYS).result();
        throw job.restart(job.data() + job.call("key", item, String.class).result());
      } catch (ReceiveTimeoutException idle) {
        job.step("close", () -> {});
        if (ran.add("end") && ran.size() == 1) {
          send.apply("too late");
        }
        return job.data();
      }
    }).on("key", String.class, job -> job.stepKey(job.data()) + job.attributes());
    root = send.apply("a").jobId();
    assertEquals(new JobMessage.Sent(root, false), send.apply("b/c"));
    drainNow(cart.get());
    send.apply("a");
    // The late message starts a successor, which has a child too.
    assertEquals(new DrainResult(3, 0, 0, 0), drain(cart.get()));
    assertEquals(root + "/key/a{}" + root + "@1/key/b%2Fc{}", result());
    assertEquals(List.of("end", "end", "end"), ran);
    assertEquals(0, hf.getQueue("root").getCounts().getTotalUnreadMessages());
  }

  @Test
  void kickedChildWithNewDataStartsOverAndWarns() {
    ReturningHandler<String> order = job -> {
      String stored = job.step("address", String.class, job::data);
      if (stored.equals("old")) {
        throw Verdict.bury("no such street");
      }
      return stored;
    };
    ReturningHandler<String> handler = job ->
        job.call(ChildCall.to("order", String.class).named("o"), broken ? "old" : "new");
    try (var log = new Log()) {
      drain(worker(handler).on("order", String.class, order));
      broken = false;
      kick(root);
      drain(worker(handler).on("order", String.class, order));
      assertEquals("new", result());
      assertEquals(1, log.with("child_starts_over").size());
    }
  }

  @Test
  void patchIsFalseBetweenTwoReceivesOfOneName() {
    for (String data : List.of("a", "b")) {
      hf.send(JobMessage.of("m", data).to(root));
      drainNow(worker(job -> List.of(
          job.receive("m", String.class).result(), !broken && job.patched("between"),
          job.receive("m", String.class).result(), job.patched("end"))));
      broken = false;
    }
    assertEquals(List.of("a", false, "b", true), result());
  }

  @Test
  void patchIsFalseBeforeTheReceiveInWhichTheJobWaits() {
    for (String name : List.of("a", "b")) {
      hf.send(JobMessage.of(name, name).to(root));
      drainNow(worker(job -> List.of(
          !broken && job.patched("a"), job.receive("a", String.class).result(),
          !broken && job.patched("b"), job.receive("b", String.class).result(),
          job.patched("end"))));
      broken = false;
    }
    assertEquals(List.of(false, "a", false, "b", true), result());
  }

  @Test
  void enqueueThatEachReplayRepeatsIsLogged() {
    try (var log = new Log()) {
      drain(job -> {
        hf.enqueue("mail", NewJob.of(System.nanoTime()).dedupKey("ends during the sleep"));
        job.sleep(DAYS);
        return "done";
      });
      assertEquals("done", result());
      assertEquals(2, hf.getQueue("mail").getCounts().getReady());
      assertEquals(1, log.with("[enqueue_outside_step]").size());
    }
  }

  @Test
  void enqueueThatNoReplayRepeatsIsNotLogged() {
    try (var log = new Log()) {
      drain(job -> {
        job.step("mail", Long.class, () -> hf.enqueue("mail", "in a step").id());
        hf.enqueue("mail", NewJob.of("with a key").dedupKey("k").dedupWindow(DAYS));
        upper(job, "a call").result();
        hf.enqueue("mail", "after the last wait");
        return "done";
      });
      assertEquals("done", result());
      assertEquals(List.of(), log.with("[enqueue_outside_step]"));
    }
  }

  @Test
  void enqueueBeforeARestartIsNotLogged() {
    try (var log = new Log()) {
      drain(job -> {
        hf.enqueue("mail", job.data());
        if (job.data().equals("a")) {
          throw job.restart("b");
        }
        return "done";
      });
      assertEquals("done", result());
      assertEquals(List.of(), log.with("[enqueue_outside_step]"));
    }
  }

  @Test
  void unreadMessagesAndReplacedAbortsAreLogged() {
    ReturningHandler<String> handler = job -> {
      job.data().chars().forEach(letter -> job.onAbort("upper", "clean " + letter));
      return job.receive("m", String.class).result();
    };
    try (var log = new Log()) {
      long careless = hf.enqueue("root", "abc").id();
      drainNow(worker(handler));
      for (long id : List.of(root, careless, careless, careless)) {
        hf.send(JobMessage.of("m", "x").to(id));
      }
      drain(handler);
      assertEquals(1, log.with("messages_unread").size());
      assertEquals(1, log.with("on_abort_replaced").size());
    }
  }

  @Test
  void patchSparesOlderJobsAndAbortCleansUp() {
    Instant due = node.now().plus(DAYS);
    ReturningHandler<String> handler = job -> {
      job.onAbort("upper", "clean " + job.data());
      boolean isNew = !broken && job.patched("v2");
      job.timer(due, "due").result();
      return ran.add(job.data() + " " + isNew + " " + Duration.between(due, node.now()).toHours());
    };
    begin("b");
    drainNow(worker(handler));
    hf.cancelJob(root);
    broken = false;
    begin("c");
    drain(handler);
    assertEquals(List.of("a false 0", "c true 0", "clean b"), ran.stream().sorted().toList());
  }
}
