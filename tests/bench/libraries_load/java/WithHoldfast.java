import io.holdfast.Client;
import io.holdfast.Worker;
import java.util.List;

/** Holdfast's producer and worker. */
public final class WithHoldfast extends Load {
  private final Client hf = Client.fromEnvironment().build();

  public static void main(String[] args) throws Exception {
    new WithHoldfast().run();
  }

  @Override
  void add(String queue, Data job) {
    hf.enqueue(queue, job);
  }

  @Override
  void addMany(String queue, List<Data> jobs) {
    hf.enqueueAll(queue, jobs);
  }

  @Override
  long left(String queue) {
    var counts = hf.getQueue(queue).getCounts();
    return counts.getReady() + counts.getDelayed() + counts.getReserved() + counts.getBuried();
  }

  @Override
  void work(String queue, int concurrency, int prefetch) {
    Worker.builder(hf).concurrency(concurrency).prefetch(prefetch).on(queue, Data.class, job -> {
      ran(job.data());
    }).build().start();
  }
}
