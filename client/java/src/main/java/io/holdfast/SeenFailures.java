package io.holdfast;

import io.holdfast.v1.CompleteMode;
import io.holdfast.v1.CompleteRequest;
import io.holdfast.v1.JobOutcome;
import io.holdfast.v1.Step;
import io.holdfast.v1.StepKind;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.HashSet;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.stream.Stream;

/**
 * The errors of steps and waits that one run has given to its handler. It decides which of them a
 * later run sees again. Unless a method says otherwise, it needs the workflow's lock.
 *
 * <p>The handler has acted on a failure once the code that got it begins another step, call or
 * wait. That code is the same task of the same thread, or the handler's thread after a join.
 */
final class SeenFailures {
  private static final int CAUSES_MAX = 1000;
  private static final int MESSAGE_CHARS_MAX = 380; // leaves room for the advice

  /** The error with which a handler or middleware has ended, and all that it wraps. */
  record FailedRun(Throwable error, String message, List<Throwable> causes, boolean buries) {
    /** Runs the user's code, so it must not have the lock. */
    static FailedRun of(Throwable error) {
      return new FailedRun(error, Failures.message(error), Failures.chain(error, CAUSES_MAX),
          Futures.unwrap(Futures.unwrap(error)) instanceof ChildFailedException);
    }

    boolean isRetryOrSnooze() {
      return error instanceof Verdict verdict
          && (verdict.ending == Ending.FAILED || verdict.ending == Ending.RETURNED);
    }
  }

  /** One failure, which the thread that creates this object receives. */
  static final class Seen {
    final String name;
    final Throwable error;
    /** Null for a call or receive. */
    final StoredError step;
    /** Whether the step has an ERROR row. */
    boolean stored;
    /** Whether the handler's thread is another branch, and does not wait for this one. */
    boolean beside;
    /** Whether it went into the future of stepAsync. */
    boolean inFuture;

    private final Thread thread = Thread.currentThread();
    private final List<CallSites.Frame> place = CallSites.probe.here();
    private Receiving receive; // Null unless this is its timeout.
    private String next = "";
    private int namesBefore;

    Seen(String name, Throwable error, StoredError step) {
      this.name = name;
      this.error = error;
      this.step = step;
    }
  }

  /** Rises whenever the handler's thread begins something, or ends a step. */
  int handlerMoves;
  boolean handlerIsInStep;
  /** Whether the name that is being claimed is that of a stepAsync. */
  boolean startsBranch;

  private final Workflow workflow;
  private final StepRows rows;
  private final List<Seen> seen = new ArrayList<>();
  private List<Seen> fatalTimeouts = List.of(); // Middleware may still act on them.
  // The failed calls that were asked for, oldest first, each with the thread that got its failure.
  // That is null if the failure went into a future, which may have dropped it.
  private final Map<String, Thread> asked = new LinkedHashMap<>();
  private final Map<String, Calling> failedCalls = new HashMap<>(); // It outlasts a failed run.

  SeenFailures(Workflow workflow) {
    this.workflow = workflow;
    rows = workflow.rows;
  }

  int count() {
    return seen.size();
  }

  void add(Seen failure) {
    seen.add(failure);
  }

  void throwIfAny(List<ChildFailedException> failures, Thread asker) {
    for (ChildFailedException failure : failures) {
      asked.remove(failure.step());
      asked.put(failure.step(), asker);
    }
    if (!failures.isEmpty()) {
      add(new Seen(failures.get(0).step(), failures.get(0), null));
      throw ChildFailedException.firstOf(failures);
    }
  }

  ReceiveTimeoutException timeoutOf(Receiving receive) {
    var error = new ReceiveTimeoutException(receive.wanted);
    var failure = new Seen(receive.name, error, null);
    failure.receive = receive;
    add(failure);
    return error;
  }

  /** The attempt has failed. */
  void resetFatalTimeouts() {
    fatalTimeouts.forEach(this::waitAgain);
    fatalTimeouts = List.of();
  }

  void throwIfIgnored() {
    throwIfAny(workflow.calls().filter(Calling::counts).flatMap(call -> call.failures().stream())
        .filter(failure -> !asked.containsKey(failure.step())).toList(), null);
  }

