package io.holdfast;

import io.holdfast.v1.ResultFormat;
import io.holdfast.v1.Step;
import io.holdfast.v1.StepKind;
import java.lang.reflect.Type;
import java.util.List;
import java.util.concurrent.Callable;
import java.util.concurrent.CancellationException;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CompletionException;
import java.util.concurrent.CompletionStage;
import java.util.concurrent.ExecutionException;

/** One use of {@link Job#step}: returns the stored value, or runs the function and stores it. */
final class StepRun<R> {
  private static final ThreadLocal<StepRun<?>> CURRENT = new ThreadLocal<>();

  private final Job<?> job;
  private final Workflow workflow;
  private final Type type;
  private final String name;

  StepRun(Job<?> job, String name, Type type) {
    this.job = job;
    this.type = Checks.present(type, "type");
    workflow = job.workflow("step");
    this.name = workflow.claim(name, true);
  }

  static void checkOutside(Job<?> job, String method) {
    StepRun<?> step = CURRENT.get();
    if (step != null && step.job == job) {
      throw new IllegalStateException(method + " was called inside the step \"" + step.name
          + "\", so a replay would skip it; call it from the handler");
    }
  }

  R run(Callable<?> function) throws Exception {
    if (!workflow.startStep(name)) {
      return stored();
    }
    try {
      Object value = finish(inside(function));
      try {
        return store(value).join(); // The work is done, so an interrupt must not lose its value.
      } catch (CompletionException failed) {
        throw failed.getCause() instanceof Exception cause ? cause : failed;
      }
    } finally {
      workflow.endStep();
    }
  }

  CompletableFuture<R> runAsync(Callable<? extends CompletionStage<?>> function) {
    if (!workflow.startStep(name)) {
      return new Handle<R>(asker -> stored()).future();
    }
    CompletableFuture<?> work;
    try {
      work = Checks.present(inside(function), "the step's future").toCompletableFuture();
    } catch (Exception | Error thrown) {
      work = CompletableFuture.failedFuture(thrown);
    }
    // Cancelling the copy does not keep the step from ending.
    return work.thenComposeAsync(this::store, Futures.CALLBACKS)
        .whenComplete((value, error) -> workflow.endStep())
        .copy();
  }

  private <V> V inside(Callable<V> function) throws Exception {
    StepRun<?> outer = CURRENT.get();
    CURRENT.set(this);
    try {
      return function.call();
    } finally {
      CURRENT.set(outer);
    }
  }

  /** Waits for the futures in a value, as for a handler's. */
  private Object finish(Object value) throws Exception {
    try {
      return ReturnedWork.await(value, job, WorkerBuilder.DEFAULT_GRACE);
    } catch (ExecutionException failed) {
      workflow.checkMark();
      throw failed.getCause() instanceof Exception cause ? cause : failed;
    }
  }

  private CompletableFuture<R> store(Object value) {
    Step.Builder row = Step.newBuilder().setKind(StepKind.STEP_KIND_VALUE).setName(name)
        .setResult(job.payloads.encodeResult(type == Void.class ? null : value));
    try {
      job.payloads.decodeResult(row.getResult(), type);
    } catch (RuntimeException unusable) {
      // A retry would repeat the step's side effect, and then fail in the same way.
      throw workflow.fail(Verdict.bury("the step \"" + name
          + "\" has run, but its value cannot be stored: " + Failures.message(unusable)));
    }
    if (row.getResult().getFormat() == ResultFormat.RESULT_FORMAT_NONE) {
      row.clearResult();
    }
    return job.settler.addStep(job, row.build()).handle((ok, thrown) -> {
      if (thrown == null) {
        workflow.add(row.build());
        return stored();
      } else if (Futures.unwrap(thrown) instanceof CancellationException cancelled) {
        throw cancelled;
      }
      throw workflow.fail(new HoldfastException(
          "could not store the step \"" + name + "\": ", HoldfastException.of(thrown)));
    });
  }

  private R stored() {
    return workflow.<R>values(List.of(name), type, Thread.currentThread()).get(0);
  }
}
