package io.holdfast;

/** A drain reached its timeout or its limit of failures. */
public final class DrainException extends IllegalStateException {
  private static final long serialVersionUID = 1;

  private final transient DrainResult result;

  DrainException(String why, DrainResult result) {
    super("the queues did not drain: " + why + "; " + result);
    this.result = result;
  }

  /** Returns the counts until then. */
  public DrainResult result() {
    return result;
  }
}
