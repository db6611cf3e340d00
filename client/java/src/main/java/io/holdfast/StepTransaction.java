package io.holdfast;

import java.util.concurrent.CompletionStage;

/**
 * For frameworks: watches what one step does in the transaction around it. The thread that runs
 * the step's function calls these methods when that function has ended, {@link #stop} first.
 */
public interface StepTransaction {
  /** What a step has written in the transaction. */
  enum Writes {
    /** The step is stored at once. */
    NONE,
    /** The step is stored after the commit, or with a warning at an earlier suspension. */
    UNKNOWN,
    /** The step is stored after the commit. An earlier suspension buries the job. */
    SEEN
  }

  /** Stops watching. It must not throw. */
  Writes stop();

  /** The transaction's thread completes it, with true if the writes commit. Unused after NONE. */
  CompletionStage<Boolean> committed();

  /** Returns whether a rollback could undo the step unnoticed, which causes a warning. */
  boolean mayMissRollback();
}
