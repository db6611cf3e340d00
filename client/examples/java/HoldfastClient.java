import static java.util.concurrent.TimeUnit.MILLISECONDS;

import com.google.protobuf.Duration;
import io.grpc.ChannelCredentials;
import io.grpc.Grpc;
import io.grpc.InsecureChannelCredentials;
import io.grpc.ManagedChannel;
import io.grpc.Metadata;
import io.grpc.StatusRuntimeException;
import io.grpc.protobuf.StatusProto;
import io.grpc.stub.MetadataUtils;
import io.holdfast.v1.*;
import io.holdfast.v1.HoldfastGrpc.HoldfastBlockingStub;
import java.lang.management.ManagementFactory;
import java.util.ArrayList;
import java.util.Collections;
import java.util.List;
import java.util.UUID;
import java.util.concurrent.Callable;
import java.util.concurrent.ExecutionException;
import java.util.concurrent.ExecutorService;
import java.util.concurrent.Executors;
import java.util.concurrent.Future;
import java.util.concurrent.Phaser;
import java.util.concurrent.atomic.AtomicInteger;
import java.util.function.BooleanSupplier;
import java.util.function.Function;
import java.util.logging.Logger;

/** A Holdfast producer and worker. Copy this file into your program. Thread-safe. */
public final class HoldfastClient implements AutoCloseable {
  /** Does one job. An exception fails the job. */
  public interface Handler {
    void handle(Job job, BooleanSupplier leaseLost) throws Exception;
  }

  private static final long RETRY_FOR_MS = 20_000; // longer than an election
  private static final long ATTEMPT_MS = 3_000; // then the next node gets the call
  private static final long RESERVE_WAIT_S = 2; // also how long an idle worker takes to stop
  private static final long RETRY_PAUSE_MS = 100;
  private static final Logger LOG = Logger.getLogger("holdfast");
  private static final String NAME = ManagementFactory.getRuntimeMXBean().getName();

  private final List<ManagedChannel> nodes = new ArrayList<>();
  private final AtomicInteger current = new AtomicInteger();
  private final ExecutorService threads = Executors.newCachedThreadPool();
  private final Phaser working = new Phaser(1);
  private volatile boolean stopping;

  /** Takes "HOST:PORT,HOST:PORT" and a token, which may be null. */
  public HoldfastClient(String endpoints, String token) {
    this(endpoints, token, InsecureChannelCredentials.create());
  }

  /** For TLS, pass TlsChannelCredentials. */
  public HoldfastClient(String endpoints, String token, ChannelCredentials credentials) {
    var headers = new Metadata();
    if (token != null && !token.isBlank()) {
      var key = Metadata.Key.of("authorization", Metadata.ASCII_STRING_MARSHALLER);
      headers.put(key, "Bearer " + token.strip());
    }
    for (String endpoint : endpoints.split(",")) {
      nodes.add(
          Grpc.newChannelBuilder(endpoint.strip(), credentials)
              .maxInboundMessageSize(128 << 20)
              .intercept(MetadataUtils.newAttachHeadersInterceptor(headers))
              .build());
    }
  }

  /** Returns the job's id once the job is on stable storage. */
  public long enqueue(String queue, JobSpec.Builder job) throws InterruptedException {
    var request = EnqueueRequest.newBuilder().setQueue(queue).addJobs(job).setRequestId(newId());
    var result = call(ATTEMPT_MS, node -> node.enqueue(request.build())).getResults(0);
    if (result.hasError()) {
      throw StatusProto.toStatusRuntimeException(result.getError());
    }
    return result.getJobId();
  }

  /** Handles jobs until {@link #close}, or until the server refuses the worker. */
  public void work(String queue, int concurrency, Handler handler)
      throws InterruptedException, ExecutionException {
    Callable<Void> loop =
        () -> {
          try {
            while (!stopping) {
              workOnce(queue, handler);
            }
            return null;
          } finally {
            stopping = true;
          }
        };
    working.register();
    try {
      for (Future<Void> result : threads.invokeAll(Collections.nCopies(concurrency, loop))) {
        result.get();
      }
    } finally {
      working.arriveAndDeregister();
    }
  }

