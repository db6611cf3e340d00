package io.holdfast;

import io.holdfast.Attempt.State;
import io.holdfast.Invocation.Cancel;
import io.holdfast.v1.CancelReason;
import io.holdfast.v1.CancelledLease;
import io.holdfast.v1.ErrorReason;
import io.holdfast.v1.Subscribe;
import io.holdfast.v1.WorkerHealth;
import java.time.Duration;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.HashSet;
import java.util.LinkedHashSet;
import java.util.List;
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
 * Feed - in line (Runs) - ready (Collector) - running - ran - settling - ended
 *                                               |        \ after a shared failure: in line again
 *                                               \ cancelled, and runs on after the grace: abandoned
 * </pre>
 *
 * <p>The queues that share {@link Slots} get them in the order in which their calls became due.
 */
final class Dispatcher implements Feed.Receiver {
  private static final Logger LOG = LoggerFactory.getLogger(Worker.class);
  private static final Duration STOP_CHECK = Duration.ofMillis(20);
  private static final Duration STOP_CONFIRMATION = Duration.ofSeconds(2);
  private static final Duration STOP_GRACE = Duration.ofSeconds(3);
  private static final Duration STEP_CHECK = Duration.ofSeconds(1);
  private static final int ABANDONED_TOLERATED = 10;
  private static final Set<CancelReason> GONE =
      Set.of(CancelReason.CANCEL_REASON_DELETED, CancelReason.CANCEL_REASON_PURGED);

  final Loop loop = new Loop(this::fail);
  final CompletableFuture<Void> closed = new CompletableFuture<>();
  final BlockedQueues blocked;
  volatile Duration stopTimeout; // Any thread may shorten it.

  private final WorkerBuilder.Settings settings;
  private final Events events;
  private final List<Feed> feeds = new ArrayList<>();
  private final Probes probes;
  private final Leases leases;
  private final Settler settler;
  private final PrefetchCheck prefetchCheck;
  private final ProgramWatch programs;
  private final ExecutorService threads;
  private final Map<String, Runs> runs = new HashMap<>();
  private final List<Slots> allSlots;
  private final int concurrency; // Of all queues together.
  private final Map<Slots, Places> places = new HashMap<>();
  private final Map<String, Collector> collectors = new HashMap<>();
  private final Set<Attempt> held = new LinkedHashSet<>();
  private final Set<Invocation> running = ConcurrentHashMap.newKeySet();
  private final Set<Invocation> abandoned = ConcurrentHashMap.newKeySet();
  private boolean topUpPosted;
  private volatile Deadline stoppedAt;
  private Throwable fatal;

  Dispatcher(Calls calls, WorkerBuilder.Settings settings, ThreadFactory factory) {
    this.settings = settings;
    stopTimeout = settings.stopTimeout();
    events = new Events(settings.listener(), factory);
    blocked = new BlockedQueues(events);
    probes = new Probes(calls.nodes, loop);
    leases = new Leases(calls, loop, this::onLost, this::onCancel);
    settler = new Settler(calls, settings.retries(), settings.subscription().getWorker().getName());
    prefetchCheck = new PrefetchCheck(calls, settings.prefetch());
    programs = new ProgramWatch(calls.warnings);
    threads = Executors.newCachedThreadPool(factory);
    allSlots = settings.bindings().values().stream().map(Binding::slots).distinct().toList();
    concurrency = allSlots.stream().mapToInt(slots -> slots.size).sum();
    var singles = new HashMap<Slots, Subscribe.Builder>();
    settings.bindings().forEach((queue, binding) -> {
      runs.put(queue, new Runs(calls, loop, this::advance, this::giveBack));
      if (binding.takesMany()) {
        var collector = new Collector(queue, settings, loop, runs.get(queue), this::onDue);
        collectors.put(queue, collector);
        addFeed(calls, collector, settings.subscription().toBuilder().addQueues(queue));
      } else {
        singles.computeIfAbsent(binding.slots(), unused -> settings.subscription().toBuilder())
            .setKnowsWaits(true).addQueues(queue);
      }
    });
    singles.forEach((slots, subscription) -> {
      places.put(slots, new Places(slots, settings, blocked, runs));
      addFeed(calls, places.get(slots), subscription);
    });
  }

