package io.holdfast;

import io.holdfast.v1.RetryPolicy;
import java.time.Duration;
import java.util.List;
import java.util.concurrent.CopyOnWriteArrayList;
import java.util.concurrent.Semaphore;
import java.util.stream.Collectors;
import java.util.stream.Stream;

/** Gives tests a handler for many jobs that records its calls. */
abstract class WithJobsHandler extends WithNode {
  /** The data of each call's jobs, joined. */
  final List<String> calls = new CopyOnWriteArrayList<>();
  final Semaphore gate = new Semaphore(0);

  /** The worker has one slot, and makes only full calls unless a test changes maxWait. */
  WorkerBuilder many(int maxJobs, JobsHandler<String> handler) {
    return Worker.builder(hf).concurrency(1).stopTimeout(Duration.ZERO)
        .onJobs(queue, String.class, jobs -> {
          calls.add(jobs.stream().map(Job::data).collect(Collectors.joining()));
          handler.handle(jobs);
        })
        .maxJobs(queue, maxJobs).maxWait(queue, Duration.ofHours(1));
  }

  /** Adds a job for each letter, and returns the ids. */
  List<Long> add(String letters) {
    return add(Stream.of(letters.split("")));
  }

  List<Long> add(Stream<?> items) {
    return hf.enqueueAll(queue, items.toList()).stream().map(Enqueued::id).toList();
  }

  /** Sets a policy without waits. */
  void allowAttempts(int attempts) {
    var policy = RetryPolicy.newBuilder().setBackoffMin(Times.toProto(Duration.ZERO));
    hf.updateQueue(queue, q -> q.setRetryPolicy(policy.setMaxAttempts(attempts))
        .setKeepFinished(Times.toProto(Duration.ofHours(1))));
  }

  int failures(long id) {
    return hf.getJob(id, Object.class).info().getFailures();
  }

  static boolean has(List<Job<String>> jobs, String data) {
    return jobs.stream().anyMatch(job -> job.data().equals(data));
  }

  static void awaitEnded(Worker worker, Ending ending, long jobs) {
    await(() -> worker.status().ended().get(ending) == jobs);
  }
}
