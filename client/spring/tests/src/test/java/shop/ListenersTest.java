package shop;

import static java.util.Map.entry;
import static org.assertj.core.api.Assertions.assertThat;
import static org.awaitility.Awaitility.await;

import io.holdfast.DrainOptions;
import io.holdfast.DrainResult;
import io.holdfast.NewJob;
import io.holdfast.v1.ResultFormat;
import io.micrometer.core.instrument.MeterRegistry;
import io.micrometer.observation.Observation;
import io.micrometer.observation.ObservationRegistry;
import io.micrometer.tracing.Tracer;
import java.math.BigDecimal;
import java.time.Duration;
import java.util.List;
import java.util.Map;
import org.junit.jupiter.api.Test;
import org.springframework.beans.factory.annotation.Autowired;

class ListenersTest extends ShopCase {
  private static final Shop.Line LINE =
      new Shop.Line("tea é😀", new BigDecimal("1.100000000000000000010"));

  @Test
  void genericDataAndResultsUseTheApplicationsMapper() {
    var order = Map.ofEntries(entry("lines", List.of(LINE)));
    long id = jobs.enqueueNow("orders", NewJob.of(order).keepFinished(Duration.ofDays(1))).id();
    var job = client.getJob(id, byte[].class);
    assertThat(job.info().getBody().toStringUtf8()).contains("\"item_name\":");
    holdfast.drain();
    assertThat(SEEN).containsExactly(order);
    assertThat(client.result(id, Shop.Line.class, Duration.ofMinutes(1)).join()).isEqualTo(LINE);
    assertThat(client.getJob(id, byte[].class).info().getEnd().getResult().getFormat())
        .isEqualTo(ResultFormat.RESULT_FORMAT_JSON);
  }

  @Test
  void lazyBeanInheritsAListenerWithItsOwnType() {
    jobs.enqueue("inherited", List.of(LINE));
    jobs.enqueue("inherited", "no list");
    DrainResult result = holdfast.drain(new DrainOptions().advance(false));
    assertThat(List.of(result.done(), result.failed())).containsExactly(1L, 1L);
    assertThat(SEEN).containsExactly(List.of(LINE));
  }

  @Test
  void returnedVerdictCommitsAndThrownOneRollsBack() {
    jobs.enqueueAll("save", List.of("buried", "returned", "thrown"));
    assertThat(holdfast.drain()).isEqualTo(new DrainResult(2, 1, 1, 0));
    assertThat(customers()).containsExactly("buried", "returned");
    assertThat(holdfast.waiting("saved", String.class)).hasSameElementsAs(customers());
  }

  @Test
  void drainRunsTheJobsThatListenersAddInTransactions() {
    jobs.enqueue("countdown", 3);
    holdfast.drain(new DrainOptions().advance(false));
    assertThat(holdfast.waiting("countdown", Integer.class)).containsExactly(2);
    holdfast.advance(Duration.ofHours(1));
    holdfast.drain(new DrainOptions().advance(false));
    assertThat(SEEN).containsExactly(3, 2);
    holdfast.drain();
    assertThat(SEEN).containsExactly(3, 2, 1, 0);
  }

  @Test
  void traceReachesTheListenerAndMetersCountIt(@Autowired ObservationRegistry observations,
      @Autowired Tracer tracer, @Autowired MeterRegistry meters) {
    String trace = Observation.createNotStarted("request", observations).observe(() -> {
      jpa.executeWithoutResult(transaction -> jobs.enqueue("observed", "outbox"));
      jobs.enqueue("observed", "direct");
      client.enqueue("observed", "client");
      return tracer.currentSpan().context().traceId();
    });
    assertThat(holdfast.drain().done()).isEqualTo(3);
    assertThat(trace).matches(".*[1-9a-f].*");
    assertThat(SEEN).hasSize(12).containsOnly(List.of(true, "observed", trace));
    for (String outbox : List.of("true", "false")) {
      assertThat(meters.get("holdfast.enqueue").tags("queue", "observed", "outbox", outbox)
          .timer().count()).isEqualTo(1);
    }
    Map.of("none", 6L, "ArithmeticException", 3L, "Verdict", 3L).forEach((error, count) ->
        assertThat(meters.get("holdfast.process").tags("queue", "observed", "error", error)
            .timer().count()).isEqualTo(count));
    Map.of("returned", 3, "failed", 6, "done", 3).forEach((ending, count) ->
        await().ignoreExceptions().until(() -> meters.get("holdfast.worker.jobs")
            .tags("queue", "observed", "ending", ending).counter().count() == count));
  }
}
