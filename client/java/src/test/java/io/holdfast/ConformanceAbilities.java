package io.holdfast;

import com.fasterxml.jackson.databind.JsonNode;
import java.time.Duration;
import java.util.Locale;
import java.util.Map;
import java.util.stream.Stream;

/** The commands of the role "drive" for the table of abilities. */
final class ConformanceAbilities {
  private final Client hf;
  private final TypedQueue<JsonNode> queue;
  private ReservedJob<JsonNode> reserved;
  private PendingJob pending;

  ConformanceAbilities(Client hf, String name) {
    this.hf = hf;
    queue = hf.queue(name, JsonNode.class);
  }

  /** Returns the fields of the answer, or null for none. */
  Object execute(JsonNode command) {
    return switch (command.get("op").asText()) {
      case "get_job" -> describe(hf.getJob(command.get("id").asLong(), JsonNode.class));
      case "list_jobs" -> Map.of("ids", queue.listJobs(query(command)).map(Job::id).toList());
      case "get_queue" -> describe(queue.info());
      case "list_queues" -> Map.of(
          "names", hf.listQueues(command.get("prefix").asText()).map(QueueInfo::name).toList());
      case "reserve" -> {
        reserved = queue.reserve(Duration.ofSeconds(5)).orElseThrow();
        yield Map.of("id", reserved.id(), "data", reserved.data());
      }
      case "pend" -> {
        pending = hf.enqueuePending(queue.name(), command.get("data"));
        yield Map.of("id", pending.id());
      }
      case "bulk" ->
          Map.of("changed", hf.waitForTask(start(command), Duration.ofMinutes(5)).changed());
      case "typed" -> queue.enqueue(command.get("data"));
      case "test_job" -> Map.of("data", Job.forTest(command.get("data")).data());
      case "words" ->
          Map.of("snooze", method(Verdict.class, "snooze"), "close", method(Batch.class, "close"));
      default -> {
        change(command);
        yield null;
      }
    };
  }

  private void change(JsonNode command) {
    switch (command.path("how").asText(command.get("op").asText())) {
      case "pause" -> queue.pause();
      case "resume" -> queue.resume();
      case "kick" -> hf.kickJob(command.get("id").asLong());
      case "purge" -> queue.purge();
      case "push" ->
          queue.updatePush(push -> push.subscribers(Subscription.url(command.get("url").asText())));
      case "unpush" -> queue.deletePush();
      case "commit" -> pending.release();
      case "touch" -> reserved.touch();
      case "release" -> reserved.release();
      case "bury" -> reserved.bury("by the driver");
      case "delete" -> reserved.delete();
      default -> throw new IllegalArgumentException("unknown command " + command);
    }
  }

  private Task start(JsonNode command) {
    JobQuery query = query(command).group(command.get("group").asText());
    return switch (command.get("action").asText()) {
      case "move" -> queue.moveJobs(command.get("target").asText(), query);
      case "send_back" -> queue.sendBackJobs(query);
      case "retry" -> queue.retryJobs(query);
      case "delete" -> queue.deleteMatchingJobs(query);
      default -> throw new IllegalArgumentException("unknown action " + command);
    };
  }

  private static JobQuery query(JsonNode command) {
    String state = command.get("state").asText().toUpperCase(Locale.ROOT);
    return JobQuery.in(JobInfo.State.valueOf(state));
  }

  private static Object describe(Job<JsonNode> job) {
    JobInfo details = job.details();
    return Map.of("state", details.state().name().toLowerCase(Locale.ROOT), "queue", job.queue(),
        "priority", details.priority(), "group", job.group(), "failures", details.failures(),
        "data", job.data());
  }

  private static Object describe(QueueInfo info) {
    QueueInfo.Counts counts = info.counts();
    return Map.of("ready", counts.ready(), "delayed", counts.delayed(),
        "reserved", counts.reserved(), "buried", counts.buried(), "paused", info.paused());
  }

  private static String method(Class<?> type, String name) {
    return Stream.of(type.getMethods()).map(one -> one.getName()).filter(name::equals)
        .findFirst().orElseThrow();
  }
}
