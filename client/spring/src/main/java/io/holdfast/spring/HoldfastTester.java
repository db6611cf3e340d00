package io.holdfast.spring;

import io.holdfast.Client;
import io.holdfast.DrainOptions;
import io.holdfast.DrainResult;
import io.holdfast.HoldfastException;
import io.holdfast.Job;
import io.holdfast.TemporaryNode;
import io.holdfast.v1.ErrorReason;
import io.holdfast.v1.JobState;
import java.time.Duration;
import java.util.Comparator;
import java.util.List;
import java.util.stream.Stream;
import org.springframework.transaction.support.TransactionSynchronizationManager;
import org.springframework.util.Assert;

/**
 * Inspects and runs the jobs of a {@link HoldfastTest}. Each method first moves the committed rows
 * of the outbox to the node, and throws an IllegalStateException inside a transaction.
 */
public final class HoldfastTester {
  private final TemporaryNode node;
  private final Client client;
  private final HoldfastWorker worker;
  private final TestRelay relay;

  HoldfastTester(TemporaryNode node, Client client, HoldfastWorker worker, TestRelay relay) {
    this.node = node;
    this.client = client;
    this.worker = worker;
    this.relay = relay;
  }

  /** Returns the data of a queue's ready and delayed jobs, oldest first. It runs none of them. */
  public <T> List<T> waiting(String queue, Class<T> type) {
    flush();
    try {
      return Stream.of(JobState.JOB_STATE_READY, JobState.JOB_STATE_DELAYED)
          .flatMap(state -> client.listJobs(queue, state, type))
          .filter(job -> !job.info().hasPendingUntil())
          .sorted(Comparator.comparingLong(Job::id)).map(Job::data).toList();
    } catch (HoldfastException error) {
      if (!error.is(ErrorReason.QUEUE_NOT_FOUND)) {
        throw error;
      }
      return List.of();
    }
  }

  /**
   * Runs the listeners until their queues have no work left, including the jobs that they add. It
   * skips delays and the waits between retries. A listener's exception shows only in the result.
   *
   * @throws io.holdfast.DrainException after 30 s or 1,000 failures
   */
  public DrainResult drain() {
    return drain(new DrainOptions());
  }

  /** Drains with other limits, or without skipping time. */
  public DrainResult drain(DrainOptions options) {
    Assert.state(worker.hasListeners(), "the application has no @HoldfastListener to run");
    flush();
    // A listener's rows must arrive before its job ends, or the drain would stop or skip time.
    return node.drain(worker.builder().use((job, next) -> {
      try {
        return next.call();
      } finally {
        relay.flush();
      }
    }).build(), options);
  }

  /** Moves the node's clock forward. The application's clock stays as it is. */
  public void advance(Duration span) {
    flush();
    node.advance(span);
  }

  private void flush() {
    Assert.state(!TransactionSynchronizationManager.isActualTransactionActive(), "a job exists "
        + "only after its transaction has committed; remove @Transactional from the test, or first "
        + "call TestTransaction.flagForCommit() and TestTransaction.end()");
    relay.flush();
  }
}