  void start() {
    programs.start(() -> !running.isEmpty());
    feeds.forEach(Feed::start);
    collectors.values().forEach(collector -> collector.sharing.read());
  }

  /** Makes each call due as soon as it has a job. Any thread may call this before the start. */
  void collectWithoutWaits() {
    collectors.values().forEach(collector -> collector.maxWait = Duration.ZERO);
  }

  /** Thread-safe. */
  WorkerStatus status() {
    boolean connected = feeds.stream().allMatch(feed -> feed.connected) && stoppedAt == null;
    return new WorkerStatus(connected, running.size(), abandoned.size(), events.counts());
  }

  @Override
  public WorkerHealth health() {
    return WorkerHealth.newBuilder()
        .setAbandonedHandlers(abandoned.size())
        .setStuck(abandoned.size() >= concurrency)
        .build();
  }

  @Override
  public void take(io.holdfast.v1.Job job, ReceivedLeases received) {
    if (stoppedAt == null) {
      prefetchCheck.onJob(job.getQueue());
      runs.get(job.getQueue()).add(hold(job, received));
    } else {
      refuse(job, received);
    }
  }

  @Override
  public void refuse(io.holdfast.v1.Job job, ReceivedLeases received) {
    giveBack(hold(job, received));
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
    events.failed(error);
    stop();
  }

  void stop() {
    if (stoppedAt != null) {
      return;
    }
    stoppedAt = Deadline.after(Duration.ZERO);
    loop.execute(this::continueStop);
    feeds.forEach(Feed::stop);
    held.stream().filter(one -> one.is(State.IN_LINE) || one.is(State.READY)).toList()
        .forEach(this::giveBack);
  }

  private void addFeed(Calls calls, Feed.Room room, Subscribe.Builder subscription) {
    feeds.add(new Feed(calls, loop, probes, this, room, events, subscription.build()));
  }

  private Attempt hold(io.holdfast.v1.Job job, ReceivedLeases received) {
    Collector collector = collectors.get(job.getQueue());
    Binding binding = settings.bindings().get(job.getQueue());
    var attempt = collector == null
        ? new Attempt(job, received, binding, places.get(binding.slots()).tally, null)
        : new Attempt(job, received, binding, collector.tally, collector.sharing);
    attempt.job.settler = settler;
    held.add(attempt);
    leases.add(attempt);
    return attempt;
  }

  /** Takes the next step with a job whose turn in its run has come, unless it needs none. */
  private void advance(Attempt attempt) {
    if (attempt.is(State.RAN) && attempt.outcome != null) {
      settle(attempt, attempt.outcome);
    } else if (attempt.is(State.IN_LINE) && attempt.binding.takesMany()) {
      collectors.get(attempt.job.queue()).add(attempt);
    } else if (attempt.is(State.IN_LINE)) {
      onDue(new Invocation(attempt.binding).add(attempt));
    }
  }

  private void onDue(Invocation call) {
    call.timer.cancel(false);
    call.binding.slots().due.add(call);
    fillSlots();
  }

  private void fillSlots() {
    for (Slots slots : allSlots) {
      Invocation call;
      while ((call = slots.takeNext()) != null) {
        run(call);
      }
    }
    // Handlers that end together share one message of credits.
    if (!topUpPosted) {
      topUpPosted = true;
      loop.execute(() -> {
        topUpPosted = false;
        feeds.forEach(Feed::topUp);
      });
    }
  }

  private void run(Invocation call) {
    running.add(call);
    if (call.binding.takesMany()) {
      collectors.get(call.attempts.get(0).job.queue()).callStarts(call);
    }
    call.start();
    if (!call.binding.timeout().isZero()) {
      call.timer = loop.after(call.binding.timeout(), () -> cancel(call, Cancel.TIMEOUT));
    }
    loop.when(CompletableFuture.supplyAsync(call::run, threads), (result, error) -> {
      abandoned.remove(call);
      freeSlot(call, error == null ? result : call.failed(error));
    });
  }

