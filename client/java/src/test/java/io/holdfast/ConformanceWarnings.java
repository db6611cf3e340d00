package io.holdfast;

import com.fasterxml.jackson.databind.JsonNode;
import java.time.Duration;
import java.util.Map;
import java.util.concurrent.CompletableFuture;

/** The role warn of the conformance suite. */
final class ConformanceWarnings {
  private ConformanceWarnings() {}

  static Map<String, Object> answer(Client hf, JsonNode line) {
    boolean works = line.path("work").asBoolean();
    try {
      if (works) {
        workOnOneJob(hf, line);
      } else {
        enqueue(hf, line);
      }
      return Map.of("event", works ? "done" : "added", "n", line.get("n"));
    } catch (HoldfastException error) {
      return Map.of("event", "rejected", "n", line.get("n"), "reason", error.reason(),
          "message", error.getMessage());
    }
  }

  private static void enqueue(Client hf, JsonNode line) {
    NewJob job = NewJob.of(line);
    if (line.path("delay_ms").asLong() != 0) {
      job = job.delay(Duration.ofMillis(line.get("delay_ms").asLong()));
    }
    if (line.path("ttl_ms").asLong() != 0) {
      job = job.ttl(Duration.ofMillis(line.get("ttl_ms").asLong()));
    }
    hf.enqueue(line.get("queue").asText(), job);
  }

  private static void workOnOneJob(Client hf, JsonNode line) {
    var running = new CompletableFuture<Worker>();
    String followUp = line.path("follow_up").asText();
    var builder = Worker.builder(hf).on(line.get("queue").asText(), JsonNode.class, job -> {
      if (!followUp.isEmpty()) {
        job.followUp(followUp, job.data());
      }
      running.join().stop();
    });
    if (line.path("max_attempts").asInt() != 0) {
      builder.maxAttempts(line.get("max_attempts").asInt());
    }
    running.complete(builder.concurrency(1).build());
    running.join().run();
  }
}
