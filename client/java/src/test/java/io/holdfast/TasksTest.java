package io.holdfast;

import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertThrows;
import static org.junit.jupiter.api.Assertions.assertTrue;

import io.holdfast.manage.v1.ManageGrpc;
import io.holdfast.manage.v1.StartTaskRequest;
import io.holdfast.manage.v1.TaskAction;
import java.time.Duration;
import java.util.Collections;
import java.util.List;
import java.util.Map;
import java.util.stream.Stream;
import org.junit.jupiter.api.Test;

/** Bulk tasks, and the queries that select their jobs. */
class TasksTest extends WithNode {
  @Test
  void eachConditionSelectsTheSameJobsInListsAndTasks() {
    TypedQueue<String> jobs = hf.queue(queue, String.class);
    jobs.enqueue("bad");
    jobs.reserve(PATIENCE).orElseThrow().bury("no route");
    jobs.kick(1);
    jobs.enqueue("a", job -> job.group("g"));
    jobs.enqueue("b", job -> job.attribute("k", "v"));
    hf.batch(queue, "batch").add("c");
    long id = jobs.enqueueAll(List.of("d", "needle", "rest")).get(0).id();
    JobQuery all = JobQuery.ready();
    Map.of("bad", all.errorContains("route"), "a", all.group("g"), "b", all.attribute("k", "v"),
        "c", all.batch("batch"), "d", all.ids(List.of(id)), "needle", all.bodyContains("eed"))
        .forEach((data, query) -> {
          assertEquals(List.of(data), jobs.listJobs(query).map(Job::data).toList());
          assertEquals(1, hf.waitForTask(jobs.deleteMatchingJobs(query), PATIENCE).changed());
        });
    assertEquals(List.of("rest"), jobs.listJobs(all).map(Job::data).toList());
  }

  @Test
  void emptyConditionsAreRejected() {
    JobQuery all = JobQuery.buried();
    Stream.<Runnable>of(() -> all.group(""), () -> all.group(null), () -> all.batch(""),
        () -> all.ids(List.of()), () -> all.bodyContains(""), () -> all.errorContains(""),
        () -> all.jobsPerSecond(0), () -> hf.queue(queue).deleteMatchingJobs(null))
        .forEach(mistake -> assertThrows(IllegalArgumentException.class, mistake::run));
  }

  @Test
  void secondConditionCannotReplaceTheFirst() {
    JobQuery some = JobQuery.buried().group("a").batch("a").attribute("k", "a").attribute("l", "a")
        .bodyContains("a").errorContains("a").ids(List.of(1L));
    Stream.<Runnable>of(() -> some.group("b"), () -> some.batch("b"), () -> some.ids(List.of(2L)),
        () -> some.attribute("k", "b"), () -> some.bodyContains("b"), () -> some.errorContains("b"))
        .forEach(mistake -> assertThrows(IllegalArgumentException.class, mistake::run));
  }

  @Test
  void waitReportsTimeoutAndCancellation() {
    hf.enqueueAll(queue, Collections.nCopies(1000, "x"));
    Task task = hf.queue(queue).moveJobs(queue + ".to", JobQuery.ready().jobsPerSecond(1));
    assertEquals(List.of(Task.Action.MOVE, Task.State.RUNNING, queue + ".to"),
        List.of(task.action(), task.state(), task.target()));
    expectReason("WAIT_TIMEOUT", () -> hf.waitForTask(task, Duration.ofMillis(50)));
    assertEquals(task.id(), hf.listTasks().get(0).id());
    hf.cancelTask(task.id());
    expectReason("TASK_CANCELLED", () -> hf.waitForTask(task.id(), PATIENCE));
    assertTrue(hf.getTask(task.id()).endTime().isPresent());
    expectReason("TASK_NOT_FOUND", () -> hf.waitForTask("0123456789abcdef", PATIENCE));
  }

  @Test
  void waitReportsFailureOfTaskFromGenericCall() {
    hf.enqueue(queue, "no dead letter");
    var spec = JobQuery.ready().spec.toBuilder().setQueue(queue)
        .setAction(TaskAction.TASK_ACTION_MOVE).setToOrigin(true).setStrict(true);
    var request = StartTaskRequest.newBuilder().setSpec(spec).build();
    String id = hf.call(ManageGrpc.getStartTaskMethod(), request).getId();
    expectReason("TASK_FAILED", () -> hf.waitForTask(id, PATIENCE));
    assertEquals(Task.Action.SEND_BACK, hf.getTask(id).action());
  }
}
