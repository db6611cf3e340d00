package io.holdfast.spring;

import io.holdfast.HoldfastException;
import io.holdfast.PendingJob;
import java.sql.SQLException;
import java.util.ArrayList;
import java.util.IdentityHashMap;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.function.Supplier;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;
import org.springframework.transaction.support.TransactionSynchronization;
import org.springframework.transaction.support.TransactionSynchronizationManager;

/** Releases or cancels the pending jobs of one transaction. Bound to its thread. */
final class TransactionJobs implements TransactionSynchronization {
  private static final Logger LOG = LoggerFactory.getLogger(HoldfastTemplate.class);

  /** The state at a savepoint. */
  private record Mark(int jobs, RuntimeException failure) {}

  private final ShutdownGate gate;
  private final List<PendingJob> jobs = new ArrayList<>();
  private final Map<Object, Mark> savepoints = new IdentityHashMap<>();
  private RuntimeException failure; // Of an enqueue. It forbids the commit.
  private CommitWatch commit; // Null until the commit begins, and without JDBC.
  private boolean isCompleting; // Whether Spring has called beforeCompletion.
  private boolean succeeded;

  private TransactionJobs(ShutdownGate gate) {
    this.gate = gate;
  }

  /** Enqueues in the thread's transaction. */
  static void add(ShutdownGate gate, Supplier<List<PendingJob>> enqueue) {
    TransactionJobs own = current().orElseGet(() -> new TransactionJobs(gate));
    TransactionSynchronizationManager.registerSynchronization(own); // Spring keeps a set.
    try {
      own.gate.beginEnqueue();
    } catch (IllegalStateException closed) {
      throw own.forbidCommit(closed);
    }
    try {
      own.track(enqueue.get());
    } catch (HoldfastException error) {
      throw own.forbidCommit(error);
    } finally {
      own.gate.endCall();
    }
    if (HoldfastTemplate.HAS_JDBC && JdbcTransactions.hasHiddenSavepoint()) {
      LOG.warn("a rollback to a savepoint will not cancel this job; upgrade to Spring Boot 3.4");
    }
  }

  /** Returns how many jobs wait for the thread's transaction. */
  static int count() {
    return current().map(own -> own.jobs.size()).orElse(0);
  }

  /** The jobs come before those that event listeners add after the commit. */
  @Override
  public int getOrder() {
    return HIGHEST_PRECEDENCE;
  }

  @Override
  public void savepoint(Object savepoint) {
    savepoints.put(savepoint, new Mark(jobs.size(), failure));
  }

  @Override
  public void savepointRollback(Object savepoint) {
    // An unknown savepoint is older than the first enqueue.
    Mark mark = savepoints.getOrDefault(savepoint, new Mark(0, null));
    failure = mark.failure;
    cancelFrom(Math.min(mark.jobs, jobs.size()));
  }

  /** Unlike a flag on the connection, this works with every transaction manager. */
  @Override
  public void beforeCommit(boolean readOnly) {
    if (failure != null) {
      cancelFrom(0);
      // After a TransactionException, Spring would skip the rollback.
      throw new IllegalStateException(
          "the transaction is rollback-only, because it could not add a job", failure);
    }
    gate.beginCommit(this);
  }

  /** Handles a failure in another beforeCommit callback. Spring ignores exceptions from here. */
  @Override
  public void beforeCompletion() {
    isCompleting = true;
    try {
      if (failure != null && HoldfastTemplate.HAS_JDBC && mayBeCommitting()
          && JdbcTransactions.undoBeforeCommit()) {
        cancelFrom(0);
      }
    } catch (SQLException error) {
      LOG.error("could not roll back a transaction that failed to add a job", error);
    }
    watchCommit();
  }

  @Override
  public void afterCommit() {
    succeeded = true;
  }

  @Override
  public void afterCompletion(int status) {
    try {
      decide(status);
    } finally {
      gate.end(this);
    }
  }

  private void track(List<PendingJob> added) {
    jobs.addAll(added);
    if (!OpenTransactions.canRollBack()) {
      return;
    }
    if (mayBeCommitting()) {
      watchCommit(); // A JPA callback can enqueue after the time for beforeCompletion.
    } else if (Internals.readsStacks()) { // Otherwise the time for beforeCommit may have passed.
      gate.addCancellable(this, added);
    }
  }

  private RuntimeException forbidCommit(RuntimeException error) {
    failure = error;
    if (HoldfastTemplate.HAS_JDBC) {
      JdbcTransactions.setRollbackOnly();
    }
    return error;
  }

  private void decide(int status) {
    if (commit != null) {
      commit.stop();
    }
    if (commit != null && commit.hasRolledBack()) {
      cancelFrom(0);
    } else if (status == STATUS_COMMITTED
        // A @Transactional method has joined a transaction that had ended.
        || status == STATUS_UNKNOWN && succeeded && OpenTransactions.endedOnStack() > 1) {
      PendingJob.releaseAll(jobs);
    } else if ((commit == null || !commit.isInDoubt()) && hasRolledBack(status)) {
      cancelFrom(0);
    } else {
      for (PendingJob job : jobs) {
        LOG.warn("job {} will run within 60 s, because its commit may have succeeded", job.id());
        job.abandon();
      }
    }
  }

  private void watchCommit() {
    if (HoldfastTemplate.HAS_JDBC && commit == null && !jobs.isEmpty() && mayBeCommitting()) {
      commit = new CommitWatch();
    }
  }

  private void cancelFrom(int first) {
    List<PendingJob> undone = jobs.subList(first, jobs.size());
    undone.forEach(job -> LOG.info("cancelling job {} after a rollback", job.id()));
    gate.beginCall();
    try {
      gate.forget(this, undone);
      PendingJob.cancelAll(undone);
    } finally {
      gate.endCall();
    }
    undone.clear();
  }

  /**
   * The status misleads when the connection breaks. A failed rollback is UNKNOWN, although nothing
   * can commit. With JPA, a commit whose response was lost is ROLLED_BACK.
   */
  private boolean hasRolledBack(int status) {
    if (Internals.readsStacks() && Internals.isRollingBack()) {
      return true;
    } else if (!Internals.readsStacks() && !isCompleting) {
      return false; // The job was added during a commit, which nothing has watched.
    }
    return status == STATUS_ROLLED_BACK
        && !(HoldfastTemplate.HAS_JDBC && JdbcTransactions.hasBrokenConnection());
  }

  /** Spring's callbacks do not say so for a job that is added during the commit. */
  private boolean mayBeCommitting() {
    return Internals.readsStacks() ? Internals.isCommitting() : isCompleting;
  }

  private static Optional<TransactionJobs> current() {
    return TransactionSynchronizationManager.getSynchronizations().stream()
        .filter(TransactionJobs.class::isInstance).map(TransactionJobs.class::cast).findFirst();
  }
}
