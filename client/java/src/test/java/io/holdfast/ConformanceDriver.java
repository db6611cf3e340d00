package io.holdfast;

import com.fasterxml.jackson.databind.JsonNode;
import com.fasterxml.jackson.databind.node.ObjectNode;
import io.holdfast.v1.JobProgress;
import java.time.Duration;
import java.util.HexFormat;
import java.util.List;
import java.util.Map;

/** The role "drive" of {@link Conformance}. */
record ConformanceDriver(Client hf, String queue, ConformanceAbilities abilities) {
  private static final Duration PATIENCE = Duration.ofMinutes(5);

  private record Result(String text) {}

  ConformanceDriver(Client hf, String queue) {
    this(hf, queue, new ConformanceAbilities(hf, queue));
  }

  void answer(JsonNode command) {
    Object fields;
    try {
      fields = execute(command);
    } catch (RuntimeException error) {
      fields = Map.of("error", error.toString());
    }
    ObjectNode answer = Conformance.JSON.valueToTree(fields == null ? Map.of() : fields);
    Conformance.say(answer.put("event", "answer"));
  }

  private Object execute(JsonNode command) {
    String name = command.path("name").asText();
    JsonNode data = command.get("data");
    List<NewJob> items = command.path("items").valueStream().map(ConformanceDriver::job).toList();
    return switch (command.get("op").asText()) {
      case "enqueue" -> hf.enqueue(queue, job(command));
      case "many" -> Map.of("ids", hf.enqueueAll(queue, items).stream().map(Enqueued::id).toList());
      case "batch" -> {
        Batch batch = hf.batch(queue, name).onEnd(queue, data);
        batch.addAll(items);
        batch.close();
        yield null;
      }
      case "wait" ->
          hf.result(command.get("id").asLong(), Result.class, PATIENCE, this::report).join();
      case "call" -> hf.enqueueAndWait(queue, data, Result.class, PATIENCE);
      case "schedule" -> {
        String zone = command.get("time_zone").asText();
        hf.schedule(queue, name).cron(command.get("cron").asText(), zone).put(data);
        yield null;
      }
      case "unschedule" -> Map.of("deleted", hf.schedule(queue, name).delete());
      default -> abilities.execute(command);
    };
  }

  private void report(JobProgress now) {
    Conformance.say(
        Map.of("event", "progress", "fraction", now.getFraction(), "text", now.getText()));
  }

  private static NewJob job(JsonNode item) {
    NewJob job = NewJob.of(
        item.has("hex") ? HexFormat.of().parseHex(item.get("hex").asText()) : item.get("data"));
    for (var option : item.properties()) {
      JsonNode value = option.getValue();
      job = switch (value.isNull() ? "" : option.getKey()) {
        case "priority" -> job.priority(value.asLong());
        case "delay_ms" -> job.delay(Duration.ofMillis(value.asLong()));
        case "group" -> job.group(value.asText());
        case "dedup_key" -> job.dedupKey(value.asText());
        default -> job;
      };
    }
    for (var attribute : item.path("attributes").properties()) {
      job = job.attribute(attribute.getKey(), attribute.getValue().asText());
    }
    return job;
  }
}
