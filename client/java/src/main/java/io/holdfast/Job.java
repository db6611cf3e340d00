package io.holdfast;

import com.fasterxml.jackson.core.type.TypeReference;
import io.holdfast.v1.FollowUp;
import io.holdfast.v1.JobProgress;
import io.holdfast.v1.TypedAttribute;
import java.time.Duration;
import java.time.Instant;
import java.util.List;
import java.util.Map;
import java.util.concurrent.Callable;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CompletionStage;
import java.util.concurrent.atomic.AtomicReference;
import java.util.function.Consumer;
import java.util.function.Function;
import java.util.function.Supplier;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * A job whose data has the type T. Thread-safe.
 *
 * <p>With {@link #call}, {@link #map}, {@link #step} and {@link #sleep}, its handler is a workflow.
 * After each {@link Suspension} the handler runs again from the top, and finished steps return
 * their stored results. Steps match by name. A second use of a name in one run fails the attempt,
 * even if the handler catches the exception. Unnamed calls and sleeps get a counter, as in QUEUE#2,
 * so name those that different threads start.
 *
 * <p>Those methods throw an IllegalStateException inside a step's function, in a handler for many
 * jobs, and after the handler has ended. A returned future must also end if its work throws a
 * Suspension, as one from supplyAsync does. Otherwise the suspension waits for the timeout.
 */
public final class Job<T> {
  /** The work of a step without a value. */
  @FunctionalInterface
  public interface Action {
    /** Does the work. */
    void run() throws Exception;
  }

  /** An action that is an expression. The step waits for the futures in its value. */
  @FunctionalInterface
  public interface ReturningAction extends Action {
    /** Does the work, or starts it. */
    Object call() throws Exception;

    @Override
    default void run() throws Exception {
      call();
    }
  }

  /** For all follow-ups, or the children of one suspension. Every server takes 16 MiB. */
  static final int ADDED_BYTES_MAX = 15 << 20;
  private static final Logger LOG = LoggerFactory.getLogger(Worker.class);

  /** The newest progress that has not been sent. */
  final AtomicReference<JobProgress> unsentProgress = new AtomicReference<>();
  /** Runs when unsentProgress is no longer null, and after the first line of the log. */
  volatile Runnable onReport = () -> {};
  volatile JobProgress lastProgress = JobProgress.getDefaultInstance();
  final AtomicReference<LogTail> logTail = new AtomicReference<>(LogTail.UNUSED);
  /** Whether its handler takes many jobs. Only then are the next three fields used. */
  boolean amongMany;
  volatile Object result;
  /** Takes precedence over the outcome of the whole call. */
  volatile Outcome ownOutcome;
  /** Whether fail got anything but a skip, even if that did not count. */
  volatile boolean failed;
  volatile boolean cancelled;
  volatile boolean cancelRequested;
  volatile boolean ended;
  /** Whether its handler has ended in a way that completes the job. */
  volatile boolean done;
  /** Null unless a worker runs the job. */
  Warnings warnings;
  /** Null until the job has a step. */
  volatile Workflow workflow;
  /** Set before a handler for one job starts. */
  Settler settler;
  final Payloads payloads;
  final FollowUpList followUps = new FollowUpList();
  volatile io.holdfast.v1.Job message; // After a restart, the body comes from the steps.
  volatile Thread handlerThread;
  volatile Supplier<StepTransaction> transaction = () -> null;

  private final Class<T> type;
  private T data;

  Job(io.holdfast.v1.Job message, Class<T> type, Payloads payloads) {
    this.message = message;
    this.type = type;
    this.payloads = payloads;
  }

  /**
   * Makes a job with which a unit test calls a handler for one job. It needs no node, and runs no
   * workflows. Data that an enqueue would reject causes an IllegalArgumentException.
   */
  public static <T> Job<T> forTest(T data) {
    return forTest(data, facts -> {});
  }

  /** Makes a job for a unit test with further facts, as in {@code facts -> facts.attempt(3)}. */
  public static <T> Job<T> forTest(T data, Consumer<JobFacts> describe) {
    var facts = new JobFacts();
    Checks.present(describe, "describe").accept(facts);
    Job<T> job = facts.job(data);
    job.data = data;
    return job;
  }

  /** Decodes the body at the first call. Throws IllegalArgumentException if it does not fit. */
  public synchronized T data() {
    if (data == null) {
      data = MissingProperties.decode(this, type);
    }
    return data;
  }

  /** Decodes the body as a generic type, such as a list of records. */
  public <D> D dataAs(TypeReference<D> generic) {
    return MissingProperties.decode(this, generic.getType());
  }

  /** Returns the id, which stays the same in all attempts. */
  public long id() {
    return message.getId();
  }

  /** Returns the name of the job's queue. */
  public String queue() {
    return message.getQueue();
  }

  /** Returns how often the job has been handed out, which is 1 in the first attempt. */
  public int attempt() {
    return message.getAttempts();
  }

  /** Returns the fencing token, which rises with each hand-out. */
  public long token() {
    return message.getLease().getToken();
  }

  /** Returns the job's group, or "" if it has none. */
  public String group() {
    return message.getGroup();
  }

  /** Returns the id of the job that waits for this child, or 0 if it is no child. */
  public long parentId() {
    return message.getParentId();
  }

  /** Returns the name of the parent's step, or "" if the job is no child. */
  public String stepName() {
    return message.getStep();
  }

  /** Returns the attributes as an unmodifiable map. */
  public Map<String, String> attributes() {
    return WorkflowLife.withoutPath(message.getAttributesMap());
  }

  /** Returns an unmodifiable list, without the short "String" texts of {@link #attributes}. */
  public List<TypedAttribute> typedAttributes() {
    return message.getTypedAttributesList();
  }

  /** Returns the job's state, priority, failures and times, as they were when it was read. */
  public JobInfo details() {
    return JobInfo.of(message);
  }

  /**
   * Returns all that the server has sent, such as the body, the origin and the ended batch.
   *
   * <p>To pass the job on unchanged, enqueue {@code info().getBody()}.
   */
  public io.holdfast.v1.Job info() {
    return message;
  }

  /**
   * Returns whether the work should stop. The handler's thread is also interrupted then, unless it
   * has other jobs that go on.
   */
  public boolean isCancelled() {
    return cancelled;
  }

  /**
   * Returns whether the job was cancelled after {@link #onAbort}, or in a queue with
   * CANCEL_MODE_WAIT. It keeps its lease until its handler has stopped, and ends as cancelled.
   */
  public boolean isCancelRequested() {
    return cancelRequested || message.getCancelRequested();
  }

  /** Reports a fraction from 0 to 1. It does not block: the latest one is sent once a second. */
  public void progress(double fraction, String text) {
    Checks.that(fraction >= 0 && fraction <= 1, "fraction must be 0 to 1, not " + fraction);
    report(JobProgress.newBuilder().setFraction(fraction), text);
  }

  /** Reports progress without a fraction. The server keeps 1 KiB of the text. */
  public void progress(String text) {
    report(JobProgress.newBuilder(), text);
  }

  /**
   * Writes a line to the worker's logger at the level INFO, with the job's id and queue. While the
   * job runs, the server gets the last 4 KiB of lines about every two seconds, for the console. If
   * this attempt fails, its failure record shows them and the last progress.
   */
  public void log(String text) {
    LOG.info("{}: {}", this, text);
    if (logTail.getAndUpdate(tail -> tail.plus(String.valueOf(text))) == LogTail.UNUSED) {
      onReport.run();
    }
  }

  /**
   * Adds a job exactly once if this one succeeds, and not otherwise. It does not block.
   *
   * @throws IllegalArgumentException above 10,000 follow-ups or 15 MiB, or if no server would
   *     accept the queue's name or the job
   * @throws IllegalStateException inside a step's function, or if the handler has ended
   */
  public void followUp(String queue, Object next) {
    add(payloads.followUp(queue, next).build());
  }

  /** Adds a follow-up to this job's queue. This job's batch then waits for it, too. */
  public void followUpInBatch(Object next) {
    add(payloads.followUp(queue(), next).setJoinBatch(true).build());
  }

  /** Returns the data of the follow-ups that the handler has named for a queue, in order. */
  public <D> List<D> followUpsTo(String queue, Class<D> dataType) {
    return followUps.copy().stream().filter(one -> one.getQueue().equals(queue))
        .map(one -> payloads.<D>decode(one.getJob().getBody(), dataType)).toList();
  }

  /**
   * Calls a child in a queue. The child is added at the next step or suspension. If the
   * handler returns first, the job still waits for the child, and is buried if that fails.
   *
   * <p>The child inherits this job's group and priority, unless the data is a {@link NewJob} with
   * others. The step has the queue's name. A replay with other data fails the attempt, so take
   * times and random values from {@link #step}, or use {@link ChildCall#named}.
   *
   * @param type that of the child's result. Void.class ignores the result
   * @throws IllegalArgumentException if the child has a dedup key, or no server would accept it
   */
  public <R> Handle<R> call(String queue, Object data, Class<R> type) {
    return call(ChildCall.to(queue, type), data);
  }

  /** Calls a child with options, or one whose result has a generic type. */
  public <R> Handle<R> call(ChildCall<R> call, Object data) {
    return workflow("call").handles.call(call, data);
  }

  /**
   * Calls a child for each item, as {@link #call} does. The steps are NAME[0], NAME[1] and so on,
   * and the results keep that order. The children run in rounds of at most 1,000 and 15 MiB. A job
   * has room for 10,000 calls, and is buried before it sends a map that does not fit.
   */
  public <R> Handle<List<R>> map(String queue, Iterable<?> items, Class<R> type) {
    return map(ChildCall.to(queue, type), items);
  }

  /** Maps with options, or to results of a generic type. */
  public <R> Handle<List<R>> map(ChildCall<R> call, Iterable<?> items) {
    return workflow("map").handles.map(call, items, null);
  }

  /** Maps with steps named NAME[KEY], so that the list may change between runs. */
  public <I, R> Handle<List<R>> map(ChildCall<R> call, Iterable<I> items, Function<I, String> key) {
    return workflow("map").handles.map(call, items, Checks.present(key, "key"));
  }

  /**
   * Runs a function on this thread, at least once, and stores its value. A replay skips it. Each
   * run gets the value as it is decoded from the stored bytes.
   *
   * <p>An exception is stored if the handler goes on: see {@link StepFailedException#register}. A
   * value that cannot be encoded and decoded, or has more than 256 KiB, buries the job. In a
   * cancelled job, a step that is not stored throws a CancellationException.
   */
  public <R> R step(String name, Class<R> type, Callable<? extends R> function) throws Exception {
    return new StepRun<R>(this, name, type).run(function);
  }

  /** Tries a step up to this often, with the queue's backoff, before the handler sees an error. */
  public <R> R step(String name, Class<R> type, int attempts, Callable<? extends R> function)
      throws Exception {
    return new StepRun<R>(this, name, type).attempts(attempts).run(function);
  }

  /** Runs a step whose value has a generic type. */
  public <R> R step(String name, TypeReference<R> type, Callable<? extends R> function)
      throws Exception {
    return new StepRun<R>(this, name, type.getType()).run(function);
  }

  /** Runs a step without a value. */
  public void step(String name, Action action) throws Exception {
    step(name, action instanceof ReturningAction returning ? returning : () -> {
      action.run();
      return null;
    });
  }

  /** Runs a step, waits for the futures in its expression's value, and stores no value. */
  public void step(String name, ReturningAction action) throws Exception {
    new StepRun<Void>(this, name, Void.class).run(action::call);
  }

  /**
   * Starts a {@link #step} whose function returns a future. The returned future ends once the value
   * is stored. A suspension or a failure waits for running steps. The future's callbacks must not
   * add steps, children or follow-ups either, but the library cannot detect that on other threads.
   */
  public <R> CompletableFuture<R> stepAsync(
      String name, Class<R> type, Callable<? extends CompletionStage<? extends R>> function) {
    return new StepRun<R>(this, name, type).runAsync(function);
  }

  /** Starts an asynchronous step whose value has a generic type. */
  public <R> CompletableFuture<R> stepAsync(String name, TypeReference<R> type,
      Callable<? extends CompletionStage<? extends R>> function) {
    return new StepRun<R>(this, name, type.getType()).runAsync(function);
  }

  /** Suspends the job for a length that is cut to 0 to 3,650 days. Calls and timers go on. */
  public void sleep(Duration length) {
    workflow("sleep").handles.timer(Timing.sleep(length), null).result();
  }

  /** Sleeps as a step with this name. */
  public void sleep(Duration length, String name) {
    workflow("sleep").handles.timer(Timing.sleep(length), StepNames.check(name)).result();
  }

  /** Starts a timer at the next step or suspension. An unfinished one ends with the handler. */
  public Handle<Void> timer(Duration length) {
    return workflow("timer").handles.timer(Timing.after(length), null);
  }

  /** Starts a timer with this name. */
  public Handle<Void> timer(Duration length, String name) {
    return workflow("timer").handles.timer(Timing.after(length), StepNames.check(name));
  }

  /** Starts a timer that ends at a time within 3,650 days. The time of the first run counts. */
  public Handle<Void> timer(Instant time, String name) {
    return workflow("timer").handles.timer(Timing.at(time), StepNames.check(name));
  }

  /** Asks for the next {@link JobMessage} with this name. Only one thread should use each name. */
  public <R> Handle<R> receive(String name, Class<R> type) {
    return workflow("receive").handles.receive(name, type, null);
  }

  /** Asks for a message, and gives up with a {@link ReceiveTimeoutException}. */
  public <R> Handle<R> receive(String name, Class<R> type, Duration timeout) {
    return workflow("receive").handles.receive(name, type, Checks.present(timeout, "timeout"));
  }

  /**
   * Waits for the handle that ends first, even with a failure, and stores that choice. The losers
   * go on until the handler returns, and never fail the job. A receive that loses takes no message.
   */
  public Handle<?> first(String name, Handle<?>... handles) {
    return workflow("first").handles.first(StepNames.check(name), List.of(handles));
  }

  /** Waits for the calls, and begins again without steps. Unread messages stay. Always throws. */
  public Suspension restart(Object newData) {
    throw workflow("restart").life.restart(newData);
  }

  /** Names the job to add if this one is cancelled, expires or fails for good. The last counts. */
  public void onAbort(String queue, Object cleanup) {
    workflow("onAbort").life.onAbort(payloads.followUp(queue, cleanup).build());
  }

  /** Returns false for a job that had passed this point. After true, older code cannot run it. */
  public boolean patched(String name) {
    return workflow("patched").life.patched(name);
  }

  /** Returns an idempotency key from the root's id, the path of names, and the restarts. */
  public String stepKey(String name) {
    return WorkflowLife.stepKey(this, name);
  }

  /**
   * In a handler for many jobs, ends only this job as if its handler had thrown the error, which
   * may be a {@link Verdict}. That takes effect when the call ends. Only the first error counts,
   * and after a cancellation only a verdict does.
   *
   * @throws IllegalStateException in a handler for one job, or if the handler has ended
   */
  public synchronized void fail(Throwable error) {
    checkAmongMany("fail", "throw the error");
    Throwable decisive = Verdicts.decisive(Checks.present(error, "error"));
    failed |= !Verdicts.isSkip(decisive);
    if (ownOutcome == null && (!cancelled || decisive instanceof Verdict)) {
      ownOutcome = Outcome.thrown(this, decisive);
    }
  }

  /**
   * In a handler for many jobs, sets what a {@link ResultHandler} would return for this job. The
   * call waits for the futures in the value. If one of them fails, only this job fails.
   *
   * @throws IllegalStateException in a handler for one job, or if the handler has ended
   */
  public synchronized void setResult(Object value) {
    checkAmongMany("setResult", "return the result");
    result = value;
  }

  @Override
  public String toString() {
    return "job " + id() + " of " + queue();
  }

  void warn(WarningKind kind, String detail) {
    if (warnings != null) {
      warnings.log(kind, queue(), detail);
    }
  }

  synchronized Workflow workflow(String method) {
    warnIfDone(method);
    StepRun.checkOutside(this, method);
    if (amongMany) {
      throw new IllegalStateException(
          method + " needs a handler for one job, because a call with many cannot be suspended");
    } else if (settler == null && !ended) {
      throw new IllegalStateException(
          method + " is not modelled for a job from forTest; test workflows with a TemporaryNode");
    } else if (workflow == null) {
      workflow = new Workflow(this);
    }
    return workflow;
  }

  /** Rejects further follow-ups, steps, results and failures. */
  synchronized void end() {
    ended = true;
  }

  /** An exception is not enough here, because nobody reads the future of forgotten work. */
  private void warnIfDone(String method) {
    if (done) {
      warn(WarningKind.WORK_LEFT_RUNNING,
          "Job " + id() + " got a call of " + method + " after its handler had returned.");
    }
  }

  private void checkAmongMany(String method, String instead) {
    warnIfDone(method);
    if (ended) {
      throw new IllegalStateException(method + " works only while the handler runs, for " + this);
    } else if (!amongMany) {
      throw new IllegalStateException(
          method + " is for the handlers of onJobs; in a handler for one job, " + instead);
    }
  }

  private synchronized void add(FollowUp followUp) {
    warnIfDone("followUp");
    if (workflow != null) {
      StepRun.checkOutside(this, "followUp");
    }
    if (ended) {
      throw new IllegalStateException(this + " takes follow-ups only while its handler runs");
    }
    followUps.add(followUp);
  }

  private void report(JobProgress.Builder progress, String text) {
    warnIfDone("progress");
    lastProgress = progress.setText(Failures.cut(text)).build();
    if (unsentProgress.getAndSet(lastProgress) == null) {
      onReport.run();
    }
  }
}