  /** Notes that the calling thread has claimed this name. */
  void goOn(String name) {
    fatalTimeouts = List.of();
    boolean isHandler = workflow.branches.isHandlerThread();
    handlerMoves += isHandler && !startsBranch ? 1 : 0;
    for (Seen one : seen) {
      boolean isOwn = one.thread == Thread.currentThread();
      if (!one.next.isEmpty() || !(isHandler ? isOwn || !one.beside : isOwn && isSameTask(one))
          || isHandler && one.inFuture && startsBranch) {
        continue;
      }
      one.next = name;
      one.namesBefore = workflow.names.size() - 1;
      if (one.stored) {
        checkPath(one);
      } else if (one.step != null) {
        one.step.setNext(name, !isOwn);
      }
    }
  }

  /** In case of doubt it is, so that no retry repeats a step whose failure was handled. */
  private boolean isSameTask(Seen one) {
    if (one.inFuture) {
      return true;
    } else if (!CallSites.probe.works) {
      workflow.job.warn(WarningKind.RUNTIME_PROBE_FAILED,
          "The stacks of this JVM do not tell the tasks of a thread pool apart.");
      return true;
    }
    return CallSites.probe.continues(one.place);
  }

  /** The handler or a middleware returns or restarts. */
  void checkPaths() {
    seen.stream().filter(one -> one.stored && one.next.isEmpty()).forEach(this::checkPath);
  }

  /** A retry or snooze puts off the check of all errors but its causes, which it would repeat. */
  void checkPaths(FailedRun end, Workflow.Point since) {
    after(since).stream().filter(one -> one.stored && one.next.isEmpty())
        .filter(one -> !end.isRetryOrSnooze() || isCause(one, end, true)).forEach(this::checkPath);
  }

  void storeAll() {
    seen.forEach(this::store);
  }

  void storeHandled() {
    seen.stream().filter(one -> !one.next.isEmpty()).forEach(this::store);
  }

  /** Stores or resets each failure since a point, and returns the error that counts. */
  Throwable judge(FailedRun end, Workflow.Point since) {
    workflow.calls().forEach(call -> call.failures().forEach(f -> failedCalls.put(f.step(), call)));
    List<Seen> own = after(since);
    // A step's own verdict that the handler passes on is not the handler's decision.
    boolean retries =
        end.isRetryOrSnooze() && own.stream().noneMatch(one -> one.error == end.error);
    List<Seen> causes = own.stream().filter(one -> isCause(one, end, retries)).toList();
    Seen undone = causes.stream().filter(one -> !retries && isActedOn(one) && followsSuccess(one))
        .filter(one -> one.receive == null).findFirst().orElse(null);
    Throwable decided = end.error;
    if (undone != null) {
      storeAll();
      decided = Verdict.bury(advice(end.message, undone.name)).because(end.error);
    } else {
      for (Seen one : own) {
        if (keepOrReset(one, causes.contains(one), retries) && retries && causes.isEmpty()) {
          workflow.warn(WarningKind.RETRY_KEEPS_FAILURE, one.name, "stays failed");
        }
      }
      if (Futures.unwrap(Futures.unwrap(end.error)) instanceof ReceiveTimeoutException) {
        decided = buryAtTimeout(end, causes.stream().filter(one -> one.receive != null).toList());
      }
    }
    own.clear();
    return decided;
  }

  /** A retry would only replay the timeouts of these receives. */
  private Throwable buryAtTimeout(FailedRun end, List<Seen> late) {
    if (late.isEmpty()) {
      return end.error;
    }
    boolean hasActed = seen.stream().anyMatch(
        one -> late.stream().anyMatch(fatal -> fatal.receive == one.receive) && isActedOn(one));
    fatalTimeouts = hasActed ? List.of() : late;
    return Verdict.bury(late.get(0).error.getMessage() + (hasActed
        ? ". The handler has acted on that, so a kick does not wait again"
        : ". To wait again, run: holdfast jobs kick " + workflow.job.id())).because(end.error);
  }

  private void waitAgain(Seen timeout) {
    Stream.concat(Stream.of(timeout.name), timeout.receive.won.stream())
        .forEach(name -> rows.pend(StepRows.row(StepKind.STEP_KIND_RESET, name)));
  }

