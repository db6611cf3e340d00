package io.holdfast;

/**
 * Stands for an exception that a step threw in an earlier run, and whose class this process does
 * not know. It has the original's message.
 */
public final class StepFailedException extends RuntimeException {
  private static final long serialVersionUID = 1;

  private final String step;
  private final String type;

  StepFailedException(String step, String type, String message, Throwable cause) {
    super(message, cause);
    this.step = step;
    this.type = type;
  }

  /**
   * Lets all workers of this process throw this exact class in a replay. The copy has the message,
   * three causes, and the fields that are numbers, booleans, enums or short strings. Other fields,
   * and those with names like token or header, are null, which causes the warning
   * replay_may_differ. If the handler then takes another path, the job is buried.
   *
   * <p>The JDK's most common exceptions are already registered. So are the response errors of
   * Spring's HTTP clients, which also keep their status.
   */
  public static void register(Class<? extends Exception> type) {
    ErrorClasses.register(Checks.present(type, "type"));
  }

  /** Returns the step's name. */
  public String step() {
    return step;
  }

  /** Returns the name of the original's class. */
  public String type() {
    return type;
  }
}
