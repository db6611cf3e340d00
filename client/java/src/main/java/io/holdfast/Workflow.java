package io.holdfast;

import io.holdfast.v1.Child;
import io.holdfast.v1.CompleteMode;
import io.holdfast.v1.CompleteRequest;
import io.holdfast.v1.Step;
import io.holdfast.v1.StepKind;
import java.lang.reflect.Type;
import java.time.Duration;
import java.util.ArrayList;
import java.util.Comparator;
import java.util.HashSet;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.concurrent.CancellationException;

/**
 * Matches the steps of one attempt with the stored rows, and decides how the attempt ends.
 * Thread-safe. No user's code runs under its lock, which the loop also takes.
 *
 * <p>The mark is a suspension, or an error that the handler must not survive. The first mark
 * decides the attempt, whatever the handler then catches, returns or throws.
 */
final class Workflow {
  private static final int QUEUE_IN_NAME_MAX = 180; // leaves room for a counter and an index
  private static final int ROWS_MAX = 20_000; // the server's limit for one job

  private final Job<?> job;
  private final StepRows rows = new StepRows();
  private final StepNames names = new StepNames();
  private final Map<String, Child> children = new LinkedHashMap<>();
  // The failed calls that were asked for, oldest first, each with the thread that got its failure.
  // That is null if the failure went into a future, which may have dropped it.
  private final Map<String, Thread> asked = new LinkedHashMap<>();
  private CompleteRequest.Builder suspension;
  private RuntimeException fatal;
  private int runningSteps;
  private boolean closed;

  Workflow(Job<?> job) {
    this.job = job;
  }

  synchronized void add(Step row) {
    rows.add(row);
  }

  /** A counter follows timing, so it would swap the results of threads that share a name. */
  synchronized String claim(String name, boolean isExplicit) {
    checkOpen();
    if (isExplicit && names.contains(name)) {
      throw fail(new IllegalStateException("the name \"" + name + "\" is used twice in one run. "
          + "Each step, call, map and sleep needs a distinct name: put the loop's index or the "
          + "item's id into the name"));
    }
    return names.claim(name);
  }

  synchronized int nameCount() {
    return names.size();
  }

  /** Forgets the later names and their calls, so that middleware can run the handler again. */
  synchronized void keepNames(int count) {
    names.keepFirst(count).forEach(children::remove);
  }

  <R> Handle<R> call(ChildCall<R> call, Object data) {
    List<String> steps = addCalls(call, List.of(Children.of(job, call, data)), false);
    return new Handle<>(asker -> this.<R>await(steps, call.type, asker).get(0));
  }

  <R> Handle<List<R>> map(ChildCall<R> call, Iterable<?> items) {
    var added = new ArrayList<Child.Builder>();
    Checks.present(items, "items").forEach(item -> added.add(Children.of(job, call, item)));
    List<String> steps = addCalls(call, added, true);
    return new Handle<>(asker -> await(steps, call.type, asker));
  }

  synchronized void sleep(Duration length, String wanted, boolean isExplicit) {
    String name = claim(wanted, isExplicit);
    if (!rows.decided.containsKey(name)) {
      suspendForChildren();
      var delay = Times.toProto(Times.clamp(length, Duration.ZERO, Times.LONGEST));
      suspend(CompleteRequest.newBuilder().setDelay(delay).addSteps(
          Step.newBuilder().setKind(StepKind.STEP_KIND_SLEEP).setName(name).setDelay(delay)));
    }
  }

  /** Returns false if the step is stored. Otherwise the caller must call {@link #endStep}. */
  synchronized boolean startStep(String name) {
    checkOpen();
    if (rows.decided.containsKey(name)) {
      return false;
    } else if (job.isCancelled()) { // Another worker may have the job.
      throw new CancellationException(job + " was cancelled before the step \"" + name + "\"");
    }
    runningSteps++;
    return true;
  }

  synchronized void endStep() {
    runningSteps--;
    notifyAll();
  }

  /** Decodes the results of decided steps, or throws for the failed ones. */
  <R> List<R> values(List<String> steps, Type type, Thread asker) {
    return successes(steps, asker).stream().map(row -> this.<R>decode(row, type)).toList();
  }

