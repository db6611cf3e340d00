package io.holdfast;

import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertNotEquals;
import static org.junit.jupiter.api.Assertions.assertThrows;
import static org.junit.jupiter.api.Assertions.assertTrue;

import io.holdfast.manage.v1.ManageGrpc;
import io.holdfast.manage.v1.WhyRequest;
import io.holdfast.manage.v1.WhyResponse;
import io.opentelemetry.api.OpenTelemetry;
import io.opentelemetry.api.trace.Span;
import io.opentelemetry.api.trace.StatusCode;
import io.opentelemetry.context.Scope;
import io.opentelemetry.sdk.testing.junit5.OpenTelemetryExtension;
import java.io.IOException;
import java.time.Duration;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.List;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CopyOnWriteArrayList;
import java.util.stream.Stream;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.extension.RegisterExtension;

/** Runs the examples of docs/java.md. tests/clients/java checks that the page quotes them. */
class ManualTest extends WithWarnings {
  @RegisterExtension
  static final OpenTelemetryExtension TELEMETRY = OpenTelemetryExtension.create();

  record Mail(String to) {}

  record Report(String kind, int pages) {}

  record Page(String url, String text) {}

  record Clip(String video, int size) {}

  private final List<Page> inserted = new CopyOnWriteArrayList<>();

  @BeforeEach
  void rejectWarnings() {
    hf.close();
    hf = strict().build();
  }

  @AfterEach
  void checkLog() {
    expectNoWarning();
  }

  @Test
  void addingJobs() {
    var later = NewJob.of(new Mail("anna")).delay(Duration.ofHours(1)).dedupKey("welcome-17");
    long id = hf.enqueue("welcome", later).id();
    CompletableFuture<Enqueued> sent = hf.enqueueAsync("welcome", new Mail("ben"));
    List<Enqueued> all = hf.enqueueAll("welcome", List.of(later, new Mail("cleo")));
    long bensId = sent.join().id(); // throws if the enqueue failed

    assertEquals(new Enqueued(id, true), all.get(0));
    assertEquals(new Mail("ben"), hf.getJob(bensId, Mail.class).data());
  }

  @Test
  void verdictsAndResults() {
    Worker worker = Worker.builder(hf).on("reports", Report.class, job -> {
      switch (job.data().kind()) {
        case "unknown" -> throw Verdict.bury("nobody can make this report");
        case "early" -> throw Verdict.snooze(Duration.ofMinutes(10));
        case "busy" -> throw Verdict.retry("HTTP 429").holdGroup(Duration.ofSeconds(30));
        default -> job.progress(0.5, "half done");
      }
      job.followUp("mail", new Mail("anna")); // added only if this job succeeds
      return job.data().pages();
    }).build().start();

    var report = new Report("sales", 3);
    int pages = hf.enqueueAndWait("reports", report, Integer.class, Duration.ofMinutes(1));

    assertEquals(3, pages);
    hf.enqueueAll(
        "reports", Stream.of("unknown", "early", "busy").map(kind -> new Report(kind, 0)).toList());
    await(() -> Stream.of(Ending.BURIED, Ending.RETURNED, Ending.FAILED)
        .allMatch(ending -> worker.status().ended().get(ending) > 0));
  }

  @Test
  void asynchronousHandler() {
    Worker.builder(hf)
        .on("news", String[].class, job -> Arrays.stream(job.data()).map(this::sendAsync).toList())
        .build()
        .start();

    var sent = hf.enqueueAndWait("news", List.of("anna", "ben"), List.class, PATIENCE);
    assertEquals(List.of("sent to anna", "sent to ben"), sent);
  }

  private CompletableFuture<String> sendAsync(String to) {
    return CompletableFuture.supplyAsync(() -> "sent to " + to);
  }

  @Test
  void typedQueueAndOwnConcurrency() {
    TypedQueue<Mail> letters = hf.queue("letters", Mail.class);
    letters.enqueue(new Mail("anna"), job -> job.group("tenant-7"));
    Worker.builder(hf).on(letters, job -> sendAsync(job.data().to())).build().start();

    Worker.builder(hf)
        .on("alerts", Mail.class, job -> sendAsync(job.data().to()))
        .on("films", String.class, job -> sizesOf(job.data()))
        .concurrency("films", 2)
        .build()
        .start();

    await(() -> letters.info().counts().totalDeleted() == 1);
    assertEquals(720, hf.enqueueAndWait("films", "f", int[].class, PATIENCE)[1]);
  }

