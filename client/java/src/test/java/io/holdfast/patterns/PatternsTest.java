package io.holdfast.patterns;

import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertTrue;

import io.holdfast.Client;
import io.holdfast.DrainOptions;
import io.holdfast.JobMessage;
import io.holdfast.NewJob;
import io.holdfast.ResultHandler;
import io.holdfast.TemporaryNode;
import io.holdfast.WarningMode;
import io.holdfast.Worker;
import java.io.IOException;
import java.time.Duration;
import java.time.Instant;
import java.util.List;
import java.util.UUID;
import java.util.concurrent.CopyOnWriteArrayList;
import java.util.concurrent.Executors;
import org.junit.jupiter.api.AfterAll;
import org.junit.jupiter.api.BeforeAll;
import org.junit.jupiter.api.Test;

/** Runs each example in its own queue of one node. */
class PatternsTest {
  private static TemporaryNode node;
  private static Client hf;

  private final List<String> effects = new CopyOnWriteArrayList<>();
  private final Instant began = node.now();
  private final String queue = "q" + UUID.randomUUID();
  private final long id = hf.enqueue(queue, NewJob.of("a").keepFinished(Duration.ofDays(30))).id();

  @BeforeAll
  static void start() throws IOException {
    node = TemporaryNode.startWithClock();
    hf = Client.builder(node.endpoint()).warnings(WarningMode.ERROR).build();
  }

  @AfterAll
  static void stop() {
    hf.close();
    node.close();
  }

  private String perform(String action) throws Services.Declined {
    effects.add("day " + Duration.between(began, node.now()).toDays() + ": " + action);
    if (action.equals("book hotel") || action.equals("charge card")) {
      throw new Services.Declined();
    }
    return action;
  }

  private Worker worker(ResultHandler<String> handler) {
    return Worker.builder(hf).handleWithResult(queue, String.class, handler)
        .handleWithResult("carriers", String.class, job -> {
          job.sleep(Duration.ofDays(job.data().equals("air") ? 2 : 5));
          return perform(job.data());
        }).build();
  }

  private void expect(ResultHandler<String> handler, Object result, String... expected) {
    node.drain(worker(handler));
    assertEquals(List.of(expected), effects);
    assertEquals(result, hf.result(id, Object.class, Duration.ofSeconds(10)).join());
  }

  @Test
  void sagaStaysUndoneAfterKick() {
    node.drain(worker(new Saga(this::perform)));
    hf.kickJob(id);
    assertEquals(1, node.drain(worker(new Saga(this::perform))).buried());
    assertEquals(
        List.of("day 0: book flight", "day 0: book hotel", "day 0: cancel flight"), effects);
    String failure = hf.getJob(id, String.class).info().getFailureRecords(1).getMessage();
    assertTrue(failure.endsWith("holdfast jobs kick " + id + " --step hotel"), failure);
  }

  @Test
  void declinedCardIsChargedOnce() {
    expect(new Fallback(this::perform), "charge wallet",
        "day 0: charge card", "day 0: charge wallet", "day 1: ship");
  }

  @Test
  void reminderPrecedesLateAnswer() {
    node.drain(worker(new Reminder(this::perform)));
    node.advance(Duration.ofDays(2));
    hf.send(JobMessage.of("answer", "yes").to(id));
    expect(new Reminder(this::perform), "yes", "day 1: remind");
  }

  @Test
  void earlyAnswerNeedsNoReminder() {
    hf.send(JobMessage.of("answer", "yes").to(id));
    expect(new Reminder(this::perform), "yes");
  }

  @Test
  void fasterChildWins() {
    expect(new Race(this::perform), "air", "day 2: air", "day 2: accept air");
  }

  @Test
  void sleepsRunSideBySide() {
    var threads = Executors.newCachedThreadPool();
    expect(new Timers(this::perform, threads), List.of("mail 1", "mail 3", "mail 7"),
        "day 1: mail 1", "day 3: mail 3", "day 7: mail 7");
    threads.shutdown();
  }

  @Test
  void progressIsCurrentWhileSuspended() {
    for (String message : List.of("paid", "packed", "ignored")) {
      node.drain(worker(new StatusPage()), new DrainOptions().advance(false));
      effects.add(hf.getJob(id, String.class).info().getProgress().getText());
      hf.send(JobMessage.of(message, null).to(id));
    }
    expect(new StatusPage(), "closed", "unpaid", "packing", "shipped");
  }
}