  /** Makes this error the mark, unless there is one, and returns it. */
  synchronized RuntimeException fail(RuntimeException error) {
    if (suspension == null && fatal == null) {
      fatal = error;
      if (error instanceof HoldfastException refusal
          && (refusal.isLeaseEnd() || refusal.hasBuriedJob())) {
        job.cancelled = true;
      }
    }
    return error;
  }

  synchronized void checkMark() {
    if (suspension != null) {
      throw new Suspension();
    } else if (fatal != null) {
      throw fatal;
    }
  }

  /** The handler has returned. Throws if a call is unfinished, or has failed unnoticed. */
  synchronized void returned() throws InterruptedException {
    awaitSteps();
    checkMark();
    if (!job.isCancelled()) { // A cancelled handler may have given up.
      suspendForChildren();
      successes(children.keySet().stream().filter(step -> !asked.containsKey(step)).toList(), null);
    }
  }

  /** Waits for the running steps, which the next run would repeat. An interrupt ends the wait. */
  synchronized void close() {
    closed = true;
    try {
      awaitSteps();
    } catch (InterruptedException cancelled) {
      Thread.currentThread().interrupt();
    }
  }

  /** Returns the outcome that the mark demands, or null without a mark. */
  Outcome marked() {
    RuntimeException error;
    synchronized (this) {
      if (suspension != null) {
        return Outcome.plain(Ending.RETURNED, null)
            .sentAs(suspension.setSeenSteps(rows.count).build());
      }
      error = fatal;
    }
    if (error instanceof HoldfastException refusal && refusal.isLeaseEnd()) {
      return Outcome.RETURNED; // The response to the release reports the loss.
    } else if (error instanceof HoldfastException outage && outage.isUndecided()) {
      return Outcome.RETURNED;
    } else if (error instanceof HoldfastException refusal && refusal.hasBuriedJob()) {
      return Outcome.buriedByServer(job, refusal);
    }
    return error == null ? null : Outcome.thrown(job, error);
  }

  /** Buries the job, and resets each failed call unless the handler has survived its failure. */
  Outcome buried(ChildFailedException error) {
    var request = CompleteRequest.newBuilder().setMode(CompleteMode.COMPLETE_MODE_BURY)
        .setFailure(Failures.report(error).toBuilder().setType("ChildFailed"));
    synchronized (this) {
      Set<String> survived = survived(error);
      rows.decided.forEach((step, row) -> {
        if (ChildFailedException.isFailure(row) && !survived.contains(step)) {
          request.addStepsBuilder().setKind(StepKind.STEP_KIND_RESET).setName(step);
        }
      });
    }
    return Outcome.thrown(job, error).buried().sentAs(request.build());
  }

  /** A failure that came after the fatal one was survived only if the same thread got both. */
  private Set<String> survived(ChildFailedException error) {
    var fatalSteps = new HashSet<String>();
    error.failures().forEach(one -> fatalSteps.add(one.step()));
    Thread fatalThread = asked.get(error.step());
    var survived = new HashSet<String>();
    boolean later = false;
    for (Map.Entry<String, Thread> one : asked.entrySet()) {
      if (fatalSteps.contains(one.getKey())) {
        later = true;
      } else if (!later || fatalThread != null && one.getValue() == fatalThread) {
        survived.add(one.getKey());
      }
    }
    return survived;
  }

  private synchronized List<String> addCalls(
      ChildCall<?> call, List<Child.Builder> added, boolean isMap) {
    int before = names.size();
    boolean isNamed = call.name != null;
    String automatic = call.queue.substring(0, Math.min(call.queue.length(), QUEUE_IN_NAME_MAX));
    String base = claim(isNamed ? call.name : automatic, isNamed);
    var steps = new ArrayList<String>();
    try {
      for (Child.Builder child : added) {
        String step = isMap ? claim(base + "[" + steps.size() + "]", isNamed) : base;
        children.put(step, matchWithStored(child.setStep(step)));
        steps.add(step);
      }
    } catch (IllegalArgumentException tooLong) {
      keepNames(before);
      throw tooLong;
    }
    return steps;
  }

