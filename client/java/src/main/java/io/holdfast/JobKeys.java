package io.holdfast;

import io.holdfast.v1.JobKey;

/** Names a job without its id. */
final class JobKeys {
  private JobKeys() {}

  static JobKey of(String queue, String dedupKey) {
    return JobKey.newBuilder().setQueue(Checks.nonEmpty(queue, "queue"))
        .setDedupKey(Checks.nonEmpty(dedupKey, "dedupKey")).build();
  }

  static JobKey of(String queue, long parentId, String step) {
    return JobKey.newBuilder().setQueue(Checks.nonEmpty(queue, "queue"))
        .setParentId(parentId).setStep(StepNames.check(step)).build();
  }
}
