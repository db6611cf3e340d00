package io.holdfast.spring;

import java.util.Collections;
import java.util.IdentityHashMap;
import java.util.Set;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CompletionStage;
import org.springframework.transaction.support.TransactionSynchronization;
import org.springframework.transaction.support.TransactionSynchronizationManager;

/** Reports whether the transaction around a step commits the step's writes. Bound to its thread. */
final class StepCommit implements TransactionSynchronization {
  private final CompletableFuture<Boolean> committed = new CompletableFuture<>();
  private final Set<Object> laterSavepoints = Collections.newSetFromMap(new IdentityHashMap<>());

  private StepCommit() {}

  /** Requires an open transaction on this thread. */
  static CompletionStage<Boolean> watch() {
    var watcher = new StepCommit();
    TransactionSynchronizationManager.registerSynchronization(watcher);
    return watcher.committed;
  }

  /** The value is stored before other callbacks can go on with the workflow. */
  @Override
  public int getOrder() {
    return HIGHEST_PRECEDENCE;
  }

  @Override
  public void savepoint(Object savepoint) {
    laterSavepoints.add(savepoint);
  }

  @Override
  public void savepointRollback(Object savepoint) {
    if (!laterSavepoints.contains(savepoint)) {
      committed.complete(false);
    }
  }

  @Override
  public void afterCompletion(int status) {
    committed.complete(status == STATUS_COMMITTED);
  }
}
