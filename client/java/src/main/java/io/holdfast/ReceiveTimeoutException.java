package io.holdfast;

/**
 * The timeout of a {@link Job#receive} has passed. A later message goes to the next receive. If it
 * ends the handler, the job is buried. A kick waits again, unless the handler has acted on it.
 */
public final class ReceiveTimeoutException extends RuntimeException {
  private static final long serialVersionUID = 1;

  ReceiveTimeoutException(String name) {
    super("no message with the name \"" + name + "\" arrived in time");
  }
}
