package io.holdfast;

import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertFalse;
import static org.junit.jupiter.api.Assertions.assertThrows;
import static org.junit.jupiter.api.Assertions.assertTrue;

import io.holdfast.v1.DedupScope;
import java.time.Duration;
import java.util.concurrent.CompletableFuture;
import org.junit.jupiter.api.Test;

/** Jobs by their dedup keys. KeysOnTheWireTest has lost responses and old nodes. */
class KeysTest extends WithNode {
  @Test
  void keyFindsAndCancelsItsJobUntilItIsFreed() {
    long id = hf.enqueue(queue, keyed("x")).id();
    assertEquals("x", hf.getJobByKey(queue, "k", String.class).data());
    expectReason("JOB_NOT_FOUND", () -> hf.getJobByKey(queue + ".other", "k", String.class));
    assertTrue(hf.cancelJobByKey(queue, "k"));
    assertTrue(hf.getJob(id, String.class).info().hasEnd());
    assertFalse(hf.cancelJobByKey(queue, "k"));
    String message = expectReason("JOB_NOT_FOUND",
        () -> Futures.await(hf.resultByKey(queue, "k", String.class, PATIENCE))).getMessage();
    assertTrue(message.startsWith("the job with the key \"k\" in " + queue), message);
    assertThrows(IllegalArgumentException.class, () -> hf.cancelJobByKey(queue, ""));
  }

  @Test
  void waitFollowsReplacementReportsProgressAndOutlastsTheKey() {
    hf.enqueue(queue, keyed("old"));
    var progress = new CompletableFuture<String>();
    var result =
        hf.resultByKey(queue, "k", String.class, PATIENCE, one -> progress.complete(one.getText()));
    hf.enqueue(queue, keyed("new").replacing());
    worker(job -> {
      job.progress("working");
      return progress.thenApply(text -> job.data() + " " + text);
    }).build().start();
    assertEquals("new working", result.join());
  }

  private static NewJob keyed(String data) {
    return NewJob.of(data).dedupKey("k").dedupScope(DedupScope.DEDUP_SCOPE_DONE)
        .keepFinished(Duration.ofHours(1));
  }
}