  /**
   * Buries the job, and resets each failed call unless the handler has survived its failure. It
   * takes the lock itself.
   */
  Outcome buried(ChildFailedException error) {
    var request = CompleteRequest.newBuilder().setMode(CompleteMode.COMPLETE_MODE_BURY)
        .setFailure(Failures.report(error).toBuilder().setType("ChildFailed"));
    synchronized (workflow) {
      Set<String> survived = survived(error);
      rows.steps.forEach((name, step) -> {
        boolean counts = asked.containsKey(name)
            || (failedCalls.containsKey(name) ? failedCalls.get(name).counts() : !step.cancelled);
        if (step.end != null && ChildFailedException.isFailure(step.end) && counts
            && !survived.contains(name)) {
          resets(name).forEach(request::addSteps);
        }
      });
    }
    return Outcome.thrown(workflow.job, error).buried().sentAs(request.build());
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

  private static boolean isCause(Seen one, FailedRun end, boolean retries) {
    return end.causes.stream().anyMatch(cause -> one.error instanceof ChildFailedException call
        && one.step == null
        ? (end.buries || retries) && cause instanceof ChildFailedException child
            && call.failures().stream().anyMatch(item -> item.step().equals(child.step()))
        : cause == one.error);
  }

  /** Returns whether a step's error stays. */
  private boolean keepOrReset(Seen one, boolean isCause, boolean retries) {
    if (one.step == null) {
      if (isCause && retries && one.receive != null) {
        waitAgain(one);
      } else if (isCause && retries) {
        ((ChildFailedException) one.error).failures()
            .forEach(item -> resets(item.step()).forEach(rows::pend));
      }
    } else if (!isCause && (isActedOn(one)
        || one.stored && (!one.step.next().isEmpty() || workflow.life.hasLaterSteps()))) {
      store(one);
      return true;
    } else if (one.stored || rows.get(one.name).tries > 0) {
      resets(one.name).forEach(rows::pend);
    }
    return false;
  }

  private Stream<Step.Builder> resets(String step) {
    List<String> races = failedCalls.containsKey(step) ? failedCalls.get(step).won : List.of();
    return Stream.concat(Stream.of(step), races.stream())
        .map(name -> StepRows.row(StepKind.STEP_KIND_RESET, name));
  }

  /** Buries a job whose handler an incomplete error has led elsewhere. */
  private void checkPath(Seen one) {
    if (!one.step.isRebuilt() && !one.step.next().isEmpty() && !one.step.next().equals(one.next)
        && !workflow.isMarked() && !workflow.job.isCancelled()) {
      String why = "a replay could not fully rebuild the " + one.step.type() + " of the step \""
          + one.name + "\", and the handler took another path";
      workflow.hide(Verdict.bury(Rules.misledAdvice(why, workflow.kickCommand(one.name))));
    }
  }

  private void store(Seen one) {
    if (one.step != null && !one.stored) {
      one.stored = true;
      rows.pend(one.step.row(one.name));
      if (one.step.isPartial()) {
        workflow.warn(WarningKind.REPLAY_MAY_DIFFER, one.name,
            "threw a " + one.step.type() + ", which is stored only in part");
      }
      if (!ErrorClasses.isRegistered(one.error.getClass())) {
        workflow.warn(WarningKind.STEP_ERROR_CLASS_UNKNOWN, one.name,
            "threw a " + one.step.type() + ", which needs StepFailedException.register");
      }
    }
  }

  /** Calls and timers that the run drops unsent do not count. */
  private boolean isActedOn(Seen one) {
    return !one.next.isEmpty() && workflow.names.all().stream().skip(one.namesBefore).anyMatch(
        name -> storedAs(name).hasBegun()
            || seen.stream().anyMatch(other -> other.name.equals(name))
            || workflow.events.stream().anyMatch(wait -> wait.delivered && wait.name.equals(name)));
  }

  /** Returns whether there could be something to undo. */
  private boolean followsSuccess(Seen one) {
    return workflow.names.all().stream().limit(one.namesBefore).map(this::storedAs).anyMatch(
        step -> step.endsWith(StepKind.STEP_KIND_VALUE)
            || step.end != null && step.end.getOutcome() == JobOutcome.JOB_OUTCOME_DONE);
  }

  private StepRows.Stored storedAs(String name) {
    return rows.steps.getOrDefault(name + rows.round(), rows.get(name));
  }

  private List<Seen> after(Workflow.Point since) {
    return seen.subList(Math.min(since.failures(), seen.size()), seen.size());
  }

  private String advice(String message, String step) {
    return message.substring(0, Math.min(message.length(), MESSAGE_CHARS_MAX))
        + ". " + Rules.undoAdvice(step, "throw Verdict.retry(...).because(error) from the handler",
            workflow.kickCommand(step));
  }
}
