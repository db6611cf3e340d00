package io.holdfast;

import java.time.Duration;
import java.util.Map;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.LinkedBlockingQueue;
import java.util.concurrent.ThreadFactory;
import java.util.concurrent.ThreadPoolExecutor;
import java.util.concurrent.TimeUnit;
import java.util.stream.Stream;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;
import org.slf4j.helpers.NOPLogger;

/** Logs and counts what happens in a worker, and passes it to the listener. Thread-safe. */
final class Events {
  private static final Logger LOG = LoggerFactory.getLogger(Worker.class);
  private static final int BACKLOG_MAX = 10_000;
  private static final Duration FOREIGN_INTERVAL = Duration.ofSeconds(30);

  private final Map<Ending, Long> counts = new ConcurrentHashMap<>();
  private final WorkerListener listener;
  private final ThreadPoolExecutor thread;
  private Deadline showForeignAt = Deadline.after(Duration.ZERO);

  /** The listener may be null. */
  Events(WorkerListener listener, ThreadFactory threads) {
    this.listener = listener;
    thread = new ThreadPoolExecutor(1, 1, 0, TimeUnit.SECONDS,
        new LinkedBlockingQueue<>(BACKLOG_MAX), threads, new ThreadPoolExecutor.DiscardPolicy());
    Stream.of(Ending.values()).forEach(ending -> counts.put(ending, 0L));
  }

  Map<Ending, Long> counts() {
    return Map.copyOf(counts);
  }

  void connected(String node) {
    LOG.info("{} sends jobs", node);
    tell(() -> listener.onConnected(node));
  }

  void disconnected(String node, HoldfastException error) {
    LOG.warn("{} sends no jobs, so the worker reconnects{}",
        node, error.isForeign() ? "" : ": " + error.getMessage());
    tell(() -> listener.onDisconnected(node, error));
  }

  synchronized void foreignResponse(HoldfastException error) {
    if (showForeignAt.passed()) {
      showForeignAt = Deadline.after(FOREIGN_INTERVAL);
      Warnings.show(LOG, error.text());
    }
  }

  void failed(Throwable error) {
    LOG.error("the worker cannot go on", error);
    if (LOG instanceof NOPLogger) {
      System.err.println("holdfast: the worker cannot go on: " + Failures.message(error));
    }
  }

  void stuck(Invocation call) {
    LOG.warn("the handler of {} has ignored its cancellation and is abandoned", call);
    tell(() -> listener.onStuck(call.jobs[0]));
  }

  void blocked(BlockedQueue queue) {
    tell(() -> listener.onBlocked(queue));
  }

  void unblocked(String queue) {
    tell(() -> listener.onUnblocked(queue));
  }

  void ended(Attempt attempt, Outcome outcome) {
    Job<?> job = attempt.job;
    counts.merge(outcome.ending(), 1L, Long::sum);
    if (outcome.ending() == Ending.LOST && attempt.isDeleted()) {
      LOG.info("{} was cancelled, or has left its queue in another way", job);
    } else if (outcome.ending() == Ending.LOST) {
      LOG.warn(job + " has lost its lease and may run again", outcome.error());
    }
    tell(() -> listener.onEnded(job, outcome.ending(), outcome.error()));
  }

  /** Gives the listener a second to catch up. */
  void close() {
    thread.shutdown();
    try {
      thread.awaitTermination(1, TimeUnit.SECONDS);
    } catch (InterruptedException interrupted) {
      Thread.currentThread().interrupt();
    }
  }

  private void tell(Runnable event) {
    if (listener != null) {
      thread.execute(() -> {
        try {
          event.run();
        } catch (RuntimeException error) {
          LOG.warn("the worker's listener failed", error);
        }
      });
    }
  }
}
