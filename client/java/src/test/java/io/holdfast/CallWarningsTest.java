package io.holdfast;

import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertThrows;
import static org.junit.jupiter.api.Assertions.assertTrue;

import io.holdfast.v1.CallWarning;
import io.holdfast.v1.CancelMode;
import io.holdfast.v1.ClusterView;
import io.holdfast.v1.DedupScope;
import io.holdfast.v1.Queue;
import io.holdfast.v1.RetryPolicy;
import java.io.IOException;
import java.nio.charset.StandardCharsets;
import java.time.Duration;
import java.util.List;
import java.util.Map;
import java.util.concurrent.atomic.AtomicBoolean;
import java.util.stream.IntStream;
import org.junit.jupiter.api.Test;

/** The warnings of a client's calls. The conformance suite has the rules for all libraries. */
class CallWarningsTest extends WithWarnings {
  private static final NewJob DOOMED =
      NewJob.of("x").delay(Duration.ofHours(2)).ttl(Duration.ofHours(1));

  /** A program that ends right after a call with a warning. */
  public static void main(String[] args) {
    Client client = Client.builder(args[0]).build();
    client.updateQueue("short", options -> options.setGroupRuns(true));
    client.enqueue("short", "without a group");
  }

  @Test
  void warningIsVisibleWithoutALoggingProvider() throws IOException {
    Process program = new ProcessBuilder(System.getProperty("java.home") + "/bin/java",
        "-Dslf4j.provider=org.slf4j.helpers.NOP_FallbackServiceProvider",
        "-cp", System.getProperty("java.class.path"), getClass().getName(), node.endpoint())
        .start();
    String printed = new String(program.getErrorStream().readAllBytes(), StandardCharsets.UTF_8);
    assertTrue(printed.contains("holdfast: warning: queue short: "), printed);
  }

  @Test
  void rejectionSparesTheOtherCallersOfAMessage() {
    try (Client client = strict().build()) {
      var answers = IntStream.range(0, 40)
          .mapToObj(n -> client.enqueueAsync(queue, n % 10 == 5 ? DOOMED : n)).toList();
      expectReason("WARNING_REJECTED", () -> client.enqueueAll(queue, List.of(-1, DOOMED, -2)));
      var error = expectReason("WARNING_REJECTED", () -> Futures.await(answers.get(15)));
      assertTrue(error.outcomeKnown() && !error.retryable());
      assertEquals(IntStream.range(0, 40).filter(n -> n % 10 != 5).boxed().toList(),
          hf.queue(queue, Integer.class).listJobs(JobQuery.ready()).map(Job::data).toList());
      assertEquals(0, counts().getDelayed());
    }
  }

  @Test
  void settingsTakePrecedenceOverTheVariables() {
    ClientBuilder builder = Client.fromEnvironment(Map.of("HOLDFAST_ENDPOINT", node.endpoint(),
        "HOLDFAST_WARNINGS", " Error", "HOLDFAST_SILENCE_WARNINGS", "later, DELAY_BEYOND_TTL,"));
    try (Client silent = builder.build();
        Client rejecting = builder.silenceWarnings().build();
        Client guarded = builder.warnings(WarningMode.WARN).build();
        Client accepting = builder.accept("delay_beyond_ttl").build()) {
      silent.enqueue(queue, DOOMED);
      expectReason("WARNING_REJECTED", () -> rejecting.enqueue(queue, DOOMED));
      expectReason("WARNING_REJECTED", () -> guarded.enqueue(queue, DOOMED));
      accepting.enqueue(queue, DOOMED);
      expectNoWarning();
      assertEquals(2, counts().getDelayed());
    }
    var error = assertThrows(IllegalArgumentException.class,
        () -> Client.fromEnvironment(Map.of("HOLDFAST_WARNINGS", "off")).build());
    assertTrue(error.getMessage().contains("warn or error"), error.getMessage());
  }

  @Test
  void logHasBoundsAndShowsUnknownCodes() {
    for (int n = 0; n < 250; n++) {
      var warning = CallWarning.newBuilder().setMessage("Two\nlines.").setQueue("q" + n);
      hf.calls.warnings.log(
          List.of(warning.setCode("same").build(), warning.setCode("code_" + n).build()));
    }
    assertEquals(100, log.with("Two lines. [same]").size());
    assertEquals(199, log.with("Two lines. [code_").size());
    assertEquals(2, log.with("not shown").size());
  }

