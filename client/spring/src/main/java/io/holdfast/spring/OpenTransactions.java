package io.holdfast.spring;

import java.util.function.Supplier;
import org.springframework.transaction.support.TransactionSynchronizationManager;
import org.springframework.transaction.support.TransactionSynchronizationUtils;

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
        && !hasEnded();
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
   */
  static long endedOnStack() {
    return StackWalker.getInstance().walk(frames -> frames.filter(frame ->
        frame.getClassName().equals(TransactionSynchronizationUtils.class.getName())
            && frame.getMethodName().equals("invokeAfterCompletion")).count());
  }

  /** Spring still reports a transaction as active in the callbacks after its commit. */
  private static boolean hasEnded() {
    return StackWalker.getInstance().walk(frames -> frames.anyMatch(frame ->
        frame.getClassName().equals(TransactionSynchronizationUtils.class.getName())
            && frame.getMethodName().startsWith("invokeAfter")));
  }
}
