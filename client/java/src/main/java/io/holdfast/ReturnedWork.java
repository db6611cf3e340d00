package io.holdfast;

import java.time.Duration;
import java.util.ArrayList;
import java.util.IdentityHashMap;
import java.util.Iterator;
import java.util.Map;
import java.util.concurrent.CompletionStage;
import java.util.concurrent.ExecutionException;
import java.util.concurrent.Future;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.TimeoutException;

/**
 * Waits for all futures in a value that a handler has returned, even after one of them has failed.
 *
 * <p>A cancelled future counts as done while its work may still run. So an interrupt only starts
 * the grace, and the futures are cancelled when that has ended.
 */
final class ReturnedWork {
  private static final int DEPTH_MAX = 1000; // as in Jackson
  private static final int ITERATIONS_MAX = 1_000_000;

  private final Duration grace;
  // Each container is opened once, which also ends cycles.
  private final Map<Object, Object> replacements = new IdentityHashMap<>();
  private Deadline graceEnd;
  private boolean interrupted;
  private Throwable error;
  private int iterations;

  private ReturnedWork(Job<?> job, Duration grace) {
    this.grace = grace;
    graceEnd = job.isCancelled() ? Deadline.after(grace) : null;
  }

  /**
   * Returns the value with the futures' values in their places. An interrupt stays set.
   *
   * @throws ExecutionException with the error or verdict that decides the job
   */
  static Object await(Object returned, Job<?> job, Duration grace) throws ExecutionException {
    if (Shape.of(returned) == Shape.PLAIN) {
      return returned;
    }
    var work = new ReturnedWork(job, grace);
    Object value = work.resolve(returned, 0);
    if (work.interrupted) {
      Thread.currentThread().interrupt();
    }
    if (work.error != null) {
      throw new ExecutionException("the work that the handler returned has failed", work.error);
    }
    return value;
  }

  private Object resolve(Object value, int depth) {
    Shape shape = Shape.of(value);
    if (shape == Shape.PLAIN) {
      return value;
    }
    try {
      if (depth > DEPTH_MAX) {
        throw new IllegalStateException("the handler returned a value with over 1,000 levels");
      }
      return switch (shape) {
        case VERDICT -> throw (Verdict) value;
        case OTHER_WORK -> throw new IllegalStateException(
            "the handler returned work that has not run, or that is no Future: " + value);
        case FUTURE -> resolve(get(value), depth + 1);
        case HANDLE -> get(((Handle<?>) value).returned());
        default -> resolveParts(shape, value, depth + 1);
      };
    } catch (Exception | Error thrown) { // The other futures may still run.
      error = Verdicts.stronger(error, Verdicts.decisive(thrown));
      return null;
    }
  }

  private Object resolveParts(Shape shape, Object container, int depth)
      throws IllegalAccessException, ExecutionException {
    Object known = replacements.putIfAbsent(container, container);
    if (known != null) {
      return known;
    }
    boolean changed = shape == Shape.SEQUENCE;
    Object[] parts = changed || shape == Shape.ITERABLE ? drain(container) : shape.open(container);
    for (int i = 0; i < parts.length; i++) {
      Object part = resolve(parts[i], depth);
      changed |= part != parts[i];
      parts[i] = part;
    }
    if (!changed || error != null) {
      return container;
    }
    Object replacement = shape.refill(container, parts);
    replacements.put(container, replacement);
    return replacement;
  }

  /** Runs lazy work. After an error, it returns the earlier elements, which may be futures. */
  private Object[] drain(Object sequence) {
    var parts = new ArrayList<Object>();
    try {
      for (Iterator<?> rest = Shape.iterate(sequence); rest.hasNext(); iterations++) {
        if (iterations == ITERATIONS_MAX) {
          throw new IllegalStateException("the handler returned iterators with over 1,000,000 "
              + "elements, such as a " + sequence.getClass().getName());
        }
        parts.add(rest.next());
      }
    } catch (Exception | Error thrown) {
      error = Verdicts.stronger(error, Verdicts.decisive(thrown));
    }
    return parts.toArray();
  }

  private Object get(Object work) throws ExecutionException, InterruptedException {
    Future<?> future =
        work instanceof CompletionStage<?> stage ? stage.toCompletableFuture() : (Future<?>) work;
    while (graceEnd == null || !graceEnd.passed() || future.isDone()) {
      interrupted |= Thread.interrupted(); // Some futures would throw even if they are done.
      if (interrupted && graceEnd == null) {
        graceEnd = Deadline.after(grace);
      }
      try {
        return graceEnd == null
            ? future.get() : future.get(graceEnd.left().toNanos(), TimeUnit.NANOSECONDS);
      } catch (InterruptedException cancelled) {
        interrupted = true;
      } catch (TimeoutException late) {
        break;
      }
    }
    future.cancel(true);
    throw new InterruptedException("the handler's future did not end within the grace");
  }
}
