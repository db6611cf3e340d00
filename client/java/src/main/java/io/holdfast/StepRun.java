package io.holdfast;

import io.holdfast.StepTransaction.Writes;
import io.holdfast.v1.ResultFormat;
import io.holdfast.v1.Step;
import io.holdfast.v1.StepKind;
import java.lang.reflect.Type;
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
  private int attempts = 1;
  private boolean isAsync;
  private boolean blocksHandler;
  private boolean isInDoubt; // The run has not yet reached a patch that precedes the step.
  private int handlerMoves; // when the function began
  private Writes writes = Writes.NONE;
  private CompletionStage<Boolean> commit; // Null without writes.
  private volatile boolean misused;

  StepRun(Job<?> job, String name, Type type) {
    this.job = job;
    this.type = Checks.present(type, "type");
    workflow = job.workflow("step");
    this.name = StepNames.check(name);
  }

  static boolean isRunningHere() {
    return CURRENT.get() != null;
  }

  static void checkOutside(Job<?> job, String method) {
    StepRun<?> step = CURRENT.get();
    if (step != null && step.job == job) {
      step.misused = true;
      throw new IllegalStateException(method + " was called inside the step \"" + step.name
          + "\", so a replay would skip it; call it from the handler");
    }
  }

  static <R> R decode(Job<?> job, Step row, Type type) {
    try {
      return row.hasResult() && type != Void.class
          ? job.payloads.decodeResult(row.getResult(), type) : null;
    } catch (IllegalArgumentException misfit) {
      throw new IllegalArgumentException(
          "the result of the step \"" + row.getName() + "\": " + misfit.getMessage(), misfit);
    }
  }

  StepRun<R> attempts(int most) {
    Checks.range(most, 1, Integer.MAX_VALUE, "attempts");
    attempts = most;
    return this;
  }

  R run(Callable<?> function) throws Exception {
    Step stored = start();
    if (stored != null) {
      return replay(stored);
    }
    try {
      return store(watched(() -> {
        try {
          return finish(inside(function));
        } catch (Exception error) {
          failed(error);
          throw error;
        }
      }));
    } finally {
      end();
    }
  }

  CompletableFuture<R> runAsync(Callable<? extends CompletionStage<?>> function) {
    isAsync = true;
    Step stored = start();
    CompletableFuture<?> work;
    try {
      if (stored != null) {
        return CompletableFuture.completedFuture(replay(stored));
      }
      work = isInDoubt ? beginElsewhere(function) : begin(function);
    } catch (Exception | Error thrown) {
      if (stored != null) {
        return CompletableFuture.failedFuture(thrown);
      }
      work = CompletableFuture.failedFuture(thrown);
    }
    // Cancelling the copy does not keep the step from ending.
    return work.whenComplete((value, error) -> failed(Futures.unwrap(error)))
        .thenApplyAsync(this::store, Futures.CALLBACKS)
        .whenComplete((value, error) -> end())
        .copy();
  }

  private CompletableFuture<?> begin(Callable<? extends CompletionStage<?>> function)
      throws Exception {
    CompletionStage<?> started = watched(() -> inside(function));
    return Checks.present(started, "the step's future").toCompletableFuture();
  }

  /** The calling thread may be the one that is on its way to the patch. */
  private CompletableFuture<?> beginElsewhere(Callable<? extends CompletionStage<?>> function) {
    return CompletableFuture.completedFuture(null).thenComposeAsync(none -> {
      try {
        return begin(function);
      } catch (Exception error) {
        throw new CompletionException(error);
      }
    }, Futures.CALLBACKS);
  }

  /** Returns the row that decides the step. Without one, {@link #end} must follow. */
  private Step start() {
    synchronized (workflow) {
      SeenFailures failures = workflow.failures;
      failures.startsBranch = isAsync;
      try {
        workflow.begin(name, null);
      } finally {
        failures.startsBranch = false;
      }
      workflow.replayCheck.asks(name, isAsync, workflow.rows.get(name).end != null);
      if (workflow.rows.get(name).end != null) {
        if (isAsync) {
          workflow.path.noteFuture(workflow.rows.get(name).ended);
        }
        return workflow.rows.get(name).end;
      } else if (job.isCancelled()) { // Another worker may have the job.
        throw new CancellationException(job + " was cancelled before the step \"" + name + "\"");
      } else if (!workflow.hasRoom()) {
        workflow.checkMark();
      }
      blocksHandler = !isAsync && workflow.branches.isHandlerThread();
      isInDoubt = workflow.path.isInDoubt(name);
      failures.handlerIsInStep |= blocksHandler;
      handlerMoves = failures.handlerMoves;
      workflow.branches.runningSteps++;
      return null;
    }
  }

  /** Stores what precedes the step, and notes what its work writes in the thread's transaction. */
  private <V> V watched(Callable<V> work) throws Exception {
    if (isInDoubt) {
      synchronized (workflow) {
        workflow.path.checkStep(name, blocksHandler);
      }
    }
    StepTransaction transaction = job.transaction.get();
    try {
      workflow.store.sendBefore(name, transaction != null);
      return work.call();
    } finally {
      if (transaction != null) {
        writes = transaction.stop();
        commit = writes == Writes.NONE ? null : transaction.committed();
        if (transaction.mayMissRollback()) {
          workflow.warn(WarningKind.STEP_TRANSACTION_UNCLEAR, name,
              "may be in a reactive or nested transaction, and is stored even if that rolls back");
        }
      }
    }
  }

  private void end() {
    synchronized (workflow) {
      if (blocksHandler) {
        workflow.failures.handlerIsInStep = false;
        workflow.failures.handlerMoves++;
      }
      workflow.replayCheck.gotResult(!blocksHandler);
      workflow.branches.runningSteps--;
      workflow.branches.activity++;
      workflow.notifyAll();
    }
  }

  private R replay(Step row) throws Exception {
    if (ChildFailedException.isFailure(row)) {
      throw new ChildFailedException(row, "", false);
    } else if (row.getKind() != StepKind.STEP_KIND_ERROR) {
      return decode(job, row, type);
    }
    StoredError stored = StoredError.in(row);
    Exception error = stored.rebuild(name);
    var seen = new SeenFailures.Seen(name, error, stored);
    seen.stored = true;
    seen.beside = stored.isHandledInBranch();
    seen.inFuture = isAsync;
    synchronized (workflow) {
      workflow.failures.add(seen);
    }
    throw error;
  }

  /** Keeps the function's error, which may be null, or ends the run for the step's next attempt. */
  private void failed(Throwable error) {
    if (!(error instanceof Exception) || error instanceof CancellationException || misused
        || job.isCancelled() || Verdicts.isInterrupt(error)) {
      return;
    }
    Throwable decisive = Verdicts.decisive(error);
    if (ServerCheck.needsUpgrade(decisive)) { // The handler must not undo its work for this error.
      workflow.hide(decisive);
      workflow.checkMark();
    }
    Ending ending = decisive instanceof Verdict verdict ? verdict.ending : Ending.FAILED;
    boolean mayRetry = attempts > 1 && ending == Ending.FAILED && !job.settler.retries.isLast(job);
    var seen = new SeenFailures.Seen(name, error, StoredError.of(error));
    synchronized (workflow) {
      StepRows rows = workflow.rows;
      SeenFailures failures = workflow.failures;
      if (mayRetry && rows.get(name).tries + 1 < attempts) {
        rows.pend(StepRows.row(StepKind.STEP_KIND_ATTEMPT, name).setFailure(seen.step.report()));
        workflow.hide(decisive);
        workflow.checkMark();
      } else if (ending.isFailure() && rows.unstored.contains(name)) {
        workflow.warn(WarningKind.STEP_ERROR_NOT_REBUILT, name, "threw a " + seen.step.type());
      } else if (ending.isFailure()) {
        seen.step.setKnownRows(rows.count);
        seen.beside = failures.handlerIsInStep || failures.handlerMoves != handlerMoves;
        seen.inFuture = isAsync;
        failures.add(seen);
      }
    }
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

  private R store(Object value) {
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
    if (commit == null) {
      workflow.store.sendValue(row.build());
    } else {
      workflow.store.uncommitted.incrementAndGet();
      commit.thenAccept(committed -> afterTransaction(row.build(), committed));
    }
    return decode(job, row.build(), type);
  }

  /** A failure to store the value becomes the mark. */
  private void afterTransaction(Step row, boolean committed) {
    workflow.store.uncommitted.decrementAndGet();
    if (committed) {
      workflow.store.sendValue(row);
    } else if (!workflow.isSuspended()) {
      workflow.warn(writes == Writes.SEEN ? WarningKind.STEP_ROLLED_BACK
          : WarningKind.STEP_TRANSACTION_UNCLEAR, name, "is not stored");
    } else if (writes == Writes.UNKNOWN) {
      workflow.warn(WarningKind.STEP_TRANSACTION_UNCLEAR, name,
          "is stored, although a suspension rolls back its transaction");
      workflow.store.sendValue(row);
    } else {
      workflow.overrule(Verdict.bury("a suspension has rolled back the transaction around the "
          + "step \"" + name + "\", so each replay would repeat that step. Begin the transaction "
          + "inside the step, or end it before the handler waits"));
    }
  }
}
