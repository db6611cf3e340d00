package io.holdfast;

import io.holdfast.v1.CancelReason;
import io.holdfast.v1.CancelledLease;
import io.holdfast.v1.ErrorReason;
import io.holdfast.v1.Subscribe;
import io.holdfast.v1.WorkerHealth;
import java.time.Duration;
import java.util.ArrayDeque;
import java.util.ArrayList;
import java.util.Deque;
import java.util.HashMap;
import java.util.HashSet;
import java.util.Map;
import java.util.Set;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.ExecutorService;
import java.util.concurrent.Executors;
import java.util.concurrent.ThreadFactory;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Moves jobs through a worker. Bound to the loop, except where a member says otherwise.
 *
 * <pre>
 * Feed - Runs - ready - running - settling - ended
 *                          \ cancelled, and still running after the grace: abandoned
 * </pre>
 *
 * <p>A job whose follow-ups wait at a limit needs no place, and neither do the jobs in line in its
 * queue. The worker skips a queue that has twice as many of those as it has places.
 */
final class Dispatcher implements Feed.Receiver {
  private static final Logger LOG = LoggerFactory.getLogger(Worker.class);
  private static final Duration STOP_CHECK = Duration.ofMillis(20);
  private static final Duration STOP_CONFIRMATION = Duration.ofSeconds(2);
  private static final Duration STOP_GRACE = Duration.ofSeconds(3);
  private static final int ABANDONED_TOLERATED = 10;
  private static final Set<CancelReason> GONE =
      Set.of(CancelReason.CANCEL_REASON_DELETED, CancelReason.CANCEL_REASON_PURGED);

  final Loop loop = new Loop(this::fail);
  final CompletableFuture<Void> closed = new CompletableFuture<>();
  final BlockedQueues blocked;
  volatile Duration stopTimeout; // Any thread may shorten it.

  private final WorkerBuilder.Settings settings;
  private final Events events;
  private final Feed feed;
  private final Leases leases;
  private final Settler settler;
  private final ExecutorService threads;
  private final Map<String, Runs> runs = new HashMap<>();
  private final Deque<Attempt> ready = new ArrayDeque<>();
  private final Set<Attempt> running = ConcurrentHashMap.newKeySet();
  private final Set<Attempt> abandoned = ConcurrentHashMap.newKeySet();
  private final Set<Attempt> settling = new HashSet<>();
  private int held;
  private boolean topUpPosted;
  private volatile Deadline stoppedAt;
  private Throwable fatal;

  Dispatcher(Calls calls, WorkerBuilder.Settings settings, ThreadFactory factory) {
    this.settings = settings;
    stopTimeout = settings.stopTimeout();
    Subscribe subscription = settings.subscription();
    events = new Events(settings.listener(), factory);
    blocked = new BlockedQueues(events);
    feed = new Feed(calls.nodes, loop, this, events, subscription);
    leases = new Leases(calls, loop, this::onLost, this::onCancel);
    settler = new Settler(calls, settings.retries(), subscription.getWorker().getName());
    threads = Executors.newCachedThreadPool(factory);
    for (String queue : subscription.getQueuesList()) {
      runs.put(queue, new Runs(calls, loop, this::makeReady, this::giveBack));
    }
  }

  void start() {
    feed.start();
  }

  /** Thread-safe. */
  WorkerStatus status() {
    boolean connected = events.connected && stoppedAt == null;
    return new WorkerStatus(connected, running.size(), abandoned.size(), events.counts());
  }

  @Override
  public int wanted() {
    return placesLeft(held, settling.size());
  }

  @Override
  public Feed.Demand wantedWithSkips() {
    int completing = 0;
    int inLine = 0;
    var skipped = new ArrayList<String>();
    for (BlockedQueue queue : blocked.list()) {
      int waiting = runs.get(queue.queue()).waiting();
      completing += queue.jobs();
      inLine += waiting;
      if (queue.jobs() + waiting >= 2 * places()) {
        skipped.add(queue.queue());
      }
    }
    int jobs = placesLeft(held - completing - inLine, settling.size() - completing);
    return new Feed.Demand(jobs, skipped);
  }

  private int places() {
    return settings.concurrency() + settings.prefetch();
  }

  /** A job frees its place when its handler ends, unless the settlements fall behind. */
  private int placesLeft(int jobs, int settlingJobs) {
    return places() - jobs + Math.min(settlingJobs, places());
  }

  @Override
  public WorkerHealth health() {
    return WorkerHealth.newBuilder()
        .setAbandonedHandlers(abandoned.size())
        .setStuck(abandoned.size() >= settings.concurrency())
        .build();
  }

  @Override
  public void take(io.holdfast.v1.Job job) {
    if (stoppedAt == null) {
      runs.get(job.getQueue()).add(hold(job));
    } else {
      refuse(job);
    }
  }

  @Override
  public void refuse(io.holdfast.v1.Job job) {
    giveBack(hold(job));
  }

  @Override
  public void leaseEnded(CancelledLease ended) {
    if (ended.getLeaseContinues()) {
      leases.requestCancel(ended.getLease());
    } else {
      leases.lose(ended.getLease(), GONE.contains(ended.getReason()));
    }
  }

  @Override
  public void fail(Throwable error) {
    fatal = fatal == null ? error : fatal;
    LOG.error("the worker cannot go on", error);
    stop();
  }

  void stop() {
    if (stoppedAt != null) {
      return;
    }
    stoppedAt = Deadline.after(Duration.ZERO);
    loop.execute(this::continueStop);
    feed.stop();
    ready.forEach(this::giveBack);
    ready.clear();
    runs.values().forEach(queue -> queue.clear().forEach(this::giveBack));
  }

