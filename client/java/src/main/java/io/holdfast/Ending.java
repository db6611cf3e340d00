package io.holdfast;

/** What became of a job that a worker had. */
public enum Ending {
  /** It succeeded and is deleted. */
  DONE,
  /** It failed. The retry policy decides whether it runs again. */
  FAILED,
  /** It went back to its queue without a failure. */
  RETURNED,
  /** It is set aside until someone kicks or deletes it. */
  BURIED,
  /** Its lease ended, or the server did not confirm the outcome. It may run again. */
  LOST;

  boolean isFailure() {
    return this == FAILED || this == BURIED;
  }
}
