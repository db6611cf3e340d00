package io.holdfast;

import java.util.concurrent.CompletableFuture;

/**
 * Warns of a handler that may depend on what no row stores: the order in which its threads and
 * futures end. It needs the workflow's lock.
 */
final class ReplayCheck {
  private final Workflow workflow;
  private boolean hasBranches; // A future, or a thread other than the handler's, has got a result.
  private boolean branchEnded; // It has got the latest result, and the handler has not gone on.

  ReplayCheck(Workflow workflow) {
    this.workflow = workflow;
  }

  /** The calling thread asks for the result of a step or wait. */
  void asks(String name, boolean inFuture, boolean hasResult) {
    boolean inBranch = inFuture || !workflow.branches.isHandlerThread();
    if (!inBranch) {
      checkRace("went on to \"" + name + "\"");
    }
    if (hasResult) {
      gotResult(inBranch);
    }
  }

  void gotResult(boolean inBranch) {
    hasBranches |= inBranch;
    branchEnded = inBranch;
  }

  /** Warns if the handler goes on between the ends of two branches, as it does after anyOf. */
  void checkRace(String move) {
    Branches branches = workflow.branches;
    if (branchEnded && branches.runningSteps + branches.waits.size() > 0 && !isInCallback()) {
      warn("The handler " + move + " after only some of its branches had ended.");
    }
    branchEnded = false;
  }

  /** For the last run. It stays silent if only new code can have skipped a step. */
  void checkSkippedSteps() {
    if (hasBranches && workflow.life.hasLaterSteps()) {
      warn("Job " + workflow.job.id() + " has skipped steps of an earlier run.");
    }
  }

  private void warn(String fact) {
    workflow.job.warn(WarningKind.REPLAY_MAY_DIFFER, fact);
  }

  /** A finished future runs the rest of its branch on the handler's thread. */
  private static boolean isInCallback() {
    return StackWalker.getInstance().walk(frames -> frames.map(StackWalker.StackFrame::getClassName)
        .takeWhile(name -> !name.equals(Chain.class.getName()))
        .anyMatch(CompletableFuture.class.getName()::equals));
  }
}
