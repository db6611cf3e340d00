package io.holdfast;

import io.grpc.Status;
import io.holdfast.manage.v1.CancelTaskRequest;
import io.holdfast.manage.v1.GetTaskRequest;
import io.holdfast.manage.v1.ListTasksRequest;
import io.holdfast.manage.v1.ManageGrpc;
import io.holdfast.manage.v1.StartTaskRequest;
import io.holdfast.manage.v1.TaskSpec;
import java.time.Duration;
import java.util.List;

/** Starts and follows bulk tasks. Thread-safe. */
record Tasks(Calls calls) {
  private static final Duration POLL_MIN = Duration.ofMillis(20);
  private static final Duration POLL_MAX = Duration.ofSeconds(1);
  private static final Duration LATE = Duration.ofSeconds(2);

  Task start(TaskSpec.Builder spec) {
    var request = StartTaskRequest.newBuilder().setSpec(spec).build();
    return Task.of(Futures.await(calls.call(ManageGrpc.getStartTaskMethod(), request)));
  }

  Task get(String id, Duration patience) {
    var request = GetTaskRequest.newBuilder().setId(Checks.nonEmpty(id, "id")).build();
    var limits = Calls.Limits.of(patience, 0);
    return Task.of(Futures.await(calls.call(ManageGrpc.getGetTaskMethod(), request, limits)));
  }

  List<Task> list() {
    var call = calls.call(ManageGrpc.getListTasksMethod(), ListTasksRequest.getDefaultInstance());
    return Futures.await(call).getTasksList().stream().map(Task::of).toList();
  }

  Task cancel(String id) {
    var request = CancelTaskRequest.newBuilder().setId(Checks.nonEmpty(id, "id")).build();
    return Task.of(Futures.await(calls.call(ManageGrpc.getCancelTaskMethod(), request)));
  }

  /** Polls until the task has ended. An outage ends the wait only at its timeout. */
  Task await(String id, Duration timeout) {
    Deadline deadline = Deadline.after(timeout);
    for (int polls = 0; ; polls++) {
      String status;
      try {
        Task task = get(id, Times.clamp(deadline.left(), LATE, calls.timeout));
        if (task.state() != Task.State.RUNNING) {
          return checked(task);
        }
        status = task.changed() + " jobs are changed"
            + (task.error().isEmpty() ? "" : ", and it waits: " + task.error());
      } catch (HoldfastException error) {
        if (!error.retryable()) {
          throw error;
        }
        status = error.getMessage();
      }
      if (deadline.passed()) {
        throw new HoldfastException(Status.Code.DEADLINE_EXCEEDED, "WAIT_TIMEOUT",
            "the task " + id + " has not ended within " + Times.text(timeout) + "; " + status);
      }
      Duration pause = Times.doubled(POLL_MIN, polls, POLL_MAX);
      Futures.await(Futures.pause(Times.clamp(pause, Duration.ZERO, deadline.left())));
    }
  }

  private static Task checked(Task task) {
    String progress = " after it had changed " + task.changed() + " jobs";
    return switch (task.state()) {
      case FAILED -> throw new HoldfastException(Status.Code.ABORTED, "TASK_FAILED",
          "the task " + task.id() + " failed" + progress + ": " + task.error());
      case CANCELLED -> throw new HoldfastException(Status.Code.ABORTED, "TASK_CANCELLED",
          "the task " + task.id() + " was cancelled" + progress);
      default -> task;
    };
  }
}
