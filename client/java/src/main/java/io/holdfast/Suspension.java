package io.holdfast;

/**
 * Unwinds the handler of a job that is suspended. It is no failure, and {@code catch (Exception e)}
 * does not catch it. Catching it changes nothing: the job is suspended whatever the handler then
 * returns or throws. A finally block runs at each suspension.
 */
public final class Suspension extends Error {
  private static final long serialVersionUID = 1;

  private final transient Runnable onToString; // Or null. See WatchedFuture.

  Suspension() {
    this(null);
  }

  Suspension(Runnable onToString) {
    super("the job is suspended, and its handler will run again", null, false, false);
    this.onToString = onToString;
  }

  @Override
  public String toString() {
    if (onToString != null) {
      onToString.run();
    }
    return super.toString();
  }
}
