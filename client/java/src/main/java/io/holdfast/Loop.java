package io.holdfast;

import java.time.Duration;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.Executor;
import java.util.concurrent.Future;
import java.util.concurrent.ScheduledThreadPoolExecutor;
import java.util.concurrent.ThreadPoolExecutor;
import java.util.concurrent.TimeUnit;
import java.util.function.BiConsumer;
import java.util.function.Consumer;

/**
 * The thread that owns a worker's state. It never blocks and runs no handler, so leases are renewed
 * whatever the handlers do. It keeps the JVM alive. After {@link #close}, tasks are dropped.
 */
final class Loop implements Executor {
  static final Future<?> NO_TIMER = CompletableFuture.completedFuture(null);

  private final ScheduledThreadPoolExecutor executor =
      new ScheduledThreadPoolExecutor(1, Loop::newThread, new ThreadPoolExecutor.DiscardPolicy());
  private final Consumer<Throwable> onCrash;

  Loop(Consumer<Throwable> onCrash) {
    this.onCrash = onCrash;
    executor.setRemoveOnCancelPolicy(true);
    executor.setExecuteExistingDelayedTasksAfterShutdownPolicy(false);
  }

  @Override
  public void execute(Runnable task) {
    after(Duration.ZERO, task);
  }

  Future<?> after(Duration delay, Runnable task) {
    return executor.schedule(() -> {
      try {
        if (!executor.isShutdown()) {
          task.run();
        }
      } catch (RuntimeException | Error error) {
        onCrash.accept(error);
      }
    }, delay.toNanos(), TimeUnit.NANOSECONDS);
  }

  /** Passes a future's value or error to an action on the loop. The other one is null. */
  <T> void when(CompletableFuture<T> future, BiConsumer<T, HoldfastException> action) {
    future.whenComplete((value, error) ->
        execute(() -> action.accept(value, error == null ? null : HoldfastException.of(error))));
  }

  void close() {
    executor.shutdown();
  }

  private static Thread newThread(Runnable task) {
    var thread = new Thread(task, "holdfast-worker");
    thread.setDaemon(false);
    return thread;
  }
}
