package io.holdfast;

import com.fasterxml.jackson.core.type.TypeReference;
import com.fasterxml.jackson.databind.JsonNode;
import com.fasterxml.jackson.databind.ObjectMapper;
import java.io.BufferedReader;
import java.io.IOException;
import java.io.InputStreamReader;
import java.io.PrintStream;
import java.lang.ref.Reference;
import java.nio.charset.StandardCharsets;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.util.Arrays;
import java.util.Map;
import java.util.concurrent.Callable;
import java.util.concurrent.Semaphore;
import java.util.concurrent.locks.LockSupport;
import java.util.function.Consumer;

/** The program for the conformance suite; tests/clients/CONTRACT.md describes it. */
final class Conformance {
  static final ObjectMapper JSON = new ObjectMapper();
  private static final PrintStream OUT = new PrintStream(System.out, true, StandardCharsets.UTF_8);

  record Task(int n, String kind, long ms, String gate, String text) {}

  private Conformance() {}

  public static void main(String[] args) throws IOException {
    String queue = args[2];
    var client = args[1].equals("environment") ? Client.fromEnvironment() : Client.builder(args[1]);
    try (Client hf = client.timeout(Duration.ofMinutes(1)).build()) {
      WorkerBuilder worker = Worker.builder(hf).concurrency(8);
      switch (args[0]) {
        case "enqueue" -> forEachLine(task -> hf.enqueueAsync(queue, task).thenAccept(
            job -> say(Map.of("event", "added", "n", task.get("n"), "id", job.id()))));
        case "unique" -> say(hf.enqueue(queue, NewJob.of("").dedupKey("key")));
        case "drive" -> forEachLine(new ConformanceDriver(hf, queue)::answer);
        case "warn" -> forEachLine(line -> say(ConformanceWarnings.answer(hf, line)));
        case "embedded" -> worker.on(queue, Task.class, Conformance::work).build().run();
        case "work" -> run(worker.on(queue, Task.class, Conformance::work));
        case "hurry" -> run(worker.on(queue, Task.class, Conformance::work)
            .timeout(Duration.ofSeconds(2))
            .grace(Duration.ofMillis(500)));
        case "serve" -> run(worker.on(queue, Task.class, Conformance::serve)
            .use(Conformance::around)
            .concurrency(32)
            .stopTimeout(Duration.ofMinutes(2)));
        case "plain" -> {
          Worker plain = Worker.builder(hf).on(queue, Task.class, Conformance::serve).build();
          long timeout = plain.bindings.get(queue).timeout().toSeconds();
          say(Map.of("event", "defaults", "timeout_s", timeout));
          plain.run();
        }
        case "pair" -> worker.on(queue, Task.class, Conformance::serve).concurrency(2)
            .on(queue + ".one", Task.class, Conformance::serve).concurrency(queue + ".one", 1)
            .on(queue + ".three", Task.class, Conformance::serve).concurrency(queue + ".three", 3)
            .build().run();
        case "hoard" -> run(worker.on(queue, Task.class, Conformance::hoard).concurrency(1));
        case "endings" -> run(ConformanceEndings.worker(hf, queue));
        default -> throw new IllegalArgumentException("unknown role " + args[0]);
      }
    }
  }

  static void say(Object event) {
    OUT.println(JSON.valueToTree(event).toString());
  }

  private static void say(String event, Job<?> job) {
    say(Map.of("event", event, "n", ((Task) job.data()).n, "attempt", job.attempt()));
  }

  private static void forEachLine(Consumer<JsonNode> action) throws IOException {
    var input = new BufferedReader(new InputStreamReader(System.in, StandardCharsets.UTF_8));
    for (String line = input.readLine(); line != null; line = input.readLine()) {
      action.accept(JSON.readTree(line));
    }
  }

  /** Turns the JVM's exit code after SIGTERM into 0, once the library's hook has done its work. */
  private static void run(WorkerBuilder builder) {
    Worker worker = builder.build();
    Runtime runtime = Runtime.getRuntime();
    runtime.addShutdownHook(new Thread(
        () -> runtime.halt(worker.closed().handle((ok, error) -> error == null ? 0 : 1).join())));
    worker.run();
  }

