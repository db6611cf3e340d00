package io.holdfast;

import com.fasterxml.jackson.databind.JsonNode;
import java.io.IOException;
import java.io.UncheckedIOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.concurrent.Callable;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.ThreadLocalRandom;
import java.util.concurrent.TimeUnit;

/** Adds all to the {@link Interpreter} that the library of 0.3.0 lacks. */
final class EventInterpreter extends Interpreter {
  private final char version = pickVersion();

  private EventInterpreter(Job<Program> job) {
    super(job);
  }

  private static char pickVersion() {
    String file = System.getenv("INTERPRETER_VERSIONS");
    try {
      String digits = file == null ? "2" : Files.readString(Path.of(file)).strip();
      return digits.charAt(ThreadLocalRandom.current().nextInt(digits.length()));
    } catch (IOException unreadable) {
      throw new UncheckedIOException(unreadable);
    }
  }

  public static void main(String[] arguments) {
    StepFailedException.register(Declined.class);
    work(arguments, EventInterpreter::new);
  }

  @Override
  ChildCall<String> options(JsonNode op) {
    ChildCall<String> call = super.options(op);
    return op.hasNonNull("timeout") ? call.timeout(hours(op, "timeout"))
        : op.hasNonNull("concurrency") ? call.concurrency(op.get("concurrency").asInt()) : call;
  }

  @Override
  Handle<?> source(JsonNode op, String last) {
    String message = op.path("message").asText();
    return switch (op.get("op").asText()) {
      case "timer" -> job.timer(hours(op, "hours"), name(op));
      case "receive" -> op.hasNonNull("timeout")
          ? job.receive(message, String.class, hours(op, "timeout"))
          : job.receive(message, String.class);
      default -> super.source(op, last);
    };
  }

  @Override
  String step(JsonNode op, Callable<String> function) throws Exception {
    return job.step(name(op), String.class, op.path("attempts").asInt(1), () -> {
      if (op.path("cancels").asBoolean()) { // No interrupt ends a join.
        CompletableFuture.runAsync(() -> client.cancelJob(job.id())).handleAsync(
            (ok, error) -> null, CompletableFuture.delayedExecutor(50, TimeUnit.MILLISECONDS))
            .join();
      }
      return function.call();
    });
  }

  @Override
  String read(JsonNode op, Declined error) {
    return switch (op.path("reads").asText()) {
      case "status" -> ":" + error.status;
      case "body" -> ":" + error.response.body();
      case "log" -> {
        Failures.report(error); // It prints the stack, as a logger does.
        yield "";
      }
      default -> "";
    };
  }

  @Override
  String caught(RuntimeException error) {
    return error instanceof ReceiveTimeoutException || error instanceof ChildFailedException child
        && child.outcome() == ChildFailedException.Kind.TIMEOUT ? "timeout" : super.caught(error);
  }

  @Override
  String perform(JsonNode op, String last) throws Exception {
    return switch (op.get("op").asText()) {
      case "first" -> {
        var runners = new ArrayList<Handle<?>>();
        op.get("handles").forEach(key -> runners.add(handles.get(key.asText())));
        Handle<?> winner = job.first(name(op), runners.toArray(Handle<?>[]::new));
        yield op.get("handles").get(runners.indexOf(winner)).asText();
      }
      case "cancel" -> {
        handles.get(op.get("handle").asText()).cancel();
        yield last;
      }
      case "bury" -> op.has("name") && count(op) > 1 ? last : super.perform(op, last);
      case "patched" -> run(
          op.get(version == '3' || version == '2' && job.patched(name(op)) ? "then" : "else"),
          last);
      case "on_abort" -> {
        job.onAbort(job.queue(), new Program(job.data().id() + "/cleanup", last, op.get("body")));
        yield last;
      }
      case "restart" -> throw job.restart(new Program(job.data().id(), last, op.get("body")));
      default -> super.perform(op, last);
    };
  }
}