  private void freeSlot(Invocation call, Invocation.Result result) {
    call.timer.cancel(false);
    if (running.remove(call)) {
      call.binding.slots().free();
      call.attempts.forEach(attempt -> leaveCall(attempt, State.RAN));
      Collector collector = collectors.get(call.whole.queue());
      if (collector != null) {
        collector.callEnded(call, result);
      }
      if (result.mayBlameWrongJob()) {
        loop.when(collector.sharing.toRepeat(call, result.shared()), (repeated, error) ->
            conclude(call, result, error == null ? repeated : Set.copyOf(call.attempts)));
      } else {
        conclude(call, result, Set.of());
      }
    }
    fillSlots();
  }

  /**
   * Settles the jobs of a call. A shared outcome ends none of them for good: the repeated ones run
   * again at once, and the others count a failure.
   *
   * <p>The deletes of a run are sent together. After any other outcome, the later jobs wait until
   * the server has accepted it, and {@link Runs} then advances them or gives them back.
   */
  private void conclude(Invocation call, Invocation.Result result, Set<Attempt> repeated) {
    Outcome failure = result.mayBlameWrongJob() ? result.shared().asFailure() : result.shared();
    var waitingGroups = new HashSet<String>();
    for (int i = 0; i < call.jobs.length; i++) {
      Attempt attempt = call.attempts.get(i);
      Outcome outcome = result.outcomes().get(i);
      boolean shared = outcome == result.shared();
      boolean repeats = shared && repeated.contains(attempt);
      if (!attempt.is(State.RAN)) {
        continue;
      } else if (!leases.holds(attempt) && !attempt.countsLate(outcome, shared)) {
        end(attempt, outcome.isSettled() ? outcome : Outcome.plain(Ending.LOST, null));
        continue;
      } else if (attempt.job.cancelRequested || repeats && stoppedAt != null) {
        giveBack(attempt);
      } else if (repeats) {
        attempt.repeatAlone();
        runs.get(attempt.job.queue()).resume(attempt);
      } else if (shared && outcome != failure) {
        attempt.sharing.suspect(attempt);
        settle(attempt, failure);
      } else if (result.mayBlameWrongJob() && outcome.ending() == Ending.FAILED) {
        settle(attempt, shared ? attempt.sharing.shareOf(attempt, outcome) : outcome);
      } else if (!shared && waitingGroups.contains(attempt.job.group())) {
        attempt.outcome = outcome;
      } else {
        settle(attempt, outcome);
      }
      boolean holdsUpRun = shared || attempt.job.failed || !outcome.isPlainDelete();
      if (attempt.ordered && holdsUpRun && !attempt.leavesRunIntact()) {
        waitingGroups.add(attempt.job.group());
      }
    }
  }

  private void cancel(Invocation call, Cancel reason) {
    if (call.cancel(reason)) {
      call.timer.cancel(false);
      call.timer = loop.after(settings.grace(), () -> abandon(call));
    }
  }

  /** Marks a running job. Its handler is interrupted only if it has no other job to work on. */
  private void cancelJob(Attempt attempt, Cancel reason) {
    attempt.job.cancelled = true;
    if (attempt.call.attempts.stream().allMatch(other -> other.job.cancelled)) {
      cancel(attempt.call, reason);
    }
  }

  private void abandon(Invocation call) {
    if (call.mustOutlastStep() && leases.holds(call.attempts.get(0))) {
      call.timer = loop.after(STEP_CHECK, () -> abandon(call));
      return;
    }
    abandoned.add(call);
    events.stuck(call);
    if (abandoned.size() > Math.max(ABANDONED_TOLERATED, concurrency)) {
      fail(new IllegalStateException(
          abandoned.size() + " handlers are stuck, and only a restart can end their threads"));
    }
    freeSlot(call, call.cutShort());
  }

