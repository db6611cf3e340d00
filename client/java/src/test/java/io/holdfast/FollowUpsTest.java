package io.holdfast;

import static org.junit.jupiter.api.Assertions.assertDoesNotThrow;
import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertThrows;

import io.holdfast.v1.DedupScope;
import java.time.Duration;
import java.time.Instant;
import java.util.List;
import java.util.function.IntFunction;
import org.junit.jupiter.api.Test;

/** The library and the server must agree on each limit, at it and one step beyond it. */
class FollowUpsTest extends WithNode {
  private static final NewJob JOB = NewJob.of(1);
  private static final NewJob KEYED = JOB.dedupKey("k");
  private static final byte[] NONE = {};
  private static final List<IntFunction<NewJob>> LIMITS = List.of(
      over -> JOB.group("é".repeat(64) + "g".repeat(over)),
      over -> JOB.group(over == 0 ? "\u0085" : "\u007f"),
      over -> JOB.dedupKey("k".repeat(255 + over)),
      over -> JOB.attribute("k".repeat(255 + over), ""),
      over -> JOB.attribute("k", "v".repeat(16_383 + over)),
      over -> withAttributes(31 + over).typedAttribute("typed", "Binary", NONE),
      over -> JOB.typedAttribute("n".repeat(256 + over), "Binary", NONE),
      over -> JOB.typedAttribute("n", "t".repeat(256 + over), NONE),
      over -> JOB.attribute("n" + over, "").typedAttribute("n1", "Binary", NONE),
      over -> JOB.delay(days(3650, over)),
      over -> JOB.runAt(Instant.now().plus(Duration.ofDays(3650 + over))),
      over -> JOB.lease(days(30, over)),
      over -> JOB.lease(Duration.ofNanos(999_001 - over)),
      over -> JOB.lease(Duration.ofNanos(over)),
      over -> JOB.ttl(days(3650, over)),
      over -> JOB.ttl(Duration.ofNanos(999_001 - over)),
      over -> JOB.keepFinished(days(90, over)),
      over -> KEYED.dedupWindow(days(30, over)),
      over -> KEYED.replacing().maxDelay(days(3650, over)),
      over -> KEYED.maxDelay(Duration.ofNanos(over)),
      over -> KEYED.dedupScope(DedupScope.DEDUP_SCOPE_DONE).dedupWindow(Duration.ofNanos(over)),
      over -> (over == 0 ? KEYED : JOB).dedupScope(DedupScope.DEDUP_SCOPE_WAITING),
      over -> (over == 0 ? KEYED : JOB).replacing());

  @Test
  void libraryRejectsTheJobsThatTheServerRejects() {
    for (IntFunction<NewJob> limit : LIMITS) {
      expectAccepted(queue, limit.apply(0));
      expectRejected(queue, limit.apply(1));
    }
  }

  @Test
  void libraryRejectsTheQueueNamesThatTheServerRejects() {
    List.of("aZ09-+/;.$_()", "q".repeat(200)).forEach(name -> expectAccepted(name, JOB));
    List.of("-a", "a b", "a:b", "é", "a\n", "q".repeat(201))
        .forEach(name -> expectRejected(name, JOB));
  }

  @Test
  void bodyFailsAtTheCallOnlyIfNoServerTakesIt() {
    assertDoesNotThrow(() -> hf.payloads.followUp(queue, new byte[2 << 20]));
    assertThrows(IllegalArgumentException.class,
        () -> hf.payloads.followUp(queue, new byte[(64 << 20) + 1]));
  }

  @Test
  void followUpOfBatchFailsAtTheCall() {
    Batch batch = hf.batch(queue, "b");
    assertThrows(IllegalArgumentException.class, () -> batch.onEnd("a b", 1));
    assertThrows(IllegalArgumentException.class, () -> batch.onEnd(queue, new byte[65_537]));
    assertThrows(
        IllegalArgumentException.class, () -> batch.onSuccess(queue, JOB.runAt(Instant.EPOCH)));
    batch.onEnd(queue, new byte[65_536]).add(1);
    assertEquals(1, batch.info().getPending());
  }

  private void expectAccepted(String name, NewJob job) {
    assertDoesNotThrow(() -> hf.payloads.followUp(name, job));
    assertDoesNotThrow(() -> hf.enqueue(name, job));
  }

  private void expectRejected(String name, NewJob job) {
    String reason = expectReason("INVALID_FIELD", () -> hf.enqueue(name, job)).getMessage();
    assertThrows(IllegalArgumentException.class, () -> hf.payloads.followUp(name, job), reason);
  }

  private static Duration days(int days, int nanos) {
    return Duration.ofDays(days).plusNanos(nanos);
  }

  private static NewJob withAttributes(int count) {
    return count == 0 ? JOB : withAttributes(count - 1).attribute("key" + count, "");
  }
}
