package io.holdfast;

import java.util.concurrent.CompletableFuture;
import java.util.regex.Pattern;

/**
 * The future of a handle, which warns when it enters a race. Thread-safe.
 *
 * <p>Handlers rely on its ending at once, so it can neither end in the order of the rows nor count
 * its dependents. Instead it looks at its callers: applyToEither and its kin ask it for a new
 * future, and anyOf asks for the text of a Suspension that no earlier stage has wrapped.
 */
final class WatchedFuture<R> extends CompletableFuture<R> {
  private static final Pattern RACE = Pattern.compile("CompletableFuture.*([aA]nyOf|Either)");
  private static final int FRAMES_MAX = 12;

  private final Job<?> job;
  private final String step;

  WatchedFuture(Job<?> job, String step) {
    this.job = job;
    this.step = step;
  }

  void fail(Throwable error) {
    completeExceptionally(error instanceof Suspension ? new Suspension(this::checkCaller) : error);
  }

  @Override
  public <U> CompletableFuture<U> newIncompleteFuture() {
    checkCaller();
    return new WatchedFuture<>(job, step);
  }

  private void checkCaller() {
    boolean isRace = StackWalker.getInstance().walk(frames -> frames.limit(FRAMES_MAX)
        .dropWhile(frame -> !frame.getClassName().startsWith("java."))
        .takeWhile(frame -> frame.getClassName().startsWith("java."))
        .anyMatch(frame -> RACE.matcher(frame.getClassName() + frame.getMethodName()).find()));
    if (isRace) {
      job.warn(WarningKind.REPLAY_MAY_DIFFER,
          "The future of \"" + step + "\" is in a race that prefers its first argument.");
    }
  }
}
