package io.holdfast;

import com.fasterxml.jackson.databind.JsonNode;
import java.util.ArrayList;
import java.util.concurrent.Callable;

/** Adds all to the {@link Interpreter} that the library of 0.3.0 lacks. */
final class EventInterpreter extends Interpreter {
  private EventInterpreter(Job<Program> job) {
    super(job);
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
    return job.step(name(op), String.class, op.path("attempts").asInt(1), function);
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
      case "restart" -> throw job.restart(new Program(job.data().id(), last, op.get("body")));
      default -> super.perform(op, last);
    };
  }
}
