package io.holdfast;

import io.holdfast.v1.JobSpec;
import io.holdfast.v1.Step;
import io.holdfast.v1.WorkResult;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.concurrent.Future;
import java.util.concurrent.TimeoutException;
import java.util.stream.Stream;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;
import org.slf4j.MDC;

/**
 * One call of a handler, with one job or many. It takes one slot. A handler's thread calls
 * {@link #run}, and the loop does the rest.
 */
final class Invocation {
  private static final Logger LOG = LoggerFactory.getLogger(Worker.class);
  private static final Duration DELAY_WITHOUT_STEPS = Duration.ofSeconds(5);
  private static final ThreadLocal<Invocation> RUNNING = new ThreadLocal<>();

  /** Why a handler was asked to stop. */
  enum Cancel { TIMEOUT, LEASE_LOST, REQUESTED, STOP }

  /**
   * How a call has ended.
   *
   * @param outcomes one for each attempt
   * @param shared the same object as those outcomes for which another job may be to blame, or null
   */
  record Result(List<Outcome> outcomes, Outcome shared) {
    /** Returns whether the handler has failed, buried or skipped several jobs at once. */
    boolean mayBlameWrongJob() {
      return shared != null && shared.ending() != Ending.RETURNED;
    }
  }

  final Binding binding;
  /** In the order of arrival. It does not change once the call has started. */
  final List<Attempt> attempts = new ArrayList<>(1);
  /** Whether more jobs may join. */
  boolean open;
  Sharing.Kind kind = Sharing.Kind.ALONE;
  /** The end of the collection, then the timeout, and after a cancellation the end of the grace. */
  Future<?> timer = Loop.NO_TIMER;
  /** The attempts' jobs at the start. */
  Job<?>[] jobs;
  /** Is cancelled with the whole call. For a handler of many jobs, it is none of those jobs. */
  Job<?> whole;
  /** How many jobs the handler has received. */
  volatile int received;

  private List<Attempt> started; // Unlike attempts, it is not bound to the loop.
  private Thread thread;
  private Cancel cancel;
  private TimeoutException timedOut;
  private String enqueuedOutsideStep; // A queue, or null. Only the handler's thread uses it.
  private String sentOutsideStep; // Likewise, a message's name.
  private Deadline timeoutEnd; // Null without a timeout.
  private Verdict lastVerdict; // The last that this thread has created, or null.

  Invocation(Binding binding) {
    this.binding = binding;
  }

  /** Returns the binding whose handler this thread is running, or null. */
  static Binding runningHere() {
    Invocation call = RUNNING.get();
    return call == null ? null : call.binding;
  }

  /**
   * Notes jobs that a replay of this thread's handler would add again. A dedup key without its own
   * window may end before the replay.
   */
  static void noteEnqueue(String queue, List<JobSpec> specs) {
    Invocation call = RUNNING.get();
    if (call != null && call.enqueuedOutsideStep == null && !StepRun.isRunningHere()
        && specs.stream().anyMatch(one -> one.getDedupKey().isEmpty() || !one.hasDedupWindow())) {
      call.enqueuedOutsideStep = queue;
    }
  }

  /** Notes a message without an id, which a replay of this thread's handler would send again. */
  static void noteSend(String name) {
    Invocation call = RUNNING.get();
    if (call != null && call.sentOutsideStep == null && !StepRun.isRunningHere()) {
      call.sentOutsideStep = name;
    }
  }

  /** Notes a verdict that this thread's handler has created. Null forgets the last one. */
  static void noteVerdict(Verdict verdict) {
    Invocation call = RUNNING.get();
    if (call != null) {
      call.lastVerdict = verdict;
    }
  }

  Invocation add(Attempt attempt) {
    attempts.add(attempt);
    attempt.call = this;
    attempt.moveTo(Attempt.State.READY);
    return this;
  }

