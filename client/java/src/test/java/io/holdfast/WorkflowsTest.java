package io.holdfast;

import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertFalse;
import static org.junit.jupiter.api.Assertions.assertThrows;
import static org.junit.jupiter.api.Assertions.assertTrue;

import com.fasterxml.jackson.core.type.TypeReference;
import io.holdfast.v1.Step;
import io.holdfast.v1.StepKind;
import java.io.IOException;
import java.time.Duration;
import java.time.Instant;
import java.util.ArrayList;
import java.util.Collections;
import java.util.List;
import java.util.Map;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.TimeUnit;
import java.util.stream.IntStream;
import org.junit.jupiter.api.Test;

/** Handlers that call children, store steps and sleep. Each worker has a single slot. */
class WorkflowsTest extends WithWorkflow {
  private static final ChildCall<String> APPROVAL =
      ChildCall.to("approvals", String.class).named("manager");

  record Clip(String name, int size) {}

  @Test
  void videoPipelineRunsEachStepOnce() {
    DrainResult drained = drain(worker(job -> {
      List<Integer> sizes = job.step("probe", new TypeReference<List<Integer>>() {}, () -> {
        ran.add("probe");
        return List.of(480, 720);
      });
      job.step("note", () -> {
        ran.add("note");
      });
      job.followUp("upper", "follow-up");
      List<Clip> clips = job.map("transcode", sizes, Clip.class).result();
      return upper(job, clips.get(1).name() + clips.get(1).size());
    }).on("transcode", Integer.class, job -> new Clip(job.stepName(), job.data())));
    assertEquals("TRANSCODE[1]720", result());
    assertEquals(List.of("probe", "note", "transcode[1]720", "follow-up"), ran);
    assertEquals(new DrainResult(5, 0, 0, 0), drained);
  }

  @Test
  void diamondWaitsForBothBranchesAtOnce() {
    Worker worker = worker(job -> {
      String dump = upper(job, job.data()).result();
      Handle<String> users = upper(job, dump + "u");
      Handle<String> orders = upper(job, dump + "o");
      return upper(job, users.result() + orders.result()).result();
    }).build();
    node.drain(worker);
    assertEquals("AUAO", result());
    assertEquals(List.of("upper", "upper#2", "upper#3", "upper#4"), steps(StepKind.STEP_KIND_CALL));
    // The parent wakes for the first branch, and the second may have ended by then.
    long suspensions = worker.status().ended().get(Ending.RETURNED);
    assertTrue(suspensions == 3 || suspensions == 4, suspensions + " suspensions");
    assertEquals(List.of(StepKind.STEP_KIND_CALL, StepKind.STEP_KIND_CALL),
        hf.listSteps(root).subList(2, 4).stream().map(Step::getKind).toList());
  }

  @Test
  void futuresComposeAndSuspensionWaitsForRunningStep() {
    var later = CompletableFuture.delayedExecutor(300, TimeUnit.MILLISECONDS);
    drain(job -> {
      var slow = job.stepAsync("slow", String.class, () -> CompletableFuture.supplyAsync(() -> {
        ran.add("slow");
        return "s";
      }, later));
      String first = upper(job, "x").result();
      return slow.thenComposeAsync(text -> upper(job, first + text).future());
    });
    assertEquals("XS", result());
    assertEquals(List.of("slow", "x", "Xs"), ran);
  }

  @Test
  void failureWaitsForRunningStep() {
    var later = CompletableFuture.delayedExecutor(300, TimeUnit.MILLISECONDS);
    drain(job -> {
      job.stepAsync("slow", String.class, () -> CompletableFuture.supplyAsync(() -> "s", later));
      throw new IOException("down");
    });
    expectBuried("down");
    assertEquals(List.of("slow"), steps(StepKind.STEP_KIND_VALUE));
  }

  @Test
  void middlewareCannotForgiveFailedChild() {
    drain(worker(job -> upper(job, "bad").result()).use((job, next) -> {
      try {
        return next.call();
      } catch (ChildFailedException forgiven) {
        return null;
      }
    }));
    expectBuried("no bad");
    assertEquals(List.of("upper"), steps(StepKind.STEP_KIND_RESET));
  }

  @Test
  void approvalIsAnswered() {
    ReturningHandler<String> handler = job -> job.call(APPROVAL, "order").result();
    assertEquals(new DrainResult(0, 0, 0, 1), drain(handler));
    assertEquals(List.of(root), hf.listSuspendedJobs("root", String.class).map(Job::id).toList());
    Job<String> child = hf.getChild("approvals", root, "manager", String.class);
    assertEquals(root, child.parentId());

    kick(root); // The replay sends the open child again, which adds nothing.
    drain(handler);
    assertEquals(1, hf.getQueue("approvals").getCounts().getReady());
    assertEquals(child.id(), hf.finishJob("approvals", root, "manager", "yes"));
    drain(handler);
    assertEquals("yes", result());
    assertFalse(hf.cancelChild("approvals", root, "manager"));
  }

