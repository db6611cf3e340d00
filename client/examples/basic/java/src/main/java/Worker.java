import io.grpc.Status;
import io.grpc.StatusRuntimeException;
import io.holdfast.basic.v1.DeleteRequest;
import io.holdfast.basic.v1.FailRequest;
import io.holdfast.basic.v1.Job;
import io.holdfast.basic.v1.ReserveRequest;
import java.util.List;
import java.util.concurrent.Semaphore;

/** Handles jobs until SIGTERM: Worker QUEUE. */
final class Worker {
  private static final Semaphore IDLE = new Semaphore(1, true);
  private static volatile boolean stopping;

  private Worker() {}

  /** Put your work here. It may block, and an exception fails the job. */
  static void handle(Job job) throws Exception {
    System.out.println("started " + job.getId());
    Thread.sleep(1000L * Integer.parseInt(job.getBody().toStringUtf8()));
    System.out.println("finished " + job.getId());
  }

  /** Handles a job, and returns the call that settles it. After `last`, no further job comes. */
  static Nodes.Call<?> run(Job job) {
    try {
      handle(job);
      var request = DeleteRequest.newBuilder().setLease(job.getLease());
      return stub -> stub.delete(request.setLast(stopping).build());
    } catch (Exception error) {
      var request = FailRequest.newBuilder().setLease(job.getLease()).setError(error.toString());
      return stub -> stub.fail(request.setLast(stopping).build());
    }
  }

  static void work(Nodes nodes, Job job) throws InterruptedException {
    IDLE.acquire();
    try {
      nodes.call(run(job));
    } catch (StatusRuntimeException error) {
      if (error.getStatus().getCode() != Status.Code.ABORTED) {
        throw error;
      }
      System.err.println("too late: " + error.getMessage());
    } finally {
      IDLE.release();
    }
  }

  /** The JVM exits when this returns, so it waits until the running job is settled. */
  static void stop() {
    stopping = true;
    IDLE.acquireUninterruptibly();
  }

  public static void main(String[] args) throws Exception {
    Runtime.getRuntime().addShutdownHook(new Thread(Worker::stop));
    var nodes = new Nodes();
    var request = ReserveRequest.newBuilder().addAllQueues(List.of(args)).build();
    nodes.repeat(
        stub -> {
          for (var responses = stub.reserve(request); responses.hasNext(); ) {
            for (Job job : responses.next().getJobsList()) {
              work(nodes, job);
            }
          }
          throw Status.UNAVAILABLE.withDescription("the call ended").asRuntimeException();
        });
  }
}
