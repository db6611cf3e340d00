package io.holdfast.spring;

import java.util.function.Supplier;
import org.springframework.transaction.support.TransactionSynchronizationManager;

/** Detects an enqueue of the Client bean that bypasses the thread's transaction by mistake. */
final class OpenTransactions {
  private static final ThreadLocal<Boolean> ON_PURPOSE = new ThreadLocal<>();

  private OpenTransactions() {}

  static boolean isBypassedByMistake() {
    return ON_PURPOSE.get() == null && canRollBack();
  }

  /** Returns whether this thread has a transaction whose writes can still roll back. */
  static boolean canRollBack() {
    return TransactionSynchronizationManager.isActualTransactionActive()
        && TransactionSynchronizationManager.isSynchronizationActive()
        && !TransactionSynchronizationManager.isCurrentTransactionReadOnly()
        && !(Internals.readsStacks() && Internals.isAfterEnd());
  }

  static <T> T bypass(Supplier<T> enqueue) {
    ON_PURPOSE.set(true);
    try {
      return enqueue.get();
    } finally {
      ON_PURPOSE.remove();
    }
  }

  /**
   * Counts the transactions whose last callbacks, such as event listeners, are running.
   * Once a callback has called a transactional method, only the stack shows that they have ended.
   * Without a readable stack, all have ended, so that no job waits for a commit that never comes.
   */
  static long endedOnStack() {
    return Internals.readsStacks() ? Internals.completionsOnStack() : Long.MAX_VALUE;
  }
}