  /** Must precede all the methods below. */
  void start() {
    open = false;
    timer.cancel(false);
    jobs = new Job<?>[attempts.size()];
    for (int i = 0; i < jobs.length; i++) {
      attempts.get(i).moveTo(Attempt.State.RUNNING);
      jobs[i] = attempts.get(i).job;
    }
    started = List.copyOf(attempts);
    received = jobs.length;
    timeoutEnd = binding.timeout().isZero() ? null : Deadline.after(binding.timeout());
    whole = binding.takesMany() ? binding.newJob(jobs[0].info()) : jobs[0];
  }

  /** Runs the handler, catches whatever it throws, and leaves the thread as it was. */
  Result run() {
    Map<String, String> logContext = MDC.getCopyOfContextMap();
    RUNNING.set(this);
    try {
      return runBody();
    } finally {
      RUNNING.set(null);
      MDC.clear();
      if (logContext != null) {
        MDC.setContextMap(logContext);
      }
    }
  }

  /** Returns false if the handler has already been cancelled. */
  synchronized boolean cancel(Cancel reason) {
    if (cancel != null) {
      return false;
    }
    cancel = reason;
    if (reason == Cancel.TIMEOUT) {
      timedOut = new TimeoutException((jobs.length == 1 ? "job " + whole.id() : this)
          + " timed out after " + binding.timeout().toMillis() / 1000.0 + " s");
      timedOut.setStackTrace(stack()); // shows where the handler hangs
    }
    whole.cancelled = true;
    for (Job<?> job : jobs) {
      job.cancelled = true;
    }
    if (thread != null) {
      thread.interrupt();
    }
    return true;
  }

  /** Returns whether the end of the lease could start a cleanup beside a running step. */
  boolean mustOutlastStep() {
    return whole.cancelRequested && whole.workflow != null && whole.workflow.hasRunningStep()
        && (timeoutEnd == null || !timeoutEnd.passed());
  }

  /** Returns the result of a cancelled call whose handler has decided nothing. */
  Result cutShort() {
    Outcome marked = marked();
    if (marked != null) {
      return result(marked, null);
    }
    return cancel == Cancel.TIMEOUT ? failed(timedOut) : result(Outcome.RETURNED, null);
  }

  Result failed(Throwable error) {
    Throwable inner = Futures.unwrap(Futures.unwrap(error));
    if (whole.workflow != null && inner instanceof ChildFailedException failure) {
      return result(whole.workflow.failures.buried(failure), null);
    }
    return result(Outcome.thrown(this, error), null);
  }

  /** Returns whether the handler is in System.exit, which waits for the worker's shutdown hook. */
  boolean isExiting() {
    return Stream.of(stack()).anyMatch(frame ->
        frame.getClassName().equals("java.lang.Runtime") && frame.getMethodName().equals("exit"));
  }

  @Override
  public String toString() {
    return jobs.length == 1
        ? whole.toString() : "a call with " + jobs.length + " jobs of " + whole.queue();
  }

  private Result runBody() {
    Chain.Returned returned = null;
    Throwable error = null;
    boolean stepsMissing = false;
    try {
      if (bind(Thread.currentThread()) == null) {
        jobs[0].settler.retries.checkNotSpent(jobs[0]); // Such a job never shares a call.
        stepsMissing = !readSteps();
        returned = stepsMissing ? null : binding.body().run(this);
        if (whole.workflow != null && !returned.skipped()) {
          whole.workflow.returned(); // Middleware may have made calls, too.
        }
      }
    } catch (Throwable thrown) {
      error = thrown;
    }
    if (whole.workflow != null) {
      whole.workflow.close(error == null, returned != null && returned.skipped());
      warnOfRepeats();
    }
    Cancel reason = bind(null);
    Thread.interrupted();
    started.forEach(attempt -> attempt.ranUncancelled = !attempt.job.cancelled);
    for (Job<?> job : jobs) {
      job.end();
    }
    Outcome marked = stepsMissing ? Outcome.RETURNED.delayed(DELAY_WITHOUT_STEPS) : marked();
    if (marked != null) {
      return result(marked, null);
    }
    if (reason == Cancel.TIMEOUT
        && error instanceof Verdict verdict && verdict.ending == Ending.RETURNED) {
      whole.warn(WarningKind.SNOOZE_AFTER_TIMEOUT,
          "Job " + whole.id() + " timed out after " + Times.text(binding.timeout()) + ".");
    }
    boolean skipped = returned != null && returned.skipped();
    // A cancelled handler that returns may have given up, so its jobs do not count as done.
    if (reason != null && !skipped && !(error instanceof Verdict)) {
      return cutShort();
    } else if (error != null) {
      return failed(error);
    } else if (lastVerdict != null && !skipped) {
      warnOfDroppedVerdict();
    }
    return result(skipped && received > 1 ? Outcome.plain(Ending.DONE, null) : null, returned);
  }

