package io.holdfast;

import io.holdfast.v1.FollowUp;
import io.holdfast.v1.JobSpec;
import io.holdfast.v1.Step;
import io.holdfast.v1.StepKind;
import io.holdfast.v1.WorkResult;
import java.nio.charset.StandardCharsets;
import java.util.ArrayList;
import java.util.Collections;
import java.util.HashMap;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;

/** A workflow's restarts, cleanup, patches and step keys. Thread-safe. */
final class WorkflowLife {

  /** The jobs that this run has named with onAbort. It needs the workflow's lock. */
  final List<FollowUp> aborts = new ArrayList<>();

  private final Workflow workflow;
  private final StepRows rows;
  private volatile WorkResult nextData;

  WorkflowLife(Workflow workflow) {
    this.workflow = workflow;
    rows = workflow.rows;
  }

  static Map<String, String> withoutPath(Map<String, String> attributes) {
    if (!attributes.containsKey(Rules.PATH_ATTRIBUTE)) {
      return attributes;
    }
    var own = new LinkedHashMap<>(attributes);
    own.remove(Rules.PATH_ATTRIBUTE);
    return Collections.unmodifiableMap(own);
  }

  static String stepKey(Job<?> job, String name) {
    String base = job.parentId() == 0 ? Long.toString(job.id()) : job.info()
        .getAttributesOrDefault(Rules.PATH_ATTRIBUTE,
            join(Long.toString(job.parentId()), job.stepName()));
    String round = job.workflow == null ? "" : job.workflow.rows.round();
    return join(base + round, Checks.text(name, "name"));
  }

  /** Gives a child the base of its step keys, unless it can derive that or has no room. */
  void passPath(JobSpec.Builder child, String name) {
    if (workflow.job.parentId() != 0 || !rows.round().isEmpty()) {
      try {
        child.putAttributes(Rules.PATH_ATTRIBUTE, stepKey(workflow.job, name));
        FollowUps.check(workflow.job.queue(), child.build());
      } catch (IllegalArgumentException full) {
        child.removeAttributes(Rules.PATH_ATTRIBUTE);
      }
    }
  }

  boolean patched(String patch) {
    String name = StepNames.check(Rules.PATCH_PREFIX + Checks.nonEmpty(patch, "name"));
    synchronized (workflow) {
      workflow.path.reach(name);
      workflow.admit(name);
      if (rows.get(name).end == null) {
        workflow.path.decide(name);
      }
      return Boolean.parseBoolean(StepRows.text(rows.get(name).end));
    }
  }

  /** Returns whether an earlier run has come further. It needs the workflow's lock. */
  boolean hasLaterSteps() {
    if (workflow.receiveCount() < rows.receiveCount) {
      return true;
    }
    var later = new HashMap<>(rows.steps);
    for (String name : workflow.names.all()) {
      later.remove(name);
      later.remove(name + rows.round());
    }
    // A wait for a message leaves only its note. An END without a CALL is from a stray child.
    return !rows.inbox.asked.containsAll(rows.inbox.awaited) || later.values().stream().anyMatch(
        step -> step.call != null || step.hasBegun() && !step.endsWith(StepKind.STEP_KIND_CHOICE)
            && !step.endsWith(StepKind.STEP_KIND_END));
  }

  void onAbort(FollowUp cleanup) {
    synchronized (workflow) {
      workflow.admit("on_abort");
      aborts.add(cleanup);
      if (aborts.size() > rows.aborts) {
        rows.pend(abortRow("on_abort"));
        if (aborts.size() == 2) {
          workflow.job.warn(WarningKind.ON_ABORT_REPLACED, "A second onAbort replaces the first.");
        }
      }
    }
  }

  Suspension restart(Object data) {
    Checks.that(!(data instanceof NewJob), "restart takes plain data: the job keeps its options");
    WorkResult encoded = workflow.job.payloads.encodeOrThrow(data);
    if (workflow.job.followUps.size() > 0) {
      throw new IllegalStateException("restart would drop the job's follow-ups; use call instead");
    }
    synchronized (workflow) {
      workflow.admit("restart");
      workflow.finishCalls();
      nextData = encoded;
      workflow.leave();
      return workflow.branches.unwind();
    }
  }

  boolean isRestarting() {
    return nextData != null;
  }

  /**
   * Returns the rows with which the job begins again. The server adds the unread messages. It needs
   * the workflow's lock.
   */
  List<Step> restartRows() {
    var ids = new ArrayList<>(rows.inbox.earlierIds);
    for (Inbox.Item item : rows.inbox.items) {
      if (item.taken && !item.row.getMessageId().isEmpty()) {
        ids.add(item.row.getMessageId());
      }
    }
    Step.Builder first = StepRows.row(StepKind.STEP_KIND_RESTART, "restart")
        .setRestarts(rows.restart.getRestarts() + 1)
        .addAllReceivedIds(
            ids.subList(Math.max(ids.size() - Rules.RECEIVED_IDS_MAX, 0), ids.size()));
    Step restart = (nextData == Payloads.NO_RESULT ? first : first.setResult(nextData)).build();
    return aborts.isEmpty()
        ? List.of(restart) : List.of(restart, abortRow(Rules.CARRIED_ABORT).build());
  }

  private Step.Builder abortRow(String name) {
    FollowUp last = aborts.get(aborts.size() - 1);
    return StepRows.row(StepKind.STEP_KIND_ON_ABORT, name).setOnAbort(last);
  }

  static String join(String base, String name) {
    String key = base + "/" + name.replace("%", "%25").replace("/", "%2F").replace("@", "%40");
    byte[] bytes = key.getBytes(StandardCharsets.UTF_8);
    return bytes.length <= Rules.STEP_KEY_BYTES_MAX
        ? key : key.split("[/@]", 2)[0] + "/" + Children.sha256(bytes, Rules.STEP_KEY_HASH_BYTES);
  }
}
