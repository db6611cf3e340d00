package io.holdfast;

import com.fasterxml.jackson.databind.JsonNode;
import java.io.IOException;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.Locale;
import java.util.Map;
import java.util.Objects;
import java.util.concurrent.Callable;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CompletionException;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.Executor;
import java.util.concurrent.Executors;
import java.util.function.Function;
import java.util.stream.Collectors;

/**
 * Runs the generated workflows of tests/clients/workflows. One object is one run of the handler.
 * The arguments are ENDPOINT QUEUE. This class also compiles alone, with the library of 0.3.0.
 */
class Interpreter {
  private static final Map<String, Integer> COUNTS = new ConcurrentHashMap<>();
  private static final Executor THREADS = Executors.newCachedThreadPool();

  record Program(String id, String last, JsonNode body) {}

  record Response(String body) {}

  static final class Declined extends Exception {
    private static final long serialVersionUID = 1;

    final int status;
    final transient Response response; // Null without a status.

    Declined(String step, int status) {
      super(step);
      this.status = status;
      response = status == 0 ? null : new Response("empty");
    }
  }

  static volatile Client client;

  final Job<Program> job;
  final Map<String, Handle<?>> handles = new ConcurrentHashMap<>();

  Interpreter(Job<Program> job) {
    this.job = job;
  }

  public static void main(String[] arguments) {
    work(arguments, Interpreter::new);
  }

  static void work(String[] arguments, Function<Job<Program>, Interpreter> create) {
    try (Client hf = Client.builder(arguments[0]).build()) {
      client = hf;
      Worker.builder(hf).concurrency(16).handleWithResult(arguments[1], Program.class,
          job -> create.apply(job).run(job.data().body(), job.data().last())).build().run();
    }
  }

  static String name(JsonNode op) {
    return op.path("name").asText();
  }

  static Duration hours(JsonNode op, String key) {
    return Duration.ofHours(op.path(key).asInt());
  }

  ChildCall<String> options(JsonNode op) {
    var call = ChildCall.to(job.queue(), String.class);
    return op.path("unnamed").asBoolean() ? call : call.named(name(op));
  }

  Handle<?> source(JsonNode op, String last) {
    String id = job.data().id() + "/" + name(op);
    if (op.get("op").asText().equals("call")) {
      return job.call(options(op), new Program(id, last, op.get("body")));
    }
    var items = new ArrayList<Program>();
    op.get("bodies").forEach(body -> items.add(new Program(id + "." + items.size(), last, body)));
    return job.map(options(op), items);
  }

  String step(JsonNode op, Callable<String> function) throws Exception {
    return job.step(name(op), String.class, function);
  }

  /** Returns the value for a catch block, or throws the error again. */
  String caught(RuntimeException error) {
    if (error instanceof ChildFailedException child) {
      return "child:" + child.outcome().name().toLowerCase(Locale.ROOT);
    }
    throw error;
  }

  /** Returns what a catch block appends to the value of a step's error. */
  String read(JsonNode op, Declined error) {
    return "";
  }

  String perform(JsonNode op, String last) throws Exception {
    return switch (op.get("op").asText()) {
      case "start" -> {
        handles.put(name(op.get("source")), source(op.get("source"), last));
        yield last;
      }
      case "await" -> value(handles.get(op.get("handle").asText()));
      case "step" -> step(op, () -> {
        System.out.print(job.data().id() + " " + name(op) + " " + last + "\n");
        if (count(op) <= op.path("fails").asInt()) {
          throw new Declined(name(op), op.path("status").asInt());
        }
        return name(op) + "(" + last + ")";
      });
      case "sleep" -> {
        if (op.path("unnamed").asBoolean()) {
          job.sleep(hours(op, "hours"));
        } else {
          job.sleep(hours(op, "hours"), name(op));
        }
        yield last;
      }
      case "try" -> attempt(op, last);
      case "if" -> run(op.get(last.equals(op.get("equals").asText()) ? "then" : "else"), last);
      case "all" -> all(op.get("branches"), last);
      case "bury" -> throw Verdict.bury("buried");
      case "crash" -> {
        if (count(op) == 1) {
          throw new IOException("crashed");
        }
        yield last;
      }
      default -> value(source(op, last));
    };
  }

  String run(JsonNode ops, String first) throws Exception {
    String last = first;
    for (JsonNode op : ops) {
      last = perform(op, last);
    }
    return last;
  }

  private String attempt(JsonNode op, String last) throws Exception {
    try {
      return run(op.get("body"), last);
    } catch (Declined error) {
      return run(op.get("catch"), "declined:" + error.getMessage() + read(op, error));
    } catch (RuntimeException error) {
      return run(op.get("catch"), caught(error));
    }
  }

  private String all(JsonNode branches, String last) {
    var futures = new ArrayList<CompletableFuture<String>>();
    branches.forEach(branch -> futures.add(CompletableFuture.supplyAsync(() -> {
      try {
        return run(branch, last);
      } catch (Exception error) {
        throw new CompletionException(error);
      }
    }, THREADS)));
    CompletableFuture.allOf(futures.toArray(CompletableFuture<?>[]::new)).join();
    return futures.stream().map(CompletableFuture::join).collect(Collectors.joining("+"));
  }

  int count(JsonNode op) {
    return COUNTS.merge(job.data().id() + " " + name(op), 1, Integer::sum);
  }

  private static String value(Handle<?> handle) {
    Object result = handle.result();
    return result instanceof List<?> all
        ? all.stream().map(String::valueOf).collect(Collectors.joining("+"))
        : Objects.toString(result, "fired");
  }
}
