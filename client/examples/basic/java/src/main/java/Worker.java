import static java.util.concurrent.TimeUnit.DAYS;
import static java.util.concurrent.TimeUnit.MILLISECONDS;

import io.grpc.Context;
import io.grpc.Status;
import io.grpc.StatusRuntimeException;
import io.holdfast.basic.v1.DeleteRequest;
import io.holdfast.basic.v1.FailRequest;
import io.holdfast.basic.v1.Job;
import io.holdfast.basic.v1.JobQueueGrpc.JobQueueBlockingStub;
import io.holdfast.basic.v1.ReserveRequest;
import java.io.IOException;
import java.util.List;
import java.util.Set;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.ExecutorService;
import java.util.concurrent.Executors;
import java.util.concurrent.locks.LockSupport;
import java.util.function.Function;

/** Handles jobs until SIGTERM: Worker QUEUE... */
final class Worker {
  private final Nodes nodes = new Nodes();
  private final int slots = Integer.parseInt(System.getenv().getOrDefault("QUEUE_SLOTS", "1"));
  private final ExecutorService pool = Executors.newFixedThreadPool(slots);
  // Each lease, until its Delete or Fail has returned.
  private final Set<String> held = ConcurrentHashMap.newKeySet();
  private volatile String callName = "";
  private volatile Context.CancellableContext cancellable;
  private volatile boolean stop;

  private Worker() throws IOException {}

  /** Put your work here. It may block, and an exception fails the job. */
  static void handle(Job job) throws Exception {
    System.out.println("started " + job.getId());
    Thread.sleep(1000L * Integer.parseInt(job.getBody().toStringUtf8()));
    System.out.println("finished " + job.getId());
  }

  /** Handles a job, and returns the call that settles it. */
  private Function<JobQueueBlockingStub, ?> attempt(Job job) {
    try {
      handle(job);
      var request = DeleteRequest.newBuilder().setLease(job.getLease());
      return queue -> queue.delete(request.setLast(stop).build());
    } catch (Throwable error) {
      var request = FailRequest.newBuilder().setLease(job.getLease()).setError(error.toString());
      return queue -> queue.fail(request.setLast(stop).build());
    } finally {
      Thread.interrupted(); // A handler's interrupt would cancel the settlement.
    }
  }

  private Void run(Job job) throws InterruptedException {
    try {
      nodes.call(attempt(job));
    } catch (StatusRuntimeException error) {
      boolean late = error.getStatus().getCode() == Status.Code.ABORTED;
      System.err.println((late ? "too late: " : "rejected: ") + error.getMessage());
    } finally {
      held.remove(job.getLease());
    }
    return null;
  }

  /** Reads one Reserve call to its end. */
  private void read(ReserveRequest request) throws Exception {
    try (var context = Context.current().withCancellation()) {
      for (var call = context.call(() -> nodes.queue().reserve(request)); call.hasNext(); ) {
        var response = call.next();
        callName = response.getCall();
        for (Job job : response.getJobsList()) {
          held.add(job.getLease());
          pool.submit(() -> run(job));
        }
        // A cancel before the first response would lose the call's name.
        cancellable = request.getStopping() ? null : context;
      }
    }
  }

  /** Each call takes over from the one before. The last one only waits for the held jobs. */
  private void work(List<String> queues) throws Exception {
    for (boolean stopping = stop; !stopping || !callName.isEmpty(); stopping = stop) {
      var request = ReserveRequest.newBuilder().addAllQueues(queues).setSlots(slots);
      request.setPreviousCall(callName).addAllLeases(List.copyOf(held)).setStopping(stopping);
      try {
        read(request.build());
        if (stopping) {
          return;
        }
        throw Status.UNAVAILABLE.withDescription("the call ended").asRuntimeException();
      } catch (StatusRuntimeException error) {
        if (Nodes.isFinal(error)) {
          throw error;
        } else if (stopping && held.isEmpty()) {
          return;
        } else if (stopping == stop) {
          nodes.pauseAfter(error);
        }
      }
    }
  }

  /** The JVM exits when this returns, so it waits for the main thread. */
  private void stop(Thread main) {
    stop = true;
    while (main.isAlive()) {
      var context = cancellable;
      // A call without a name cannot be taken over, so it stays open for its jobs.
      if (context != null && (!callName.isEmpty() || held.isEmpty())) {
        context.cancel(null);
      }
      LockSupport.parkNanos(MILLISECONDS.toNanos(50));
    }
  }

  public static void main(String[] args) throws Exception {
    var worker = new Worker();
    var main = Thread.currentThread();
    Runtime.getRuntime().addShutdownHook(new Thread(() -> worker.stop(main)));
    try {
      worker.work(List.of(args));
    } finally {
      worker.pool.shutdown();
      worker.pool.awaitTermination(Long.MAX_VALUE, DAYS);
    }
  }
}