  @Test
  void approvalTimesOut() {
    ReturningHandler<String> handler = job -> {
      try {
        return job.call(APPROVAL, NewJob.of("order").ttl(DAYS)).result();
      } catch (ChildFailedException late) {
        return late.outcome() + " " + late.queue();
      }
    };
    drain(handler);
    node.advance(DAYS.plusHours(1));
    drain(handler);
    assertEquals("EXPIRED approvals", result());
  }

  @Test
  void sleepRunsBesidePendingCalls() {
    Instant began = node.now();
    drain(job -> {
      upper(job, "x");
      job.sleep(DAYS);
      job.sleep(DAYS.negated());
      return Duration.between(began, node.now()).toDays();
    });
    assertEquals(3, result());
    assertEquals(List.of("sleep", "upper", "upper", "sleep", "sleep#2"),
        hf.listSteps(root).stream().map(Step::getName).toList());
  }

  @Test
  void kickRepeatsOnlyUncaughtFailures() {
    ReturningHandler<String> handler = job -> {
      try {
        upper(job, "bad0").result();
      } catch (ChildFailedException caught) {
        upper(job, "undo " + caught.failure().getMessage()).result();
      }
      return job.map("upper", List.of("bad1", "good", "bad2"), String.class).future();
    };
    drain(handler);
    assertEquals("ChildFailed", expectBuried("\"upper#3[0]\" in the queue upper failed (the first "
        + "of 2 failed items): java.io.IOException: no bad1").getType());
    broken = false;
    kick(root);
    drain(handler);
    assertEquals(List.of("BAD1", "GOOD", "BAD2"), result());
    assertEquals(List.of("bad0", "undo no bad0", "bad1", "good", "bad2", "bad1", "bad2"), ran);
  }

  @Test
  void failuresThatNobodyGotAreReset() {
    drain(job -> List.of(upper(job, "bad1"), upper(job, "bad2")));
    assertEquals(
        List.of("upper", "upper#2"), steps(StepKind.STEP_KIND_RESET).stream().sorted().toList());
    kick(root);
    drain(job -> upper(job, "bad3") != null);
    expectBuried("no bad3");
  }

  @Test
  void wrappedFailureResetsNothing() {
    drain(job -> {
      try {
        return upper(job, "bad").result();
      } catch (ChildFailedException failed) {
        throw new IOException("wrapped", failed);
      }
    });
    assertEquals("java.io.IOException", expectBuried("wrapped").getType());
    assertEquals(List.of(), steps(StepKind.STEP_KIND_RESET));
  }

  @Test
  void parentWaitsForBuriedChild() {
    var patient = ChildCall.to("upper", String.class).waitOnFailure();
    assertEquals(new DrainResult(0, 1, 1, 1), drain(job -> job.call(patient, "bad")));
    broken = false;
    kick(hf.getChild("upper", root, "upper", String.class).id());
    drain(job -> job.call(patient, "bad"));
    assertEquals("BAD", result());
  }

  @Test
  void longMapRunsInRounds() {
    List<String> items = IntStream.range(0, 1100).mapToObj(Integer::toString).toList();
    drain(worker(job -> List.of(job.map("upper", items, String.class).result().equals(items),
        job.map("upper", List.of(), String.class))).concurrency(50));
    assertEquals(List.of(true, List.of()), result());
    assertEquals(1100, ran.size());
    assertEquals(2200, hf.listSteps(root).size());
  }

  @Test
  void changedDataFailsOnlyAnUnnamedCall() {
    drain(job -> {
      job.call(ChildCall.to("upper", String.class).named("free"), "at " + job.token()).result();
      return upper(job, "at " + job.token());
    });
    expectBuried("the step \"upper\" has other data");
  }

  @Test
  void secondUseOfNameFailsEvenIfCaught() {
    var named = ChildCall.to("upper", String.class).named("x");
    ReturningHandler<String> step = job -> job.step("x", Integer.class, () -> 1);
    ReturningHandler<String> call = job -> job.call(named, "a");
    ReturningHandler<String> map = job -> job.map(named, List.of("a"));
    ReturningHandler<String> sleep = job -> {
      job.sleep(DAYS, "x");
      return null;
    };
    ReturningHandler<String> unnamed = job -> job.call("x", "a", String.class);
    ReturningHandler<String> item = job -> job.step("x[0]", Integer.class, () -> 1);
    for (var pair : List.of(List.of(step, step), List.of(call, call), List.of(map, map),
        List.of(sleep, sleep), List.of(unnamed, step), List.of(item, map))) {
      drain(job -> {
        pair.get(0).call(job);
        return assertThrows(IllegalStateException.class, () -> pair.get(1).call(job)) != null;
      });
      expectBuried("put the loop's index");
      root = hf.enqueue("root", "a").id();
    }
    assertEquals(List.of(), ran);
  }

  @Test
  void automaticNameAvoidsExplicitOnes() {
    drain(job -> List.of(job.step("upper", Integer.class, () -> 1),
        job.step("upper#2", Integer.class, () -> 2), upper(job, "x")));
    assertEquals(List.of(1, 2, "X"), result());
    assertEquals(List.of("upper#3"), steps(StepKind.STEP_KIND_CALL));
  }

