package io.holdfast;

/** What a client does with a call that probably does not do what its author meant. */
public enum WarningMode {
  /** Makes the call, and logs each warning once for each queue. */
  WARN,
  /**
   * For tests and scripts: the call fails with WARNING_REJECTED, and changes nothing. Warnings
   * about completions, and those of later versions, are still only logged.
   */
  ERROR
}
