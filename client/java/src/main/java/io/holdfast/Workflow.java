package io.holdfast;

import io.holdfast.v1.CompleteRequest;
import io.holdfast.v1.Step;
import io.holdfast.v1.WorkResult;
import java.util.ArrayList;
import java.util.List;
import java.util.concurrent.CompletableFuture;
import java.util.stream.Stream;

/**
 * Admits the steps of one attempt, and decides how the attempt ends. Thread-safe. Its lock also
 * protects its parts. No user's code but the logger runs under that lock, which the loop takes too.
 *
 * <p>The mark is a suspension, or an error that the handler must not survive. The first mark
 * decides the attempt, whatever the handler then catches, returns or throws.
 */
final class Workflow {
  private static final int ROWS_MAX = 20_000; // the server's limit for one job

  /** How far a run had come when a handler or middleware began. */
  record Point(int names, int events, int failures, int aborts) {
    static final Point START = new Point(0, 0, 0, 0);
  }

  final Job<?> job;
  final StepRows rows = new StepRows();
  final StepNames names = new StepNames();
  final List<Awaitable> events = new ArrayList<>();
  final Branches branches = new Branches(this);
  final Handles handles = new Handles(this);
  final SeenFailures failures = new SeenFailures(this);
  final WorkflowLife life = new WorkflowLife(this);
  final ReplayCheck replayCheck = new ReplayCheck(this);
  final StoredPath path = new StoredPath(this);
  final StepStore store = new StepStore(this);

  private boolean suspended;
  private CompleteRequest suspension; // Null until the outcome is fixed.
  private RuntimeException fatal;
  private Throwable hidden; // It ends the attempt, but the handler sees a Suspension.
  private boolean closed;

  Workflow(Job<?> job) {
    this.job = job;
    rows.now = job.info().getLogMicros();
  }

  /** It precedes the handler, so it needs no lock. */
  void load(List<Step> stored) {
    stored.forEach(rows::add);
    path.load(stored);
    if (stored.size() == 1 && stored.get(0).getName().equals(Rules.STARTS_OVER_NOTE)) {
      warn(WarningKind.CHILD_STARTS_OVER, job.info().getStep(), "has other data");
    }
    if (rows.restart.getRestarts() > 0) {
      WorkResult data = rows.restart.hasResult() ? rows.restart.getResult() : Payloads.NO_RESULT;
      job.message = job.message.toBuilder().setBody(job.payloads.bodyOf(data)).build();
    }
  }

  /** The caller holds the lock. */
  Stream<Calling> calls() {
    return events.stream().filter(Calling.class::isInstance).map(Calling.class::cast);
  }

  /** The caller holds the lock. */
  long receiveCount() {
    return events.stream().filter(Receiving.class::isInstance).count();
  }

  void warn(WarningKind kind, String step, String fact) {
    job.warn(kind, "The step \"" + step + "\" " + fact + ".");
  }

  /** Returns the shell command that makes the job forget a failed step or a patch. */
  String kickCommand(String step) {
    return StepNames.kickCommand(job.id(), step);
  }

  synchronized boolean hasRunningStep() {
    return branches.runningSteps > 0;
  }

  /** Throws unless the handler may do what has this name. */
  synchronized void admit(String name) {
    branches.arrive(name);
    checkOpen();
  }

  /** Admits a step, race or event, and returns its unique name. The wanted one may be null. */
  synchronized String begin(String wanted, String automatic) {
    String name = StepNames.check(wanted == null ? names.unused(automatic) : wanted);
    admit(name);
    failures.goOn(claim(name, true));
    checkMark();
    return name;
  }

  /** A counter follows timing, so it would swap the results of threads that share a name. */
  synchronized String claim(String name, boolean isExplicit) {
    if (isExplicit && names.contains(name)) {
      throw fail(new IllegalStateException("the name \"" + name + "\" is used twice in one run. "
          + "Each step, call, map and sleep needs a distinct name: put the loop's index or the "
          + "item's id into the name"));
    }
    return names.claim(name);
  }

  /** See {@link Branches#block}. */
  synchronized CompletableFuture<Void> block(List<Awaitable> any) {
    if (!suspended) {
      checkOpen();
    }
    for (Awaitable event : any) {
      if (event.dropped) {
        throw new IllegalStateException(
            "the call \"" + event.name + "\" was dropped after an error");
      }
    }
    return branches.block(any);
  }

  /** Parks, and then throws the mark, or returns the error of a run without one. */
  RuntimeException unwindAfter(CompletableFuture<Void> gate) {
    gate.join();
    checkMark();
    return dropped();
  }

