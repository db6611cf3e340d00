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
import java.io.PrintWriter;
import java.io.StringWriter;
import java.lang.management.ManagementFactory;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.Collections;
import java.util.List;
import java.util.Set;
import java.util.UUID;
import java.util.concurrent.Callable;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.ExecutionException;
import java.util.concurrent.ExecutorService;
import java.util.concurrent.Executors;
import java.util.concurrent.Future;
import java.util.concurrent.Phaser;
import java.util.concurrent.atomic.AtomicInteger;
import java.util.concurrent.atomic.AtomicReference;
import java.util.function.BooleanSupplier;
import java.util.function.Function;
import java.util.logging.Logger;

/** A Holdfast producer and worker. Copy this file into your program. Thread-safe. */
public final class HoldfastClient implements AutoCloseable {
  /**
   * Does one job. Anything that it throws fails the job. The job is deleted when it returns, so it
   * must wait for the futures that it starts. {@code leaseLost} also becomes true at the timeout.
   * The job is then retried, whatever the result.
   */
  public interface Handler {
    void handle(Job job, BooleanSupplier leaseLost) throws Exception;
  }

  private record Task(String queue, Handler handler, long timeoutMs, Set<Thread> stuck) {}

  private static final long RETRY_FOR_MS = 20_000; // longer than an election
  private static final long ATTEMPT_MS = 3_000; // then the next node gets the call
  private static final long RESERVE_WAIT_S = 2; // also how long an idle worker takes to stop
  private static final long RETRY_PAUSE_MS = 100;
  private static final long EXIT_CHECK_MS = 200;
  private static final int REPORT_CHARS_MAX = 8192; // the server keeps no more of a failure's text
  private static final int CAUSES_MAX = 10;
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
    var variables = System.getenv();
    boolean wantsTls =
        !variables.getOrDefault("HOLDFAST_USE_TLS", "").matches("(?i)|0|false|no|off")
            || !variables.getOrDefault("HOLDFAST_CA", "").isEmpty();
    if (wantsTls && token != null && !token.isBlank()) {
      throw new IllegalStateException(
          "HOLDFAST_USE_TLS or HOLDFAST_CA asks for TLS: pass TlsChannelCredentials");
    }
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
    return enqueueWithResult(queue, job).getJobId();
  }

  /** Like {@link #enqueue}, and also says whether the job was a duplicate. */
  public EnqueueResult enqueueWithResult(String queue, JobSpec.Builder job)
      throws InterruptedException {
    var request = EnqueueRequest.newBuilder().setQueue(queue).addJobs(job).setRequestId(newId());
    var result = call(ATTEMPT_MS, node -> node.enqueue(request.build())).getResults(0);
    if (result.hasError()) {
      throw StatusProto.toStatusRuntimeException(result.getError());
    }
    return result;
  }

  /** Handles jobs with a timeout of an hour. */
  public void work(String queue, int concurrency, Handler handler)
      throws InterruptedException, ExecutionException {
    work(queue, concurrency, java.time.Duration.ofHours(1), handler);
  }

  /**
   * Handles jobs until {@link #close}. Throws if the server refuses the worker, or if more than
   * {@code concurrency} handlers are still running after their timeout.
   */
  public void work(String queue, int concurrency, java.time.Duration timeout, Handler handler)
      throws InterruptedException, ExecutionException {
    if (concurrency < 1 || timeout.toMillis() < 1) {
      throw new IllegalArgumentException("concurrency and timeout must be positive");
    }
    var task = new Task(queue, handler, timeout.toMillis(), ConcurrentHashMap.newKeySet());
    Callable<Void> loop =
        () -> {
          try {
            while (!stopping) {
              task.stuck.removeIf(thread -> !thread.isAlive());
              if (task.stuck.size() > concurrency) {
                throw new IllegalStateException(
                    task.stuck.size() + " handlers are stuck; restart the worker");
              }
              workOnce(task);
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

  private void workOnce(Task task) throws InterruptedException {
    var request =
        ReserveRequest.newBuilder()
            .addQueues(task.queue)
            .setWait(Duration.newBuilder().setSeconds(RESERVE_WAIT_S))
            .setWorker(WorkerIdentity.newBuilder().setName(NAME))
            .setRequestId(newId())
            .build();
    try {
      var reserved = call(RESERVE_WAIT_S * 1000 + ATTEMPT_MS, node -> node.reserve(request));
      for (Job job : reserved.getJobsList()) {
        Future<Void> renewal = threads.submit(() -> renew(job));
        try {
          settle(job, run(job, task, renewal::isDone), renewal.isDone());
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

  /** Returns null if the handler succeeds in time. Abandons a handler that times out. */
  private FailureReport run(Job job, Task task, BooleanSupplier lost)
      throws InterruptedException {
    var outcome = new AtomicReference<>(report("Error", "the handler did not return", ""));
    Runnable handle =
        () -> {
          try {
            task.handler.handle(job, lost);
            outcome.set(null);
          } catch (Throwable error) {
            outcome.set(report(error));
          }
        };
    var thread = new Thread(handle, "holdfast-job-" + job.getId());
    thread.setDaemon(true); // An abandoned handler must not keep the JVM alive.
    thread.start();
    for (long start = nowMs(); nowMs() - start < task.timeoutMs; ) {
      thread.join(Math.min(EXIT_CHECK_MS, task.timeoutMs));
      if (!thread.isAlive()) {
        return outcome.get();
      }
      // System.exit waits for the shutdown hooks, and close() in a hook waits for this job.
      if (stopping && Arrays.stream(thread.getStackTrace()).anyMatch(HoldfastClient::isExit)) {
        return report("Exit", "the handler called System.exit", "");
      }
    }
    LOG.warning("job " + job.getId() + " timed out after " + task.timeoutMs + " ms");
    task.stuck.add(thread);
    thread.interrupt();
    return report("Timeout", "the job ran longer than " + task.timeoutMs + " ms", "");
  }

  private static boolean isExit(StackTraceElement frame) {
    return frame.getClassName().equals("java.lang.Runtime") && frame.getMethodName().equals("exit");
  }

  private static FailureReport report(Throwable error) {
    // The causes go into the message, too, because the server keeps only the start of a long stack.
    var message = new StringBuilder(String.valueOf(error.getMessage()));
    Throwable cause = error.getCause();
    for (int i = 0; cause != null && i < CAUSES_MAX; i++, cause = cause.getCause()) {
      message.append("\ncaused by ").append(cause);
    }
    for (Throwable suppressed : error.getSuppressed()) {
      message.append("\nsuppressed ").append(suppressed);
    }
    var stack = new StringWriter();
    error.printStackTrace(new PrintWriter(stack));
    return report(error.getClass().getName(), message.toString(), stack.toString());
  }

  private static FailureReport report(String type, String message, String stack) {
    return FailureReport.newBuilder()
        .setType(type)
        .setMessage(message.substring(0, Math.min(message.length(), REPORT_CHARS_MAX)))
        .setStack(stack.substring(0, Math.min(stack.length(), REPORT_CHARS_MAX)))
        .setWorker(NAME)
        .build();
  }

  private void settle(Job job, FailureReport failure, boolean lost) throws InterruptedException {
    if (failure != null) {
      var release =
          ReleaseRequest.newBuilder()
              .addLeases(job.getLease())
              .setMode(ReleaseMode.RELEASE_MODE_FAIL)
              .setFailure(failure)
              .setRequestId(newId());
      call(ATTEMPT_MS, node -> node.release(release.build()));
    } else if (!lost) { // Otherwise, the handler may have returned early.
      var delete = DeleteRequest.newBuilder().addLeases(job.getLease()).build();
      call(ATTEMPT_MS, node -> node.delete(delete));
    }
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
