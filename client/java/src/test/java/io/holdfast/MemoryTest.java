package io.holdfast;

import static org.junit.jupiter.api.Assertions.assertEquals;

import io.grpc.Status;
import java.io.IOException;
import java.lang.ref.WeakReference;
import java.time.Duration;
import java.util.List;
import java.util.concurrent.CopyOnWriteArrayList;
import org.junit.jupiter.api.Test;

/** A running worker keeps nothing of an ended attempt. */
class MemoryTest extends WithJobsHandler {
  private static final Duration HOUR = Duration.ofHours(1);

  private final List<WeakReference<Object>> watched = new CopyOnWriteArrayList<>();

  @Test
  void jobAndErrorAreFreedAfterEachEnding() {
    add("fsbtw");
    worker(job -> switch (watch(job).data()) {
      case "f" -> throw watch(new IOException("bad"));
      case "s" -> throw watch(Verdict.snooze(HOUR));
      case "b" -> throw watch(Verdict.bury("bad"));
      case "t" -> {
        gate.acquire();
        yield null;
      }
      default -> job.call(queue + ".children", 1, Object.class).result();
    }).maxAttempts(1).timeout(Duration.ofSeconds(2)).build().start();
    awaitFreed(8);
  }

  /** The collector once kept its last call until the next job came. */
  @Test
  void jobsOfTheLastCallAreFreed() {
    add("abc");
    many(3, jobs -> {
      jobs.forEach(this::watch);
      throw watch(Verdict.retry("bad").after(HOUR));
    }).build().start();
    awaitFreed(4);
  }

  @Test
  void errorIsFreedWhileItsSettlementWaits() throws IOException {
    add("a");
    try (var proxy = new FaultyProxy(node.endpoint());
        var client = Client.builder(proxy.endpoint()).build()) {
      proxy.fault = (method, number) -> method.equals("Release") ? Status.UNAVAILABLE : null;
      Worker worker = Worker.builder(client).lease(HOUR).on(queue, String.class, job -> {
        throw watch(Verdict.retry("bad").after(HOUR));
      }).build().start();
      awaitFreed(1);
      assertEquals(1, counts().getReserved());
      proxy.fault = (method, number) -> null;
      awaitEnded(worker, Ending.FAILED, 1);
    }
  }

  private <T> T watch(T object) {
    watched.add(new WeakReference<>(object));
    return object;
  }

  private void awaitFreed(int objects) {
    await(() -> watched.size() == objects);
    await(() -> {
      System.gc();
      return watched.stream().allMatch(object -> object.refersTo(null));
    });
  }
}