  private void onLost(Attempt attempt) {
    if (attempt.is(State.RUNNING)) {
      cancelJob(attempt, Cancel.LEASE_LOST);
    } else if (!attempt.is(State.SETTLING)) { // Otherwise the settlement's answer decides.
      end(attempt, Outcome.plain(Ending.LOST, null));
    }
  }

  private void onCancel(Attempt attempt) {
    if (attempt.is(State.RUNNING)) {
      cancelJob(attempt, Cancel.REQUESTED);
    } else {
      giveBack(attempt);
    }
  }

  private void giveBack(Attempt attempt) {
    settle(attempt, Outcome.RETURNED);
  }

  /** Moves a job to a later state. A call that has not started goes on without the job. */
  private void leaveCall(Attempt attempt, State next) {
    Invocation call = attempt.call;
    if (attempt.is(State.READY) && call.attempts.remove(attempt) && call.attempts.isEmpty()) {
      call.open = false;
      call.timer.cancel(false);
      call.binding.slots().due.remove(call);
    }
    attempt.call = null;
    attempt.moveTo(next);
  }

  private void settle(Attempt attempt, Outcome outcome) {
    if (attempt.is(State.SETTLING)) {
      return;
    }
    leaveCall(attempt, State.SETTLING);
    attempt.outcome = null;
    attempt.job.ownOutcome = null;
    attempt.job.result = null;
    Outcome kept = settings.listener() == null ? outcome.withoutError() : outcome;
    var settled =
        settler.settle(attempt.job, kept, limit -> loop.execute(() -> onLimit(attempt, limit)));
    loop.when(settled, (accepted, error) -> {
      if (error == null || error.isLeaseEnd()) {
        attempt.confirmEnd();
      }
      boolean gone = error != null && error.is(ErrorReason.JOB_NOT_FOUND);
      attempt.gone |= gone;
      Throwable unexpected = gone && attempt.job.cancelRequested ? null : error;
      end(attempt, error == null ? accepted : Outcome.plain(Ending.LOST, unexpected));
    });
  }

  private void onLimit(Attempt attempt, HoldfastException limit) {
    if (attempt.is(State.SETTLING)) {
      blocked.reject(attempt, limit);
      fillSlots();
    }
  }

  private void end(Attempt attempt, Outcome outcome) {
    held.remove(attempt);
    leaveCall(attempt, State.ENDED);
    blocked.remove(attempt);
    leases.remove(attempt);
    if (attempt.binding.takesMany()) {
      collectors.get(attempt.job.queue()).jobEnded(attempt, outcome.ending());
    }
    events.ended(attempt, outcome);
    runs.get(attempt.job.queue()).end(attempt, outcome.ending());
    fillSlots();
  }

  private void continueStop() {
    Deadline cancelAt = stoppedAt.plus(stopTimeout);
    boolean dry =
        feeds.stream().allMatch(Feed::isDry) || stoppedAt.plus(STOP_CONFIRMATION).passed();
    boolean reporting = feeds.stream().anyMatch(feed -> feed.reports.delaysStop());
    if (held.isEmpty() && dry && !reporting || cancelAt.plus(STOP_GRACE).passed()) {
      close();
      return;
    }
    // Reading a stack pauses the JVM, so many handlers are checked less often.
    loop.after(STOP_CHECK.plusMillis(Math.min(running.size() * 5, 500)), this::continueStop);
    settler.hurried = cancelAt.passed();
    for (Invocation call : running) {
      if (call.isExiting()) {
        freeSlot(call, call.failed(new IllegalStateException("the handler called System.exit")));
      } else if (cancelAt.passed()) {
        call.cancel(Cancel.STOP);
      }
    }
  }

  private void close() {
    if (!held.isEmpty()) {
      LOG.warn("the worker closes with {} unfinished jobs, whose leases will expire", held.size());
    }
    try {
      loop.close();
      threads.shutdown();
      feeds.forEach(Feed::close);
      events.close();
      programs.close();
    } finally {
      if (fatal == null) {
        closed.complete(null);
      } else {
        closed.completeExceptionally(fatal);
      }
    }
  }
}