  private void warnOfRepeats() {
    if (enqueuedOutsideStep != null && whole.workflow.willReplay()) {
      whole.warn(WarningKind.ENQUEUE_OUTSIDE_STEP,
          "Job " + whole.id() + " added a job to " + enqueuedOutsideStep + ".");
    }
    if (sentOutsideStep != null && whole.workflow.willReplay()) {
      whole.warn(WarningKind.SEND_OUTSIDE_STEP,
          "Job " + whole.id() + " sent the message \"" + sentOutsideStep + "\".");
    }
  }

  /** A workflow may handle the verdicts of its steps, and an initializer keeps one for later. */
  private void warnOfDroppedVerdict() {
    boolean mayBeUsed = whole.workflow != null
        || Stream.of(jobs).anyMatch(job -> job.ownOutcome != null)
        || Stream.of(lastVerdict.getStackTrace())
            .anyMatch(frame -> frame.getMethodName().endsWith("init>"));
    if (!mayBeUsed) {
      whole.warn(WarningKind.ERROR_SWALLOWED,
          "Job " + whole.id() + " created a Verdict that the worker never got.");
    }
  }

  /** Returns false if the job has steps that cannot be read now. */
  private boolean readSteps() {
    if (whole.info().getStepCount() == 0 || binding.takesMany()) {
      return true;
    }
    try {
      List<Step> rows = whole.settler.rowCache.read(whole.settler.calls, whole.info());
      whole.workflow("replay").load(rows);
      return true;
    } catch (HoldfastException error) {
      LOG.warn("{} goes back, because its steps could not be read: {}", whole, error.getMessage());
      return false;
    }
  }

  private Outcome marked() {
    return whole.workflow == null ? null : whole.workflow.marked();
  }

  /** A job's own outcome comes first, and then the common one. Without either, the job is done. */
  private Result result(Outcome common, Chain.Returned returned) {
    var outcomes = new ArrayList<Outcome>(jobs.length);
    for (Job<?> job : jobs) {
      Outcome own = job.ownOutcome;
      if (own != null) {
        outcomes.add(own.ending() == Ending.DONE ? done(job, null) : own);
      } else if (common != null) {
        outcomes.add(common);
      } else {
        outcomes.add(done(job, binding.takesMany() ? job.result : returned.value()));
      }
    }
    return new Result(outcomes, received > 1 && common != Outcome.RETURNED ? common : null);
  }

  private Outcome done(Job<?> job, Object value) {
    // A later enqueue with the same key may turn the record on.
    boolean kept = job.info().getKeepsRecord() || !job.info().getDedupKey().isEmpty();
    WorkResult result = binding.payloads().encodeResult(kept ? value : null);
    if (job.info().getKeepsRecord()) {
      Payloads.warnIfLost(result, job.queue(), binding.warnings());
    }
    job.done = true;
    Outcome outcome = Outcome.done(result, job.followUps.copy());
    return job.workflow == null ? outcome : job.workflow.done(outcome);
  }

  private synchronized StackTraceElement[] stack() {
    return thread == null ? new StackTraceElement[0] : thread.getStackTrace();
  }

  private synchronized Cancel bind(Thread runner) {
    thread = runner;
    return cancel;
  }
}
