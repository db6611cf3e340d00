import com.fasterxml.jackson.databind.JsonNode;
import com.fasterxml.jackson.databind.ObjectMapper;
import java.io.BufferedReader;
import java.io.IOException;
import java.io.InputStreamReader;
import java.io.RandomAccessFile;
import java.nio.ByteBuffer;
import java.nio.ByteOrder;
import java.nio.channels.FileChannel;
import java.util.Collections;
import java.util.List;
import java.util.Map;
import java.util.concurrent.Callable;
import java.util.concurrent.ExecutorService;
import java.util.concurrent.Executors;
import java.util.concurrent.atomic.AtomicInteger;
import java.util.stream.IntStream;

/** The part of Java's programs that is the same for each library. ../jobs.py has the contract. */
public abstract class Load {
  /** A job. */
  public record Data(int i, double t, String pad) {}

  private static final String PAD = "x".repeat(60);
  private static ByteBuffer runs;
  private static ByteBuffer delays;

  private final ExecutorService callers = Executors.newCachedThreadPool();

  void prepare(String queue) {}

  abstract void add(String queue, Data job);

  abstract void addMany(String queue, List<Data> jobs);

  abstract long left(String queue);

  /** Starts a worker, and returns. */
  abstract void work(String queue, int concurrency, int prefetch);

  /** The handler. */
  static void ran(Data job) {
    if (job.t() != 0) {
      delays.putDouble(8 * job.i(), nowMs() - job.t());
    }
    if (job.pad().equals(PAD)) {
      runs.put(job.i(), (byte) (runs.get(job.i()) + 1));
    }
  }

  /** Is the worker or the producer, until the input ends. */
  final void run() throws Exception {
    Thread.currentThread().setUncaughtExceptionHandler((thread, error) -> {
      error.printStackTrace();
      System.exit(1);
    });
    String queue = System.getenv("QUEUE");
    if (!queue.isEmpty()) {
      runs = mapped("RUNS");
      delays = mapped("DELAYS");
      work(queue, Integer.parseInt(System.getenv("CONCURRENCY")),
          Integer.parseInt(System.getenv("PREFETCH")));
    }
    var json = new ObjectMapper();
    var input = new BufferedReader(new InputStreamReader(System.in));
    for (String line = input.readLine(); line != null; line = input.readLine()) {
      System.out.println(json.writeValueAsString(respond(json.readTree(line))));
    }
    System.exit(0);
  }

  private Map<String, Object> respond(JsonNode request) throws Exception {
    String queue = request.path("queue").asText();
    int first = request.path("first").asInt();
    int end = first + request.path("count").asInt();
    double[] ms = {};
    long left = 0;
    double begin = nowMs();
    switch (request.path("op").asText()) {
      case "prepare" -> prepare(queue);
      case "left" -> left = left(queue);
      case "add" -> ms = addSingly(queue, first, request);
      case "bulk" -> {
        for (int at = first; at < end; at += 1000) {
          var numbers = IntStream.range(at, Math.min(at + 1000, end));
          addMany(queue, numbers.mapToObj(i -> new Data(i, 0, PAD)).toList());
        }
      }
      default -> throw new IllegalArgumentException("unknown request " + request);
    }
    return Map.of("seconds", (nowMs() - begin) / 1000, "ms", ms, "left", left);
  }

  private double[] addSingly(String queue, int first, JsonNode request) throws Exception {
    int gap = request.path("gap").asInt();
    var ms = new double[request.path("count").asInt()];
    var next = new AtomicInteger();
    Callable<Void> caller = () -> {
      for (int i = next.getAndIncrement(); i < ms.length; i = next.getAndIncrement()) {
        if (gap > 0) {
          Thread.sleep(gap);
        }
        double sent = nowMs();
        add(queue, new Data(first + i, gap > 0 ? sent : 0, PAD));
        ms[i] = nowMs() - sent;
      }
      return null;
    };
    for (var done : callers.invokeAll(Collections.nCopies(request.path("width").asInt(), caller))) {
      done.get();
    }
    return ms;
  }

  /** On Linux, all processes share this clock. */
  private static double nowMs() {
    return System.nanoTime() / 1e6;
  }

  private static ByteBuffer mapped(String variable) throws IOException {
    try (var file = new RandomAccessFile(System.getenv(variable), "rw")) {
      return file.getChannel().map(FileChannel.MapMode.READ_WRITE, 0, file.length())
          .order(ByteOrder.LITTLE_ENDIAN);
    }
  }
}