  @Test
  void readingRetryingAndReserving() {
    hf.enqueue("bills", new Mail("anna"));
    hf.queue("bills", Mail.class).reserve(PATIENCE).orElseThrow().bury("timeout");

    TypedQueue<Mail> bills = hf.queue("bills", Mail.class);
    long buried = bills.info().counts().buried();
    List<String> errors = bills.listJobs(JobQuery.buried())
        .flatMap(job -> job.details().failureRecords().stream())
        .map(JobInfo.Failure::message)
        .toList();

    Task task = hf.queue("bills").retryJobs(JobQuery.buried().errorContains("timeout"));
    long retried = hf.waitForTask(task, Duration.ofMinutes(5)).changed();

    hf.queue("bills", Mail.class).reserve(Duration.ofSeconds(5)).ifPresent(job -> {
      sendAsync(job.data().to()).join();
      job.delete();
    });

    assertEquals(List.of(1L, List.of("timeout"), 1L), List.of(buried, errors, retried));
    assertEquals(1, bills.info().counts().totalDeleted());
  }

  @Test
  void pushQueue() throws IOException {
    try (var pushing = TemporaryNode.start("--push-allow=127.0.0.1/32")) {
      Client hf = pushing.client();
      String url = "http://" + pushing.endpoint() + "/hook";
      hf.queue("signups")
          .updatePush(push -> push.subscribers(Subscription.url(url)).concurrency(4));
      assertEquals(4, hf.queue("signups").getPush().orElseThrow().concurrency());
    }
  }

  @Test
  void unitTest() {
    Job<Mail> job = Job.forTest(new Mail("anna"), facts -> facts.attempt(3));
    welcome(job);
    assertEquals(List.of(new Mail("anna")), job.followUpsTo("tips", Mail.class));
  }

  private static void welcome(Job<Mail> job) {
    job.followUp("tips", job.data());
  }

  @Test
  void handlerForManyJobs() {
    hf.enqueueAll("index", List.of(new Page("/a", ""), new Page("/b", "text")));
    Worker.builder(hf)
        .onJobs("index", Page.class, jobs -> {
          var pages = new ArrayList<Page>();
          for (Job<Page> job : jobs) {
            if (job.data().text().isEmpty()) {
              job.log("no text at " + job.data().url());
              job.fail(Verdict.bury("the page is empty")); // only this job
            } else {
              pages.add(job.data());
            }
          }
          insertAll(pages);
        })
        .maxJobs("index", 500)
        .maxWait("index", Duration.ofMillis(200))
        .build()
        .start();

    await(() -> hf.getQueue("index").getCounts().getBuried() == 1 && !inserted.isEmpty());
    assertEquals(List.of(new Page("/b", "text")), inserted);
  }

  private void insertAll(List<Page> pages) {
    inserted.addAll(pages);
  }

  @Test
  void callWithManyJobsHasOneSpanThatLinksToTheirProducers() {
    OpenTelemetry telemetry = TELEMETRY.getOpenTelemetry();
    Span producer = telemetry.getTracer("test").spanBuilder("request").startSpan();
    try (Client traced = Client.builder(node.endpoint()).instrument(new Tracing(telemetry)).build();
        Scope scope = producer.makeCurrent()) {
      traced.enqueueAll(queue, List.of("a", "b"));
      Worker.builder(traced).onJobs(queue, String.class, jobs -> {}).maxJobs(queue, 2)
          .build().start();
      await(() -> counts().getTotalDeleted() == 2);
    }
    assertEquals(1, TELEMETRY.getSpans().size());
    assertEquals(List.of(producer.getSpanContext().getSpanId()), TELEMETRY.getSpans().get(0)
        .getLinks().stream().map(link -> link.getSpanContext().getSpanId()).distinct().toList());
  }

  @Test
  void workflow() {
    Worker.builder(hf).on("video", String.class, job -> {
      int[] sizes = job.step("probe", int[].class, () -> sizesOf(job.data()));
      var clips = Arrays.stream(sizes).mapToObj(size -> new Clip(job.data(), size)).toList();
      List<String> files = job.map("transcode", clips, String.class).result();
      boolean approved = job.receive("approval", Boolean.class, Duration.ofDays(3)).result();
      return approved ? job.call("publish", files, String.class).result() : null;
    }).build().start();

    Worker.builder(hf)
        .on("transcode", Clip.class, job -> job.data().video() + job.data().size())
        .on("publish", String[].class, job -> String.join("+", job.data()))
        .build().start();
    long videoId = hf.enqueue("video", NewJob.of("v").keepFinished(PATIENCE)).id();
    hf.send(JobMessage.of("approval", true).to(videoId));
    assertEquals("v480+v720", hf.result(videoId, String.class, PATIENCE).join());
  }