  private Child matchWithStored(Child.Builder child) {
    Step sent = rows.calls.get(child.getStep());
    if (sent == null) {
      return child.build();
    } else if (!sent.getDigest().isEmpty() && !child.getDigest().isEmpty()
        && !sent.getDigest().equals(child.getDigest())) {
      throw fail(new IllegalStateException("the step \"" + child.getStep() + "\" has other data "
          + "than in an earlier run. Code outside steps must give the same data each time: move "
          + "what changes into job.step, or give each call its own distinct name with "
          + "ChildCall.named"));
    }
    return child.setQueue(sent.getQueue()).setResend(true).build();
  }

  private <R> List<R> await(List<String> steps, Type type, Thread asker) {
    StepRun.checkOutside(job, "result");
    synchronized (this) {
      checkMark();
      if (!rows.decided.keySet().containsAll(steps)) {
        checkOpen();
        if (!children.containsKey(steps.get(0))) {
          throw new IllegalStateException(
              "the call \"" + steps.get(0) + "\" was dropped after an error");
        }
        suspendForChildren();
      }
    }
    return values(steps, type, asker);
  }

  private synchronized List<Step> successes(List<String> steps, Thread asker) {
    List<Step> ends = steps.stream().map(rows.decided::get).toList();
    var failures = new ArrayList<ChildFailedException>();
    for (Step end : ends) {
      if (ChildFailedException.isFailure(end)) {
        Child child = children.getOrDefault(end.getName(), Child.getDefaultInstance());
        failures.add(new ChildFailedException(end, child.getQueue()));
        asked.remove(end.getName());
        asked.put(end.getName(), asker);
      }
    }
    if (!failures.isEmpty()) {
      throw ChildFailedException.firstOf(failures);
    }
    return ends;
  }

  private <R> R decode(Step row, Type type) {
    try {
      return row.hasResult() && type != Void.class
          ? job.payloads.decodeResult(row.getResult(), type) : null;
    } catch (IllegalArgumentException misfit) {
      throw new IllegalArgumentException(
          "the result of the step \"" + row.getName() + "\": " + misfit.getMessage(), misfit);
    }
  }

  /** Returns only if no call of this run is unfinished. Those that do not fit follow later. */
  private void suspendForChildren() {
    List<Child> unfinished = children.values().stream()
        .filter(child -> !rows.decided.containsKey(child.getStep()))
        .sorted(Comparator.comparing(child -> !child.getResend()))
        .toList();
    checkRoom(unfinished);
    var request = CompleteRequest.newBuilder();
    long bytes = 0;
    for (Child child : unfinished) {
      bytes += child.getSerializedSize();
      int count = request.getChildrenCount();
      if (count == 0 || count < ServerLimits.CHILDREN_MAX && bytes <= Job.ADDED_BYTES_MAX) {
        request.addChildren(child);
      }
    }
    if (!unfinished.isEmpty()) {
      suspend(request);
    }
  }

  /** The server checks only one round, so it would run the earlier rounds in vain. */
  private void checkRoom(List<Child> unfinished) {
    long unsent = unfinished.stream().filter(child -> !child.getResend()).count();
    long needed = rows.count + unfinished.size() + unsent;
    if (unsent > 0 && needed > ROWS_MAX) {
      throw fail(Verdict.bury("the job's calls would give it " + needed + " rows of steps, but the "
          + "limit is " + ROWS_MAX + ", and a call takes two. "
          + "Nest maps: let each child map a part"));
    }
  }

  private void suspend(CompleteRequest.Builder request) {
    suspension = request.setMode(CompleteMode.COMPLETE_MODE_SUSPEND);
    throw new Suspension();
  }

  private void awaitSteps() throws InterruptedException {
    while (runningSteps > 0 && !job.isCancelled()) {
      wait();
    }
  }

  private void checkOpen() {
    checkMark();
    if (closed || job.ended) {
      throw new IllegalStateException(job + " takes steps only while its handler runs");
    }
  }
}
