package io.holdfast;

import java.time.Duration;
import java.util.ArrayList;
import java.util.HashSet;
import java.util.List;
import java.util.concurrent.ExecutionException;

/** Calls a handler for many jobs. The instrumentation may be null. */
record JobsBody<T>(ReturningJobsHandler<T> handler, Instrumentation instrumentation, Duration grace)
    implements Binding.Body {
  @Override
  public Chain.Returned run(Invocation call) throws Exception {
    List<Job<T>> jobs = decode(call);
    call.received = jobs.size();
    if (jobs.isEmpty()) {
      return new Chain.Returned(null, false);
    }
    List<Middleware> around = instrumentation == null ? List.of()
        : List.of((whole, next) -> instrumentation.aroundJobs(List.copyOf(jobs), next));
    return new Chain<>(call.whole, whole -> handle(jobs, whole), around, grace).run();
  }

  /** Leaves out each job that cannot be decoded, and the rest of its run. */
  @SuppressWarnings("unchecked") // The binding has the handler's type.
  private List<Job<T>> decode(Invocation call) {
    var jobs = new ArrayList<Job<T>>();
    var brokenGroups = new HashSet<String>();
    for (int i = 0; i < call.jobs.length; i++) {
      var job = (Job<T>) call.jobs[i];
      if (call.attempts.get(i).ordered && brokenGroups.contains(job.group())) {
        job.ownOutcome = Outcome.RETURNED;
        continue;
      }
      try {
        job.data();
        jobs.add(job);
      } catch (RuntimeException | StackOverflowError error) {
        job.ownOutcome = Outcome.thrown(job, error);
        brokenGroups.add(job.group());
      }
    }
    return jobs;
  }

  /** Waits for the futures in the jobs' results even after an error, so that none keeps running. */
  private Object handle(List<Job<T>> jobs, Job<?> whole) throws Exception {
    try {
      ReturnedWork.await(handler.call(new ArrayList<>(jobs)), whole, grace);
      return null;
    } finally {
      for (Job<T> job : jobs) {
        try {
          job.result = ReturnedWork.await(job.result, whole, grace);
        } catch (ExecutionException error) {
          job.result = null;
          job.fail(error);
        }
      }
    }
  }
}