  /** Takes no more jobs, waits for the running ones, and disconnects. */
  @Override
  public synchronized void close() {
    stopping = true;
    working.arriveAndAwaitAdvance();
    threads.shutdownNow();
    nodes.forEach(ManagedChannel::shutdownNow);
  }

  private void workOnce(String queue, Handler handler) throws InterruptedException {
    var request =
        ReserveRequest.newBuilder()
            .addQueues(queue)
            .setWait(Duration.newBuilder().setSeconds(RESERVE_WAIT_S))
            .setWorker(WorkerIdentity.newBuilder().setName(NAME))
            .setRequestId(newId())
            .build();
    try {
      var reserved = call(RESERVE_WAIT_S * 1000 + ATTEMPT_MS, node -> node.reserve(request));
      for (Job job : reserved.getJobsList()) {
        Future<Void> renewal = threads.submit(() -> renew(job));
        try {
          run(job, handler, renewal::isDone);
        } finally {
          renewal.cancel(true);
        }
      }
    } catch (StatusRuntimeException error) {
      if (!isTemporary(error)) {
        throw error;
      }
      LOG.warning(error.getMessage());
    }
  }

  private void run(Job job, Handler handler, BooleanSupplier lost) throws InterruptedException {
    try {
      handler.handle(job, lost);
    } catch (Exception error) {
      var failure =
          FailureReport.newBuilder()
              .setType(error.getClass().getName())
              .setMessage(String.valueOf(error.getMessage()))
              .setWorker(NAME);
      var release =
          ReleaseRequest.newBuilder()
              .addLeases(job.getLease())
              .setMode(ReleaseMode.RELEASE_MODE_FAIL)
              .setFailure(failure)
              .setRequestId(newId());
      call(ATTEMPT_MS, node -> node.release(release.build()));
      return;
    }
    var delete = DeleteRequest.newBuilder().addLeases(job.getLease()).build();
    call(ATTEMPT_MS, node -> node.delete(delete));
  }

  /** Returns when the lease is lost. */
  private Void renew(Job job) throws InterruptedException {
    Duration lease = job.getLeaseDuration();
    long intervalMs = (lease.getSeconds() * 1000 + lease.getNanos() / 1_000_000) / 3;
    var request = TouchRequest.newBuilder().addLeases(job.getLease()).build();
    for (long renewed = nowMs(); nowMs() - renewed < 3 * intervalMs; ) {
      Thread.sleep(intervalMs);
      try {
        var response = call(Math.min(intervalMs, ATTEMPT_MS), node -> node.touch(request));
        if (response.getResults(0).hasError()) {
          break;
        }
        renewed = nowMs();
      } catch (StatusRuntimeException error) {
        LOG.warning(error.getMessage());
      }
    }
    return null;
  }

  /** Repeats a request at one node after another. Its request id makes that safe. */
  private <T> T call(long timeoutMs, Function<HoldfastBlockingStub, T> method)
      throws InterruptedException {
    for (long start = nowMs(); ; ) {
      int node = current.get();
      try {
        var stub = HoldfastGrpc.newBlockingStub(nodes.get(node));
        return method.apply(stub.withDeadlineAfter(timeoutMs, MILLISECONDS));
      } catch (StatusRuntimeException error) {
        if (!isTemporary(error) || nowMs() - start > RETRY_FOR_MS) {
          throw error;
        }
        Thread.sleep(RETRY_PAUSE_MS);
        nodes.get(node).resetConnectBackoff(); // gRPC would wait for up to two minutes
        current.compareAndSet(node, (node + 1) % nodes.size());
      }
    }
  }

  private static boolean isTemporary(StatusRuntimeException error) {
    return switch (error.getStatus().getCode()) {
      case UNAVAILABLE, UNKNOWN, CANCELLED, DEADLINE_EXCEEDED -> true;
      case RESOURCE_EXHAUSTED, INTERNAL, DATA_LOSS -> true;
      default -> false;
    };
  }

  private static String newId() {
    return UUID.randomUUID().toString();
  }

  private static long nowMs() {
    return System.nanoTime() / 1_000_000;
  }
}