  @Test
  void statusTextsAreNoWarningsOfTheCall() {
    assertEquals(List.of(), ResponseWarnings.of(ClusterView.newBuilder().addWarnings("x").build()));
  }

  @Test
  void unsetBackoffInheritsAndZeroDoesNot() {
    Queue changed = hf.updateQueue(
        queue, options -> options.setRetryPolicy(RetryPolicy.newBuilder().setMaxAttempts(5)));
    assertEquals(1, changed.getRetryPolicy().getBackoffMin().getSeconds());
    hf.updateQueue(queue,
        options -> options.getRetryPolicyBuilder().setBackoffMin(Times.toProto(Duration.ZERO)));
    changed = hf.updateQueue(queue, options -> options.getRetryPolicyBuilder().setMaxAttempts(3));
    assertEquals(0, changed.getRetryPolicy().getBackoffMin().getSeconds());
  }

  @Test
  void cancelModeAutoReadsBackAsTheDefault() {
    hf.updateQueue(queue, options -> options.setCancelMode(CancelMode.CANCEL_MODE_WAIT));
    hf.updateQueue(queue, options -> options.setCancelMode(CancelMode.CANCEL_MODE_AUTO));
    assertEquals(CancelMode.CANCEL_MODE_UNSPECIFIED, hf.getQueue(queue).getCancelMode());
  }

  @Test
  void updateWithLabelsCreatesItsQueue() {
    Queue created = hf.updateQueue(queue, options -> options.putLabels("a", "b").setMaxReserved(3));
    assertEquals(Map.of("a", "b"), created.getLabelsMap());
    assertEquals(3, created.getMaxReserved());
  }

  @Test
  void longerTtlReachesWaitingJobsAndAShorterOneOnlyOnRequest() {
    hf.updateQueue(queue, options -> options.getTtlBuilder().setSeconds(3600));
    long id = hf.enqueue(queue, "x").id();
    long first = expiry(id);
    hf.updateQueue(queue, options -> options.getTtlBuilder().setSeconds(86400));
    await(() -> expiry(id) - first > 80000);
    hf.updateQueue(
        queue, options -> options.getTtlBuilder().setSeconds(1800), TtlChange.RETROACTIVE);
    await(() -> expiry(id) < first);
    expectNoWarning();
  }

  @Test
  void kickReportsTheDoublesThatItSkips() {
    TypedQueue<String> jobs = hf.queue(queue, String.class);
    for (String key : List.of("taken", "free")) {
      jobs.enqueue(key, job -> job.dedupKey(key).dedupWindow(Duration.ofMillis(1)));
      jobs.reserve(PATIENCE).orElseThrow().bury("bad");
    }
    await(() -> !jobs.enqueue("rival", job -> job.dedupKey("taken")).duplicate());
    assertEquals(1, jobs.kick(5));
    assertEquals(1, counts().getBuried());
    assertEquals(1, log.with("1 job stays buried.").size());
  }

  @Test
  void enqueueInAnOpenTransactionIsRejectedBeforeItIsSent() {
    var open = new AtomicBoolean();
    try (Client client = strict().transactionCheck(open::get).build()) {
      client.enqueue(queue, "outside");
      open.set(true);
      expectReason("WARNING_REJECTED", () -> client.enqueue(queue, "inside"));
      assertTrue(client.enqueueAsync(queue, "inside").isCompletedExceptionally());
      worker(Job::data).build().start();
      assertEquals("awaited", client.enqueueAndWait(queue, "awaited", String.class, PATIENCE));
      assertEquals(2, counts().getTotalEnqueued());
    }
  }

  @Test
  void keyHasAScopeOnlyIfTheUserNamedOne() {
    NewJob job = NewJob.of("x").dedupKey("k").replacing();
    var specs = hf.payloads.specs(List.of(job, job.dedupScope(DedupScope.DEDUP_SCOPE_WINDOW)));
    assertEquals(DedupScope.DEDUP_SCOPE_UNSPECIFIED, specs.get(0).getDedupScope());
    assertEquals(List.of(false, true), specs.stream()
        .map(spec -> OutboxRows.toJson(queue, List.of(spec)).contains("\"window\"")).toList());
  }

  private long expiry(long id) {
    return hf.getJob(id, String.class).info().getExpireTime().getSeconds();
  }
}
