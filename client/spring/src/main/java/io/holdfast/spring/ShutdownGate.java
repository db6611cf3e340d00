package io.holdfast.spring;

import io.holdfast.PendingJob;
import java.time.Duration;
import java.util.ArrayList;
import java.util.Collections;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.WeakHashMap;
import java.util.concurrent.TimeUnit;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Cancels the pending jobs of the transactions that are still open when the client closes.
 * Thread-safe. Their threads still run, so such a transaction can no longer begin its commit. One
 * that has begun it keeps its jobs.
 */
final class ShutdownGate implements AutoCloseable {
  private static final Logger LOG = LoggerFactory.getLogger(HoldfastTemplate.class);
  private static final Duration WAIT = Duration.ofSeconds(3);

  // The keys are weak, because a program can drop a transaction without ending it.
  private final Map<TransactionJobs, List<PendingJob>> cancellable = new WeakHashMap<>();
  private final Set<TransactionJobs> ending = Collections.newSetFromMap(new WeakHashMap<>());
  private int calls;
  private boolean isClosed;

  /** Like {@link #beginCall}, but throws an IllegalStateException during the shutdown. */
  synchronized void beginEnqueue() {
    if (isClosed) {
      throw new IllegalStateException(
          "could not add a job in this transaction, because the application is shutting down");
    }
    calls++;
  }

  /** The shutdown waits until {@link #endCall}. */
  synchronized void beginCall() {
    calls++;
  }

  synchronized void endCall() {
    calls--;
    notifyAll();
  }

  /** Requires that the transaction will call {@link #beginCommit} before it commits. */
  synchronized void addCancellable(TransactionJobs transaction, List<PendingJob> jobs) {
    if (!ending.contains(transaction)) {
      cancellable.computeIfAbsent(transaction, unused -> new ArrayList<>()).addAll(jobs);
    }
  }

  /** Forgets jobs that a rollback has cancelled. */
  synchronized void forget(TransactionJobs transaction, List<PendingJob> jobs) {
    cancellable.getOrDefault(transaction, new ArrayList<>()).removeAll(Set.copyOf(jobs));
  }

  /** Throws an IllegalStateException if the shutdown cancels the transaction's jobs. */
  synchronized void beginCommit(TransactionJobs transaction) {
    if (isClosed && !cancellable.getOrDefault(transaction, List.of()).isEmpty()) {
      throw new IllegalStateException("could not commit, because the application is shutting down "
          + "and has cancelled the jobs of this transaction");
    }
    cancellable.remove(transaction);
    ending.add(transaction);
  }

  /** The transaction has decided all its jobs. */
  synchronized void end(TransactionJobs transaction) {
    cancellable.remove(transaction);
    ending.remove(transaction);
    notifyAll();
  }

  @Override
  public void close() {
    List<PendingJob> jobs;
    synchronized (this) {
      isClosed = true;
      awaitCalls();
      jobs = cancellable.values().stream().flatMap(List::stream).toList();
    }
    if (!jobs.isEmpty()) {
      LOG.warn("the shutdown ends open transactions, so it cancels their {} jobs", jobs.size());
      PendingJob.cancelAll(jobs);
      awaitCalls(); // A rollback may have come first, and not have sent its cancellation yet.
    }
  }

  private synchronized void awaitCalls() {
    long end = System.nanoTime() + WAIT.toNanos();
    try {
      while ((calls > 0 || !ending.isEmpty()) && end - System.nanoTime() > 0) {
        TimeUnit.NANOSECONDS.timedWait(this, end - System.nanoTime());
      }
    } catch (InterruptedException interrupted) {
      Thread.currentThread().interrupt();
    }
  }
}