  private Attempt hold(io.holdfast.v1.Job job) {
    Attempt attempt = settings.attempts().apply(job);
    held++;
    leases.add(attempt);
    return attempt;
  }

  private void makeReady(Attempt attempt) {
    if (!settling.contains(attempt)) { // It was cancelled while it stood in line.
      ready.add(attempt);
    }
    fillSlots();
  }

  private void fillSlots() {
    while (running.size() < settings.concurrency() && !ready.isEmpty()) {
      Attempt attempt = ready.poll();
      running.add(attempt);
      if (!attempt.timeout().isZero()) {
        attempt.timer =
            loop.after(attempt.timeout(), () -> cancel(attempt, Attempt.Cancel.TIMEOUT));
      }
      loop.when(CompletableFuture.supplyAsync(attempt::run, threads), (outcome, error) -> {
        abandoned.remove(attempt);
        freeSlot(attempt, error == null ? outcome : Outcome.thrown(attempt.job, error));
      });
    }
    // Handlers that end together share one message of credits.
    if (!topUpPosted) {
      topUpPosted = true;
      loop.execute(() -> {
        topUpPosted = false;
        feed.topUp();
      });
    }
  }

  private void freeSlot(Attempt attempt, Outcome outcome) {
    attempt.timer.cancel(false);
    if (running.remove(attempt)) {
      if (leases.holds(attempt)) {
        settle(attempt, attempt.job.cancelRequested ? Outcome.RETURNED : outcome);
      } else {
        end(attempt, Outcome.plain(Ending.LOST, null));
      }
    }
    fillSlots();
  }

  private void cancel(Attempt attempt, Attempt.Cancel reason) {
    if (attempt.cancel(reason)) {
      attempt.timer.cancel(false);
      attempt.timer = loop.after(settings.grace(), () -> abandon(attempt));
    }
  }

  private void abandon(Attempt attempt) {
    abandoned.add(attempt);
    events.stuck(attempt.job);
    if (abandoned.size() > Math.max(ABANDONED_TOLERATED, settings.concurrency())) {
      fail(new IllegalStateException(
          abandoned.size() + " handlers are stuck, and only a restart can end their threads"));
    }
    boolean timedOut = leases.holds(attempt) && !attempt.job.cancelRequested;
    freeSlot(attempt, timedOut ? attempt.timedOut() : Outcome.RETURNED);
  }

  private void onLost(Attempt attempt) {
    if (running.contains(attempt)) {
      cancel(attempt, Attempt.Cancel.LEASE_LOST);
    } else if (!settling.contains(attempt)) { // Otherwise the settlement's answer decides.
      ready.remove(attempt);
      end(attempt, Outcome.plain(Ending.LOST, null));
    }
  }

  private void onCancel(Attempt attempt) {
    if (running.contains(attempt)) {
      cancel(attempt, Attempt.Cancel.REQUESTED);
    } else {
      ready.remove(attempt);
      giveBack(attempt);
    }
  }

  private void giveBack(Attempt attempt) {
    settle(attempt, Outcome.RETURNED);
  }

  private void settle(Attempt attempt, Outcome outcome) {
    if (!settling.add(attempt)) {
      return;
    }
    var settled =
        settler.settle(attempt.job, outcome, limit -> loop.execute(() -> onLimit(attempt, limit)));
    loop.when(settled, (accepted, error) -> {
      boolean gone = error != null && error.is(ErrorReason.JOB_NOT_FOUND);
      attempt.gone |= gone;
      Throwable unexpected = gone && attempt.job.cancelRequested ? null : error;
      end(attempt, error == null ? accepted : Outcome.plain(Ending.LOST, unexpected));
    });
  }

  private void onLimit(Attempt attempt, HoldfastException limit) {
    if (settling.contains(attempt)) {
      blocked.reject(attempt, limit);
      fillSlots();
    }
  }

  private void end(Attempt attempt, Outcome outcome) {
    held--;
    settling.remove(attempt);
    blocked.remove(attempt);
    leases.remove(attempt);
    events.ended(attempt, outcome);
    runs.get(attempt.job.queue()).end(attempt, outcome.ending());
    fillSlots();
  }

  private void continueStop() {
    Deadline cancelAt = stoppedAt.plus(stopTimeout);
    boolean dry = feed.isDry() || stoppedAt.plus(STOP_CONFIRMATION).passed();
    if (held == 0 && dry || cancelAt.plus(STOP_GRACE).passed()) {
      close();
      return;
    }
    // Reading a stack pauses the JVM, so many handlers are checked less often.
    loop.after(STOP_CHECK.plusMillis(Math.min(running.size() * 5, 500)), this::continueStop);
    settler.hurried = cancelAt.passed();
    for (Attempt attempt : running) {
      if (attempt.isExiting()) {
        var exit = new IllegalStateException("the handler called System.exit");
        freeSlot(attempt, Outcome.thrown(attempt.job, exit));
      } else if (cancelAt.passed()) {
        attempt.cancel(Attempt.Cancel.STOP);
      }
    }
  }

  private void close() {
    if (held > 0) {
      LOG.warn("the worker closes with {} unfinished jobs, whose leases will expire", held);
    }
    try {
      loop.close();
      threads.shutdown();
      feed.close();
      events.close();
    } finally {
      if (fatal == null) {
        closed.complete(null);
      } else {
        closed.completeExceptionally(fatal);
      }
    }
  }
}