  private static int[] sizesOf(String video) {
    return new int[] {480, 720};
  }

  @Test
  void suspensionIsNoErrorAndChildContinuesTheTrace() {
    var tracing = new Tracing(TELEMETRY.getOpenTelemetry());
    try (Client traced = Client.builder(node.endpoint()).instrument(tracing).build()) {
      Worker.builder(traced).on(queue, Integer.class,
          job -> job.data() == 0 ? 7 : job.call(queue, 0, Integer.class).future()).build().start();
      assertEquals(7, traced.enqueueAndWait(queue, 1, Integer.class, PATIENCE));
    }
    var spans = TELEMETRY.getSpans();
    assertEquals(StatusCode.UNSET, spans.get(0).getStatus().getStatusCode());
    assertEquals(spans.get(0).getSpanId(), spans.get(1).getParentSpanId());
  }

  @Test
  void keysGroupsAndTopics() {
    hf.enqueue("invoices", NewJob.of(new Mail("anna")).dedupKey("invoice-17"));
    Job<Mail> job = hf.getJobByKey("invoices", "invoice-17", Mail.class);
    var sent = hf.resultByKey("invoices", "invoice-17", String.class, Duration.ofMinutes(1));
    boolean cancelled = hf.cancelJobByKey("invoices", "invoice-17");

    hf.updateGroup("sync", "tenant-42", g -> g.maxReserved(20).maxRate(50, Duration.ofSeconds(1)));
    hf.pauseGroup("sync", "tenant-7");

    hf.subscribe("orders",
        Subscription.queue("billing").match("type", "paid").matchPrefix("type", "refund."));
    hf.unsubscribe("orders", "billing");

    assertEquals(new Mail("anna"), job.data());
    assertTrue(cancelled);
    assertThrows(WaitException.class, () -> Futures.await(sent));
    assertEquals(2, hf.getQueue("sync").getCounts().getOverriddenGroups());
  }

  @Test
  void batchesSchedulesAndOtherCalls() {
    Batch batch = hf.batch("resize", "album-7").onSuccess("mail", new Mail("anna"));
    batch.addAll(List.of("a.jpg", "b.jpg"));
    batch.close();

    hf.schedule("backups", "nightly").cron("0 3 * * *", "Europe/Berlin").put("all");
    hf.updateQueue("resize", q -> q.getRetryPolicyBuilder().setMaxAttempts(5));

    hf.queue("resize").pause();

    var why = WhyRequest.newBuilder().setQueue("resize").build();
    WhyResponse causes = hf.call(ManageGrpc.getWhyMethod(), why);

    assertEquals(2, batch.info().getPending());
    assertEquals("0 3 * * *", hf.schedule("backups", "nightly").info().getTiming().getCron());
    assertTrue(causes.toString().contains("paused"), causes.toString());
  }

  @Test
  void firstAttemptContinuesTheTraceAndRetryLinksToIt() {
    OpenTelemetry openTelemetry = TELEMETRY.getOpenTelemetry();
    String endpoints = node.endpoint();
    Span producer = openTelemetry.getTracer("test").spanBuilder("request").startSpan();
    Client hf = Client.builder(endpoints).instrument(new Tracing(openTelemetry)).build();
    try (hf; Scope scope = producer.makeCurrent()) {
      Worker.builder(hf).on(queue, String.class,
          job -> job.attempt() == 1 ? Verdict.retry("once") : job.attributes().get("traceparent"))
          .build().start();
      String header = hf.enqueueAndWait(queue, "x", String.class, PATIENCE);
      assertTrue(header.contains(producer.getSpanContext().getTraceId()), header);
    }
    var first = TELEMETRY.getSpans().get(0);
    var retry = TELEMETRY.getSpans().get(1);
    assertEquals("process " + queue, first.getName());
    assertEquals(StatusCode.ERROR, first.getStatus().getStatusCode());
    assertEquals(producer.getSpanContext().getSpanId(), first.getParentSpanId());
    assertNotEquals(first.getTraceId(), retry.getTraceId());
    assertEquals(first.getParentSpanId(), retry.getLinks().get(0).getSpanContext().getSpanId());
  }

  @Test
  void temporaryNode() throws IOException {
    try (var node = TemporaryNode.startWithClock()) {
      Client hf = node.client();
      hf.enqueue("mail", NewJob.of(new Mail("anna")).delay(Duration.ofDays(1)));
      Worker worker = Worker.builder(hf).on("mail", Mail.class, job -> job.data().to()).build();
      assertEquals(1, node.drain(worker).done());
    }
  }
}
