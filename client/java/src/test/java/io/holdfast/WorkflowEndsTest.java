package io.holdfast;

import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertNotEquals;
import static org.junit.jupiter.api.Assertions.assertThrows;

import io.holdfast.v1.StepKind;
import java.time.Duration;
import java.util.List;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.TimeUnit;
import org.junit.jupiter.api.Test;

/** What happens to messages and steps when a workflow returns, restarts or is cancelled. */
class WorkflowEndsTest extends WithWorkflow {
  private long send(String item) {
    return hf.send(JobMessage.of("item", item).id(item).to("root", "cart").orEnqueue("new"))
        .jobId();
  }

  @Test
  void unreadMessagesGoToASuccessorThatRemembersTheReceivedOnes() {
    hf.cancelJob(root);
    long first = send("a");
    List.of("b", "c").forEach(this::send);
    drain(job -> {
      String item = job.receive("item", String.class).result();
      ran.add(item + " " + job.patched("fresh"));
      if (item.equals("b")) {
        assertNotEquals(first, job.id());
        throw job.restart("again");
      } else if (item.equals("c")) {
        job.step("repeat", () -> send("a"));
        assertThrows(
            ReceiveTimeoutException.class, job.receive("item", String.class, DAYS)::result);
      }
      return item;
    });
    assertEquals(List.of("a true", "b true", "c true"), ran.stream().distinct().toList());
    assertEquals(0, hf.getQueue("root").getCounts().getBuried());
  }

  /** A skip once counted its received messages as unread, so a successor got them again. */
  @Test
  void skipPassesOnOnlyTheUnreadMessages() {
    hf.cancelJob(root);
    List.of("a", "b", "c").forEach(this::send);
    drain(job -> {
      String item = job.receive("item", String.class).result();
      job.step("add", () -> ran.add(item));
      throw Verdict.skip();
    });
    assertEquals(List.of("a", "b", "c"), ran);
  }

  /** A job that has taken the key gets these rows at any time. A run once ignored their ids. */
  @Test
  void idsOfAPredecessorCountInTheRunDuringWhichTheyArrive() {
    var rows = new StepRows();
    rows.catchUp(StepRows.row(StepKind.STEP_KIND_NOTE, "predecessor").addReceivedIds("a").build());
    for (String id : List.of("b", "a")) {
      rows.catchUp(StepRows.row(StepKind.STEP_KIND_MESSAGE, "item").setMessageId(id).build());
    }
    assertEquals(List.of(1), rows.inbox.unreadRows());
    assertEquals(List.of("a"), rows.inbox.earlierIds);
  }

  @Test
  void sendThatEachReplayRepeatsIsLogged() {
    long inbox = hf.enqueue("inbox", "").id();
    ReturningHandler<String> handler = job -> {
      job.step("tell", () -> hf.send(JobMessage.of("in a step", 1).to(inbox)));
      hf.send(JobMessage.of("with an id", 1).id("once").to(inbox));
      if (job.data().equals("careless")) {
        hf.send(JobMessage.of("twice", 1).to(inbox));
      }
      job.sleep(DAYS);
      return hf.send(JobMessage.of("after the last wait", 1).to(inbox));
    };
    try (var log = new Log()) {
      drain(handler);
      assertEquals(List.of(), log.with("[send_outside_step]"));
      hf.enqueue("root", "careless");
      drain(handler);
      assertEquals(1, log.with("sent the message \"twice\"").size());
    }
  }

  @Test
  void waitForThePastEndsAtOnce() {
    var began = node.now();
    drain(job -> {
      job.sleep(DAYS.negated());
      job.timer(DAYS.negated()).result();
      job.timer(began.minus(DAYS), "past").result();
      return Duration.between(began, node.now()).toHours();
    });
    assertEquals(0, result());
  }

  @Test
  void nothingStartsAfterARestartWhateverTheHandlerDoes() {
    drain(job -> {
      if (job.data().equals("a")) {
        assertThrows(Suspension.class, () -> job.restart("b"));
        assertThrows(Suspension.class, () -> job.step("late", () -> ran.add("late")));
        assertThrows(Suspension.class, () -> upper(job, "late"));
        throw Verdict.bury("too late");
      }
      return job.data();
    });
    assertEquals("b", result());
    assertEquals(List.of(), ran);
  }

  /** The step ignores its interrupt, and outlasts both its handler and the grace. */
  @Test
  void cleanupComesAfterTheRunningStep() {
    drain(worker(job -> {
      job.onAbort("upper", "destroy");
      return job.stepAsync("create", Boolean.class, () -> CompletableFuture
          .runAsync(() -> hf.cancelJob(job.id()))
          .thenRunAsync(() -> WithNode.await(job::isCancelled))
          .thenApplyAsync(none -> ran.add("create"),
              CompletableFuture.delayedExecutor(300, TimeUnit.MILLISECONDS))).get();
    }).concurrency(2).grace(Duration.ZERO));
    assertEquals(List.of("create", "destroy"), ran);
  }
}
