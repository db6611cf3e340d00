package io.holdfast;

import java.time.Duration;
import java.util.List;
import java.util.concurrent.Callable;
import java.util.concurrent.ExecutionException;
import java.util.concurrent.atomic.AtomicInteger;

/** Runs a handler inside its middleware, by the rules of {@link Middleware#around}. */
final class Chain<T> {
  /** A normal end. Middleware sees a skip as null, but only a skip outweighs a cancellation. */
  record Returned(Object value, boolean skipped) {
    static final Returned SKIPPED = new Returned(null, true);
  }

  private final Job<T> job;
  private final ResultHandler<T> handler;
  private final List<Middleware> middleware;
  private final Duration grace;
  // Whether an interrupt has cut the handler's last run short. Middleware cancels in this way.
  private volatile boolean cutShort;
  // What middleware has caught since the handler's last start, or null.
  private volatile Throwable caught;

  Chain(Job<T> job, ResultHandler<T> handler, List<Middleware> middleware, Duration grace) {
    this.job = job;
    this.handler = handler;
    this.middleware = middleware;
    this.grace = grace;
  }

  /** Throws a real error, or a verdict other than skip. */
  Returned run() throws Exception {
    Returned returned = runFrom(0);
    if (caught != null && !returned.skipped && !job.isCancelled()
        && (job.workflow == null || !job.workflow.isMarked())) {
      job.warn(WarningKind.ERROR_SWALLOWED,
          "Job " + job.id() + " threw " + caught.getClass().getName() + ".");
    }
    return returned;
  }

  private Returned runFrom(int index) throws Exception {
    int followUps = job.followUps.size();
    Workflow.Point point = job.workflow == null ? Workflow.Point.START : job.workflow.point();
    try {
      return index == middleware.size() ? runHandler() : runMiddleware(index);
    } catch (Exception | Error thrown) {
      Throwable error = Verdicts.decisive(thrown);
      if (job.workflow != null) {
        if (index == middleware.size() && Verdicts.isSkip(error)) {
          job.workflow.skipped();
        }
        error = job.workflow.threw(error, point);
      }
      if (Verdicts.isSkip(error)) {
        return Returned.SKIPPED;
      }
      job.followUps.keepFirst(followUps);
      caught = error;
      if (error instanceof Exception exception) {
        throw exception;
      } else if (error == thrown) {
        throw thrown;
      }
      throw new ExecutionException(error);
    }
  }

  private Returned runHandler() throws Exception {
    job.handlerThread = Thread.currentThread();
    cutShort = false;
    caught = null;
    Invocation.noteVerdict(null);
    Object value;
    try {
      value = ReturnedWork.await(handler.handle(job), job, grace);
      if (job.workflow != null && !Thread.currentThread().isInterrupted()) {
        job.workflow.returned();
      }
    } catch (Exception | Error thrown) {
      cutShort = Thread.currentThread().isInterrupted() || Verdicts.isInterrupt(thrown);
      throw thrown;
    }
    // Attempt judges the worker's own cancellations.
    if (!job.isCancelled() && Thread.interrupted()) {
      cutShort = true;
      throw interrupted();
    }
    return new Returned(value, false);
  }

  private Returned runMiddleware(int index) throws Exception {
    var next = new Next(index + 1);
    Object result = middleware.get(index).around(job, next);
    if (result != next.returned.value) {
      result = ReturnedWork.await(result, job, grace);
    }
    if (!next.called || next.running.get() > 0) {
      throw new IllegalStateException("a middleware returned before the handler had ended; "
          + "wait for next.call(), or throw Verdict.skip()");
    }
    if (next.unforgivable != null) {
      throw next.unforgivable;
    }
    Returned inner = next.returned;
    if (cutShort && !inner.skipped) {
      throw interrupted();
    }
    return result == null ? inner : new Returned(result, inner.skipped);
  }

  private static InterruptedException interrupted() {
    return new InterruptedException("the handler was interrupted, so its work may be unfinished");
  }

  /** The rest of the chain. It remembers how its last run has ended. */
  private final class Next implements Callable<Object> {
    final AtomicInteger running = new AtomicInteger();
    volatile boolean called;
    volatile Returned returned = new Returned(null, false);
    volatile RuntimeException unforgivable;
    private final int index;

    Next(int index) {
      this.index = index;
    }

    @Override
    public Object call() throws Exception {
      running.incrementAndGet();
      called = true;
      unforgivable = null;
      returned = new Returned(null, false);
      try {
        returned = runFrom(index);
        return returned.value;
      } catch (Verdict | ChildFailedException thrown) {
        unforgivable = thrown;
        throw thrown;
      } finally {
        running.decrementAndGet();
      }
    }
  }
}