  private static void work(Job<Task> job) throws InterruptedException {
    Task task = job.data();
    say("start", job);
    misbehave(job);
    try {
      Thread.sleep(task.kind.equals("slow") ? 3000 : task.ms);
    } catch (InterruptedException cancelled) {
      say("lost", job);
      return;
    }
    if (task.kind.equals("poison") || task.kind.equals("fail_once") && job.attempt() == 1) {
      say("failed", job);
      throw new IllegalStateException(task.kind);
    }
    say("done", job);
  }

  private static void misbehave(Job<Task> job) {
    switch (job.data().kind) {
      case "hang" -> new Semaphore(0).acquireUninterruptibly();
      case "give_up" -> {
        while (!job.isCancelled()) {
          LockSupport.park();
        }
      }
      case "caused" -> throw new IllegalStateException("outer", new Exception("inner"));
      case "garbled" -> throw new IllegalStateException("garbled \ud800" + "x".repeat(80 << 20));
      case "overflow" -> misbehave(job);
      case "no_memory" -> say(new long[Integer.MAX_VALUE].length);
      case "interrupt" -> {
        Thread.currentThread().interrupt();
        throw new AssertionError("interrupted");
      }
      case "exit_process" -> System.exit(3);
      default -> { }
    }
  }

  private static void hoard(Job<Task> job) throws IOException {
    var held = new byte[20 << 20];
    Arrays.fill(held, (byte) 1);
    say(Map.of("event", "held", "n", job.data().n));
    try {
      switch (job.data().kind) {
        case "fail" -> throw new IOException("fail");
        case "snooze" -> throw Verdict.snooze(Duration.ofHours(1));
        case "program" -> new ProcessBuilder("conformance-program").start().onExit().join();
        case "suspend" -> job.call(job.queue() + ".children", job.data().n, Object.class).result();
        default -> { }
      }
    } finally {
      Reference.reachabilityFence(held);
    }
  }

  private static Object around(Job<?> job, Callable<Object> next) throws Exception {
    Task task = (Task) job.data();
    say("before", job);
    if (task.kind.equals("veto")) {
      throw Verdict.bury(task.text);
    }
    try {
      return next.call();
    } catch (IOException error) {
      if (task.kind.equals("rescue")) {
        return null;
      }
      throw error;
    } finally {
      say("after", job);
    }
  }

  private static Object serve(Job<Task> job) throws IOException, InterruptedException {
    Task task = job.data();
    say("start", job);
    if (task.kind.equals("progress")) {
      job.progress(0.5, task.text);
    }
    while (!task.gate.isEmpty() && !Files.exists(Path.of(task.gate))) {
      Thread.sleep(10);
    }
    say("end", job);
    if (task.kind.startsWith("chain")) {
      JsonNode data = job.dataAs(new TypeReference<JsonNode>() {});
      job.followUp(job.queue() + ".next", NewJob.of(data).group(task.text));
    }
    var batch = job.info().getEndedBatch();
    String text = switch (task.kind) {
      case "bury" -> throw Verdict.bury(task.text);
      case "snooze" -> throw Verdict.snooze(Duration.ofHours(1));
      case "retry" -> throw Verdict.retry(task.text).after(Duration.ofHours(1));
      case "hold_group" -> throw Verdict.snooze(Duration.ZERO).holdGroup(Duration.ofMinutes(30));
      case "hold_queue" -> throw Verdict.snooze(Duration.ZERO).holdQueue(Duration.ofMinutes(30));
      case "fail", "rescue", "chain_fail" -> throw new IOException(task.text);
      case "describe" -> "%s %s %s %s %s".formatted(
          job.id(), job.queue(), job.attempt(), job.group(), job.attributes().get("note"));
      case "summary" -> batch.getDone() + "/" + batch.getFailed() + "/" + batch.getTotal();
      default -> task.text;
    };
    return Map.of("text", text);
  }
}