  /** Returns the error for a future whose gate has opened. */
  synchronized Throwable whyStopped() {
    return fatal != null ? fatal : isMarked() ? new Suspension() : dropped();
  }

  /** Sets the mark, unless there is one. */
  synchronized void suspend() {
    if (!isMarked() && hasRoom()) {
      suspended = true;
    }
    branches.release();
  }

  /** Buries a job whose calls cannot fit. The server would run their first rounds in vain. */
  synchronized boolean hasRoom() {
    int unsent = calls().mapToInt(Calling::unsent).sum();
    int needed = unsent == 0 ? 0 : rows.count + calls().mapToInt(Calling::open).sum() + 2 * unsent;
    if (needed > ROWS_MAX) {
      fail(Verdict.bury("the job's calls would give it " + needed + " rows of steps, but the limit "
          + "is " + ROWS_MAX + ", and a call takes two. Nest maps: let each child map a part"));
    }
    return needed <= ROWS_MAX;
  }

  /** Makes this error the mark, unless there is one, and returns it. */
  synchronized RuntimeException fail(RuntimeException error) {
    if (!isMarked()) {
      fatal = error;
      branches.release();
      if (error instanceof HoldfastException refusal
          && (refusal.isLeaseEnd() || refusal.hasBuriedJob())) {
        job.cancelled = true;
      }
    }
    return error;
  }

  /** Does what {@link #fail} does, and takes the place of a suspension. */
  synchronized RuntimeException overrule(RuntimeException error) {
    suspended = false;
    return fail(error);
  }

  /** Ends the attempt with an error that no catch block of the handler gets. */
  synchronized void hide(Throwable error) {
    suspended = false;
    hidden = isMarked() ? hidden : error;
    branches.release();
  }

  synchronized boolean isMarked() {
    return suspended || fatal != null || hidden != null;
  }

  synchronized boolean isSuspended() {
    return suspended;
  }

  /** A restart suspends the job too, but begins a new round. */
  synchronized boolean willReplay() {
    return suspended && !life.isRestarting();
  }

  synchronized boolean isSealed() {
    return suspension != null;
  }

  synchronized void checkMark() {
    if (fatal != null) {
      throw fatal;
    } else if (isMarked()) {
      throw branches.unwind();
    }
  }

  synchronized Point point() {
    return new Point(names.size(), events.size(), failures.count(), life.aborts.size());
  }

  /**
   * Forgets a run that has thrown, so that middleware can repeat it with the same names. Throws the
   * mark, or returns the error that counts.
   */
  Throwable threw(Throwable error, Point since) {
    var end = SeenFailures.FailedRun.of(error);
    synchronized (this) {
      failures.checkPaths(end, since);
      if (end.buries() && !isMarked()
          && calls().anyMatch(call -> call.counts() && call.open() > 0)) {
        // It waits for the other calls, so that one kick can repeat all that fail.
        calls().forEach(call -> call.cancelled |= call.open() == 0);
        branches.waits.clear();
        leave();
      }
      checkMark();
      path.confirm();
      Throwable decided = failures.judge(end, since);
      if (Verdicts.isSkip(decided)) {
        rows.inbox.items.forEach(item -> item.skipped |= item.taken);
      }
      List<Awaitable> later = events.subList(Math.min(since.events, events.size()), events.size());
      for (Awaitable event : later) {
        event.dropped = true;
        event.withdraw();
      }
      later.clear();
      names.keepFirst(since.names);
      life.aborts.subList(Math.min(since.aborts, life.aborts.size()), life.aborts.size()).clear();
      branches.waits.clear();
      branches.release();
      return decided;
    }
  }

  /** The handler itself has skipped the job. Call it before {@link #threw}. */
  synchronized void skipped() {
    if (!isMarked()) {
      path.checkEnd(true);
    }
  }

  /** The handler has returned. Throws if a call is unfinished, or has failed unnoticed. */
  synchronized void returned() throws InterruptedException {
    if (!branches.waits.isEmpty()) { // Otherwise no replay follows.
      replayCheck.checkRace("returned");
    }
    awaitSteps();
    checkMark();
    if (!job.isCancelled()) { // A cancelled handler may have given up.
      finishCalls();
    }
  }

  /** Returns only if the handler leaves no wait and no failure behind. */
  synchronized void finishCalls() {
    failures.checkPaths();
    checkMark();
    if (!branches.waits.isEmpty()) {
      warn(WarningKind.BRANCH_OUT_OF_STEP, branches.waits.get(0).name, "is still awaited");
      suspend();
    } else if (calls().anyMatch(call -> call.counts() && !call.hasEnded())) {
      leave();
    }
    checkMark();
    failures.throwIfIgnored();
  }

