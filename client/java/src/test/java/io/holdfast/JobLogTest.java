package io.holdfast;

import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertFalse;
import static org.junit.jupiter.api.Assertions.assertTrue;

import io.holdfast.v1.HoldfastGrpc;
import io.holdfast.v1.JobProgress;
import io.holdfast.v1.PeekRequest;
import java.io.IOException;
import java.nio.charset.StandardCharsets;
import java.time.Duration;
import java.util.Collections;
import java.util.List;
import java.util.concurrent.Semaphore;
import java.util.function.Supplier;
import java.util.logging.Logger;
import java.util.stream.IntStream;
import org.junit.jupiter.api.Test;

/** The lines of job.log in the application's log, in touches and in failure records. */
class JobLogTest extends WithJobsHandler {
  private static final JobProgress NO_PROGRESS = JobProgress.getDefaultInstance();

  @Test
  void everyKindOfFailureShowsTheLinesOfItsOwnAttempt() {
    allowAttempts(9);
    long id = hf.enqueue(queue, "x").id();
    try (var log = new Log()) {
      awaitEnded(worker(job -> {
        job.progress(0.4, "resizing");
        if (job.attempt() > 1) {
          job.log("attempt {}");
          job.log("" + job.attempt());
        }
        if (job.attempt() == 3) {
          gate.acquire();
        }
        throw job.attempt() == 4 ? Verdict.bury("enough") : new IOException("bad");
      }).timeout(Duration.ofSeconds(1)).build().start(), Ending.BURIED, 1);
      assertEquals(3, log.with("INFO job " + id + " of " + queue + ": attempt {}").size());
    }
    assertFalse(stack(id, 0).contains("progress"), stack(id, 0));
    for (int i = 1; i < 4; i++) {
      String end = ")\n\nLast progress: 40% resizing\nLog:\nattempt {}\n" + (i + 1);
      assertTrue(stack(id, i).endsWith(end), stack(id, i));
    }
  }

  @Test
  void jobsThatFailTogetherKeepTheirOwnLogs() {
    hf.updateQueue(queue,
        q -> q.getRetryPolicyBuilder().setBackoffMin(Times.toProto(Duration.ofHours(1))));
    List<Long> ids = add(Collections.nCopies(80, "x").stream());
    Logger logger = Logger.getLogger(Worker.class.getName());
    logger.setUseParentHandlers(false); // Keeps the long lines off the console.
    try {
      awaitEnded(many(80, jobs -> {
        jobs.forEach(job -> job.log("-".repeat(4000) + job.id())); // Over 256 KiB in all.
        throw new IOException("bad");
      }).build().start(), Ending.FAILED, 80);
    } finally {
      logger.setUseParentHandlers(true);
    }
    ids.forEach(id -> assertTrue(stack(id, 0).endsWith("\n\nLog:\n" + "-".repeat(4000) + id)));
  }

  @Test
  void logOfARunningJobIsSentWhenItHasChanged() {
    long quiet = hf.enqueue(queue, "quiet").id();
    long id = hf.enqueue(queue, "x").id();
    var end = new Semaphore(0);
    Worker worker = worker(job -> {
      job.progress(0.4, "resizing");
      job.log("one");
      if (job.id() == id) {
        gate.acquire();
        job.log("two");
      }
      end.acquire();
      return null;
    }).concurrency(2).build().start();
    try {
      var quietLog = awaitLog(quiet, "one").getLog();
      awaitLog(id, "one");
      gate.release();
      assertEquals("resizing", awaitLog(id, "one\ntwo").getProgress().getText());
      assertEquals(quietLog, awaitLog(quiet, "one").getLog());
    } finally {
      gate.release();
      end.release(2);
      awaitEnded(worker, Ending.DONE, 2);
    }
  }

  @Test
  void threadsLoseNoLines() {
    Job<String> job = hf.view(io.holdfast.v1.Job.getDefaultInstance(), String.class);
    IntStream.range(0, 50).parallel().forEach(n -> job.log("line"));
    assertEquals("Log:" + "\nline".repeat(50), job.logTail.get().appendTo("", NO_PROGRESS));
  }

  @Test
  void textsAreCutBetweenCharacters() {
    String smile = "\uD83D\uDE00";
    var progress = JobProgress.newBuilder().setText("a" + smile.repeat(60)).build();
    String text = LogTail.UNUSED.plus("first").plus(smile.repeat(9000)).plus("\uD83Dxy!")
        .appendTo("€".repeat(8000), progress);
    String tail =
        "\n\nLast progress: a" + smile.repeat(49) + "\nLog:\n...\n" + smile.repeat(1022) + "\n?xy!";
    int room = 8192 - tail.getBytes(StandardCharsets.UTF_8).length;
    assertEquals("€".repeat(room / 3) + tail, text);
  }

  @Test
  void markAppearsOnlyWhenTextIsDropped() {
    String full = "x".repeat(4096);
    var progress = JobProgress.newBuilder().setFraction(0.29).build();
    assertEquals("s\n\nLast progress: 29%\nLog:\n" + full,
        LogTail.UNUSED.plus(full).appendTo("s\n", progress));
    assertEquals("Log:\n...\n" + full, LogTail.UNUSED.plus("y" + full).appendTo("", NO_PROGRESS));
  }

  private io.holdfast.v1.Job awaitLog(long id, String text) {
    var request = PeekRequest.newBuilder().setJobId(id).setWithLog(true).build();
    Supplier<io.holdfast.v1.Job> job =
        () -> hf.call(HoldfastGrpc.getPeekMethod(), request).getJob();
    await(() -> job.get().getLog().getText().equals(text));
    return job.get();
  }

  private String stack(long id, int record) {
    return hf.getJob(id, String.class).info().getFailureRecords(record).getStack();
  }
}
