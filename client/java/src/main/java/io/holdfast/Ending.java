package io.holdfast;

/** What became of a job that a worker had. */
public enum Ending {
  /** It succeeded and is deleted. */
  DONE,
  /** It failed. The retry policy decides whether it runs again. */
  FAILED,
  /** It went back to its queue without a failure, or waits for its children or sleeps. */
  RETURNED,
  /** It is set aside until someone kicks or deletes it. */
  BURIED,
  /** It was cancelled. Or it may run again: its lease ended, or its outcome is unconfirmed. */
  LOST;

  boolean isFailure() {
    return this == FAILED || this == BURIED;
  }
}