  /** Suspends a job whose handler is at its end, and cancels all that ends with the handler. */
  synchronized void leave() {
    for (Awaitable event : events) {
      if (event instanceof Calling call && call.counts()) {
        branches.lastCalls.add(call);
      } else {
        event.cancelled = true;
      }
    }
    suspend();
  }

  /**
   * Waits for the running steps, which the next run would repeat. An interrupt ends that wait,
   * unless a cleanup may follow. Then it stores the rows that the last request could lose.
   */
  void close(boolean hasReturned, boolean isSkip) {
    synchronized (this) {
      closed = true;
      try {
        boolean hasBranches = suspended && branches.runningSteps > 0;
        awaitSteps();
        if (hasBranches) {
          wait(Branches.TICK.toMillis()); // They name what they would do next.
        }
      } catch (InterruptedException cancelled) {
        Thread.currentThread().interrupt();
      }
      outlastSteps();
      branches.release();
      boolean isLast = life.isRestarting() || hasReturned && !isMarked();
      if (!job.isCancelled() && (suspended || isLast && !isMarked() && !isSkip)) {
        path.checkEnd(isLast);
      } else {
        path.checkTrial();
      }
      if (!path.keepOnlySkip() && !noteLastRows(hasReturned)) {
        return;
      }
    }
    store.sendLast();
  }

  /** Returns false if the attempt's last request can carry all rows. */
  private boolean noteLastRows(boolean hasReturned) {
    if (life.isRestarting() || hasReturned && !isMarked() && !job.isCancelled()) {
      replayCheck.checkSkippedSteps();
    }
    if (!suspended && (isMarked() || !hasReturned || job.isCancelled())) {
      failures.storeHandled();
      failures.resetFatalTimeouts();
    } else if (suspended ? life.isRestarting() || new Outgoing(this).loneSleep() != null
        : checksMessagesAtEnd()) {
      failures.storeAll(); // The server ignores these requests if a message has arrived.
    } else {
      return false;
    }
    return true;
  }

  /** Returns the outcome that the mark demands, or null without a mark. */
  Outcome marked() {
    Throwable error;
    synchronized (this) {
      if (suspended && store.isUnsure()) {
        return Outcome.RETURNED;
      } else if (suspended) {
        failures.storeAll();
        suspension = suspension == null ? new Outgoing(this).suspension() : suspension;
        return Outcome.RETURNED.sentAs(suspension);
      }
      error = fatal == null ? hidden : fatal;
      if (fatal instanceof HoldfastException refusal) {
        if (refusal.isLeaseEnd() || refusal.isUndecided()) {
          return Outcome.RETURNED; // The response to the release reports a loss.
        } else if (refusal.hasBuriedJob()) {
          return Outcome.buriedByServer(job, refusal);
        }
      }
    }
    return error == null ? null : Outcome.thrown(job, error);
  }

  /** Adds the check for messages that have arrived meanwhile. */
  synchronized Outcome done(Outcome plain) {
    job.settler.rowCache.take(job.id());
    rows.inbox.items.forEach(item -> item.taken |= item.skipped);
    var check = CompleteRequest.newBuilder().setSeenSteps(rows.count)
        .setUnreadMessages(rows.inbox.unread()).addAllUnreadRows(rows.inbox.unreadRows());
    return checksMessagesAtEnd() ? plain.sentAs(check.build()) : plain;
  }

  /** A message with orEnqueue may come for a key although the handler has asked for none. */
  private boolean checksMessagesAtEnd() {
    return rows.inbox.isUsed() || rows.count > 0 && !job.info().getDedupKey().isEmpty();
  }

  private static RuntimeException dropped() {
    return new IllegalStateException("the wait was dropped after an error of the handler");
  }

  private void awaitSteps() throws InterruptedException {
    while (branches.runningSteps > 0 && !job.isCancelled()) {
      wait();
    }
  }

  /** A cancel that waits starts the cleanup when the lease ends, so no step may still run then. */
  private void outlastSteps() {
    boolean interrupted = false;
    while (branches.runningSteps > 0 && job.cancelRequested) {
      try {
        wait();
      } catch (InterruptedException cancelled) {
        interrupted = true;
      }
    }
    if (interrupted) {
      Thread.currentThread().interrupt();
    }
  }

  private void checkOpen() {
    checkMark();
    if (closed || job.ended) {
      throw new IllegalStateException(job + " takes steps only while its handler runs");
    }
  }
}
