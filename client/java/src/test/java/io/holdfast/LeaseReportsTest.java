package io.holdfast;

import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertTrue;

import io.grpc.Status;
import io.holdfast.v1.Lease;
import io.holdfast.v1.ReportLeasesRequest;
import io.holdfast.v1.WorkResponse;
import java.io.IOException;
import java.time.Duration;
import java.util.List;
import java.util.Set;
import java.util.concurrent.CopyOnWriteArrayList;
import java.util.concurrent.CountDownLatch;
import java.util.stream.Collectors;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Test;

/** After a broken stream, the jobs that never arrived return, and the others keep their leases. */
class LeaseReportsTest extends WithNode {
  private static final Status OUTAGE = FaultyProxy.ofNode(Status.UNAVAILABLE, "NODE_UNAVAILABLE");

  private final List<String> started = new CopyOnWriteArrayList<>();
  private final CountDownLatch gate = new CountDownLatch(1);
  private FaultyProxy proxy;
  private Client client;

  @BeforeEach
  void startProxy() throws IOException {
    proxy = new FaultyProxy(node.endpoint());
    client = Client.builder(proxy.endpoint()).timeout(PATIENCE).build();
    hf.updateQueue(queue, q -> q.setDefaultLease(Times.toProto(Duration.ofHours(1))));
  }

  @AfterEach
  void stopProxy() {
    gate.countDown();
    proxy.fault = (method, number) -> null;
    client.close();
    proxy.close();
  }

  @Test
  void lostJobReturnsWhileReceivedJobsKeepTheirLeases() {
    Worker worker = start(builder().concurrency(1).prefetch(3));
    hf.enqueue(queue, "done");
    await(() -> worker.status().ended().get(Ending.DONE) == 1);
    proxy.fault = (method, number) -> method.equals("Delete") ? OUTAGE
        : method.equals("ReportLeases") && number <= 3 ? OUTAGE : null;
    Set<Long> received = hf.enqueueAll(queue, List.of("unsettled", "running", "prefetched"))
        .stream().map(Enqueued::id).collect(Collectors.toSet());
    await(() -> started.size() == 3 && counts().getReserved() == 3);
    loseJob();
    proxy.breakStreams();

    await(() -> !reports().isEmpty());
    assertEquals(received,
        reports().get(0).getLeasesList().stream().map(Lease::getJobId).collect(Collectors.toSet()));
    gate.countDown();
    await(() -> started.size() == 5);
    proxy.fault = (method, number) -> null;
    await(() -> worker.status().ended().get(Ending.DONE) == 5);
    assertEquals(List.of("done 1", "unsettled 1", "running 1", "prefetched 1", "lost 1"), started);
  }

  @Test
  void leaseIsReportedAlthoughItsSettlementHasFailedForGood() {
    Status refusal = FaultyProxy.ofNode(Status.INTERNAL, "INTERNAL_ERROR");
    proxy.fault = (method, number) -> method.equals("Delete") ? refusal : null;
    Worker worker = start(builder());
    long id = hf.enqueue(queue, "unsettled").id();
    await(() -> worker.status().ended().get(Ending.LOST) == 1);
    loseJob();
    proxy.breakStreams();
    await(() -> started.contains("lost 1"));
    assertEquals(List.of(id),
        reports().get(0).getLeasesList().stream().map(Lease::getJobId).toList());
    assertEquals(List.of("unsettled 1", "lost 1"), started);
  }

  @Test
  void orderlyCloseAndStreamWithReleaseAreNotReported() {
    start(builder()).close();
    Worker releasing = start(builder().releaseOnDisconnect());
    proxy.breakStreams();
    await(() -> proxy.calls("Work") == 3);
    releasing.close();
    assertEquals(0, proxy.calls("ReportLeases"));
  }

  @Test
  void tooManyLeasesAreNeverReportedInPart() {
    var received = new ReceivedLeases();
    for (int id = 1; id <= ReceivedLeases.LEASES_MAX; id++) {
      received.add(Lease.newBuilder().setJobId(id).build());
    }
    assertEquals(ReceivedLeases.LEASES_MAX, received.all().orElseThrow().size());
    received.add(Lease.getDefaultInstance());
    received.ended(Lease.newBuilder().setJobId(1).build());
    assertTrue(received.all().isEmpty());
  }

  private WorkerBuilder builder() {
    return Worker.builder(client).on(queue, String.class, job -> {
      started.add(job.data() + " " + job.attempt());
      if (job.data().equals("running")) {
        gate.await();
      }
    });
  }

  private static Worker start(WorkerBuilder builder) {
    Worker worker = builder.build().start();
    await(() -> worker.status().connected());
    return worker;
  }

  /** Adds a job whose hand-out ends at the proxy. */
  private void loseJob() {
    var lost = new CountDownLatch(1);
    proxy.rewrite = response -> {
      if (lost.getCount() == 1 && response instanceof WorkResponse work && work.getJobsList()
          .stream().anyMatch(job -> job.getBody().toStringUtf8().contains("lost"))) {
        lost.countDown();
        return null;
      }
      return response;
    };
    hf.enqueue(queue, "lost");
    await(() -> lost.getCount() == 0);
  }

  private List<ReportLeasesRequest> reports() {
    return proxy.requests.stream().filter(ReportLeasesRequest.class::isInstance)
        .map(ReportLeasesRequest.class::cast).toList();
  }
}
