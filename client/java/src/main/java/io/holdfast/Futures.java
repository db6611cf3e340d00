package io.holdfast;

import java.time.Duration;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CompletionException;
import java.util.concurrent.ExecutionException;
import java.util.concurrent.Executor;
import java.util.concurrent.Executors;
import java.util.concurrent.ThreadFactory;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.atomic.AtomicInteger;

/** Waits for futures, and runs their delayed steps. */
final class Futures {
  /** For steps that may run users' code. The common pool may be blocked by our callers. */
  static final Executor CALLBACKS = Executors.newCachedThreadPool(daemons("holdfast-callback"));
  /** For short steps that never block. It runs them on the calling thread. */
  static final Executor DIRECT = Runnable::run;

  private Futures() {}

  static ThreadFactory daemons(String name) {
    var count = new AtomicInteger();
    return task -> {
      var thread = new Thread(task, name + "-" + count.incrementAndGet());
      thread.setDaemon(true);
      return thread;
    };
  }

  static CompletableFuture<Void> pause(Duration span) {
    return CompletableFuture.runAsync(
        () -> {},
        CompletableFuture.delayedExecutor(span.toNanos(), TimeUnit.NANOSECONDS, CALLBACKS));
  }

  static Throwable unwrap(Throwable error) {
    boolean wraps = error instanceof CompletionException || error instanceof ExecutionException;
    return wraps && error.getCause() != null ? error.getCause() : error;
  }

  /** Blocks for the value. An interrupt cancels the future, and stays set. */
  static <T> T await(CompletableFuture<T> future) {
    try {
      return future.get();
    } catch (InterruptedException interrupted) {
      future.cancel(false);
      Thread.currentThread().interrupt();
      throw HoldfastException.cancelled("the thread was interrupted").withOutcomeKnown(false);
    } catch (ExecutionException failed) {
      if (failed.getCause() instanceof RuntimeException error
          && error.getClass() != HoldfastException.class) {
        throw error;
      }
      throw new HoldfastException("", HoldfastException.of(failed));
    }
  }
}