  @Test
  void mapThatCannotFitBuriesBeforeAnyChildIsSent() {
    List<String> items = Collections.nCopies(10_000, "x");
    drain(worker(job -> {
      job.step("one more row", Integer.class, () -> 1);
      return assertThrows(Verdict.class, job.map("inbox", items, Void.class)::result) != null;
    }).maxAttempts(9));
    expectBuried("20001 rows of steps, but the limit is 20000");
    assertEquals(List.of(), steps(StepKind.STEP_KIND_CALL));
    root = hf.enqueue("root", "a").id();
    drain(job -> job.map("inbox", items, Void.class).result());
    assertEquals(1000, steps(StepKind.STEP_KIND_CALL).size());
  }

  @Test
  void digestIgnoresTheOrderOfMapOf() {
    Job<String> job = hf.getJob(root, String.class);
    var call = ChildCall.to("q", Void.class);
    assertEquals("ba7816bf8f01cfea", Children.of(job, call, "abc".getBytes()).getDigest());
    // These keys have one hash code, so the order of the arguments decides the map's order.
    var one = Children.of(job, call, List.of(Map.of("Aa", 1, "BB", 2)));
    var other = Children.of(job, call, List.of(Map.of("BB", 2, "Aa", 1)));
    assertFalse(one.getJob().equals(other.getJob()));
    assertEquals(one.getDigest(), other.getDigest());
  }

  @Test
  void nestedChildrenInheritGroupAndPriority() {
    drain(worker(job -> job.call("down", NewJob.of(2).group("g").priority(7), String.class))
        .on("down", Integer.class, job -> job.data() == 0
            ? job.group() + job.info().getPriority()
            : job.call("down", job.data() - 1, String.class).result() + "!"));
    assertEquals("g7!!", result());
  }

  @Test
  void serverBuriesEndlessNesting() {
    try (var log = new Log()) {
      assertEquals(16, drain(job -> job.call("root", "", Void.class)).failed());
      assertFalse(log.with("TOO_MANY_STEPS").isEmpty());
    }
    expectBuried("in the queue root failed");
  }

  @Test
  void misuseIsRejected() {
    drain(job -> {
      var messages = new ArrayList<String>();
      for (Job.Action wrong : List.<Job.Action>of(() -> upper(job, "x"), () -> job.sleep(DAYS),
          () -> job.step("inner", () -> 1), () -> job.followUp("upper", "x"),
          job.map("upper", List.of(), String.class)::result)) {
        String name = "outer " + messages.size();
        messages.add(assertThrows(IllegalStateException.class, () -> job.step(name, wrong))
            .getMessage().replaceAll(".*(inside the step).*", "$1"));
      }
      assertThrows(IllegalArgumentException.class, () -> upper(job, NewJob.of("").dedupKey("k")));
      assertThrows(IllegalArgumentException.class, () -> job.sleep(DAYS, "a\nb"));
      return messages;
    });
    assertEquals(Collections.nCopies(5, "inside the step"), result());
    assertEquals(List.of(), hf.listSteps(root));
  }

  @Test
  void handlerForManyJobsCannotSuspend() {
    drain(Worker.builder(hf).maxAttempts(1).onJobs("root", String.class, jobs -> {
      jobs.get(0).sleep(DAYS);
    }));
    expectBuried("sleep needs a handler for one job");
  }

  @Test
  void unstorableValueBuriesEvenIfCaught() {
    drain(worker(job -> assertThrows(Verdict.class,
        () -> job.step("big", byte[].class, () -> new byte[300_000])).getMessage()).maxAttempts(9));
    expectBuried("the step \"big\" has run, but its value cannot be stored");
  }

  @Test
  void markWinsOverHandlerAndMiddleware() {
    drain(worker(job -> {
      try {
        return upper(job, "x").result();
      } catch (Suspension caught) {
        assertThrows(Suspension.class, () -> job.step("late", () -> ran.add("late")));
        throw Verdict.bury("too late");
      }
    }).use((job, next) -> {
      try {
        return next.call();
      } catch (Error error) {
        throw new IOException("the middleware has failed");
      }
    }));
    assertEquals("X", result());
    assertEquals(List.of("x"), ran);
  }

  @Test
  void repeatingMiddlewareReplaysSteps() {
    drain(worker(job -> {
      job.step("once", () -> ran.add("once"));
      if (broken) {
        broken = false;
        upper(job, "dropped");
        throw new IOException("try again");
      }
      return "done";
    }).use((job, next) -> {
      try {
        return next.call();
      } catch (IOException error) {
        return next.call();
      }
    }));
    assertEquals("done", result());
    assertEquals(List.of("once"), ran);
  }

  @Test
  void stepOfDeletedJobEndsTheHandler() {
    Worker worker = worker(job -> {
      job.step("cancel", () -> hf.cancelJob(job.id()));
      return ran.add("went on");
    }).build();
    assertEquals(new DrainResult(0, 0, 0, 0), node.drain(worker));
    assertEquals(List.of(), ran);
    assertEquals(1, worker.status().ended().get(Ending.LOST));
  }
}
