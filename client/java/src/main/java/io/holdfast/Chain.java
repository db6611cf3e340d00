package io.holdfast;

import java.util.List;
import java.util.Set;
import java.util.concurrent.Callable;
import java.util.concurrent.CompletionStage;
import java.util.concurrent.ExecutionException;
import java.util.concurrent.Future;
import java.util.concurrent.atomic.AtomicInteger;
import java.util.stream.BaseStream;
import java.util.stream.Stream;

/** Runs a handler inside its middleware, by the rules of {@link Middleware#around}. */
record Chain<T>(Job<T> job, ResultHandler<T> handler, List<Middleware> middleware) {
  private static final int NESTED_FUTURES_MAX = 100;
  // These do nothing until someone subscribes. Reactor's Mono and Flux are publishers.
  private static final Set<String> REACTIVE = Set.of(
      "java.util.concurrent.Flow$Publisher",
      "org.reactivestreams.Publisher",
      "io.smallrye.mutiny.Uni");

  /** Returns the job's result. */
  Object run() throws Exception {
    return runFrom(0);
  }

  private Object runFrom(int index) throws Exception {
    int followUps = job.followUpCount();
    try {
      return index == middleware.size() ? resolve(handler.handle(job)) : runMiddleware(index);
    } catch (Exception | Error thrown) {
      Throwable error = Futures.unwrap(thrown);
      if (error instanceof Verdict verdict && verdict.ending == Ending.DONE) {
        return null;
      }
      job.keepFollowUps(followUps);
      if (error instanceof Exception exception) {
        throw exception;
      }
      throw thrown;
    }
  }

  private Object runMiddleware(int index) throws Exception {
    var next = new Next(() -> runFrom(index + 1));
    Object result = resolve(middleware.get(index).around(job, next));
    if (!next.called || next.running.get() > 0) {
      throw new IllegalStateException("a middleware returned before the handler had ended; "
          + "wait for next.call(), or throw Verdict.skip()");
    }
    if (next.verdict != null) {
      throw next.verdict;
    }
    return result == null ? next.result : result;
  }

  private static Object resolve(Object returned) throws InterruptedException, ExecutionException {
    Object value = returned;
    for (int depth = 0; depth < NESTED_FUTURES_MAX; depth++) {
      if (value instanceof CompletionStage<?> stage) {
        value = await(stage.toCompletableFuture());
      } else if (value instanceof Future<?> future) {
        value = await(future);
      } else if (value instanceof Verdict verdict) {
        throw verdict;
      } else if (value instanceof Runnable || value instanceof Callable
          || value instanceof BaseStream || value != null && isReactive(value.getClass())) {
        break;
      } else {
        return value;
      }
    }
    throw new IllegalStateException("the handler returned work that has not run: " + value);
  }

  private static boolean isReactive(Class<?> type) {
    return type != null
        && (REACTIVE.contains(type.getName()) || type.getName().startsWith("io.reactivex.")
            || isReactive(type.getSuperclass())
            || Stream.of(type.getInterfaces()).anyMatch(Chain::isReactive));
  }

  private static Object await(Future<?> future) throws InterruptedException, ExecutionException {
    try {
      return future.get();
    } catch (InterruptedException interrupted) {
      future.cancel(true);
      throw interrupted;
    }
  }

  /** The rest of the chain. It remembers how its last run has ended. */
  private static final class Next implements Callable<Object> {
    final AtomicInteger running = new AtomicInteger();
    volatile boolean called;
    volatile Object result;
    volatile Verdict verdict;
    private final Callable<Object> rest;

    Next(Callable<Object> rest) {
      this.rest = rest;
    }

    @Override
    public Object call() throws Exception {
      running.incrementAndGet();
      called = true;
      verdict = null;
      result = null;
      try {
        result = rest.call();
        return result;
      } catch (Verdict thrown) {
        verdict = thrown;
        throw thrown;
      } finally {
        running.decrementAndGet();
      }
    }
  }
}
