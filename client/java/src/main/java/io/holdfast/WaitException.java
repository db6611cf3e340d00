package io.holdfast;

/**
 * A wait has ended without a result. Besides the reasons of any call, there are JOB_FAILED,
 * RESULT_LOST, NO_RECORD and WAIT_TIMEOUT. After the last one the job goes on.
 */
public final class WaitException extends HoldfastException {
  private static final long serialVersionUID = 1;

  private final io.holdfast.v1.Job job;

  WaitException(io.holdfast.v1.Job job, HoldfastException error) {
    super(describe(job) + ": ", error);
    this.job = job;
  }

  private static String describe(io.holdfast.v1.Job job) {
    if (job.getId() == 0 && job.getParentId() != 0) {
      return "the child \"" + job.getStep() + "\" of job " + job.getParentId();
    }
    return job.getId() != 0 || job.getDedupKey().isEmpty() ? "job " + job.getId()
        : "the job with the key \"" + job.getDedupKey() + "\" in " + job.getQueue();
  }

  /**
   * Returns the job as last seen, with its outcome and last failure. Its id is set, unless a wait
   * by dedup key or step has found no job.
   */
  public io.holdfast.v1.Job job() {
    return job;
  }
}
