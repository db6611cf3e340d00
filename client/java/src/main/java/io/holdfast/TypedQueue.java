package io.holdfast;

import io.holdfast.manage.v1.TaskSpec;
import io.holdfast.v1.ListJobsRequest;
import io.holdfast.v1.ReserveRequest;
import java.time.Duration;
import java.util.List;
import java.util.Optional;
import java.util.Set;
import java.util.concurrent.CompletableFuture;
import java.util.function.UnaryOperator;
import java.util.stream.Stream;

/**
 * A queue whose jobs have data of the type T; see {@link Client#queue(String, Class)}. Share it
 * between the producer and {@link WorkerBuilder#on(TypedQueue, ReturningHandler)}, so that the
 * compiler checks both. Thread-safe.
 */
public final class TypedQueue<T> extends JobQueue {
  private final Class<T> type;

  TypedQueue(Client client, String name, Class<T> type) {
    super(client, name);
    this.type = Checks.present(type, "type");
  }

  /** Returns the class of the jobs' data. */
  public Class<T> type() {
    return type;
  }

  /** Adds a job, as {@link Client#enqueue} does. */
  public Enqueued enqueue(T data) {
    return client.enqueue(name(), data);
  }

  /** Adds a job with options, as in {@code job -> job.group("tenant-7")}. */
  public Enqueued enqueue(T data, UnaryOperator<NewJob> options) {
    return client.enqueue(name(), with(data, options));
  }

  /** Adds a job, as {@link Client#enqueueAsync} does. */
  public CompletableFuture<Enqueued> enqueueAsync(T data) {
    return client.enqueueAsync(name(), data);
  }

  /** Adds a job with options, without waiting. */
  public CompletableFuture<Enqueued> enqueueAsync(T data, UnaryOperator<NewJob> options) {
    return client.enqueueAsync(name(), with(data, options));
  }

  /** Adds a job for each item, as {@link Client#enqueueAll} does. */
  public List<Enqueued> enqueueAll(Iterable<? extends T> items) {
    return client.enqueueAll(name(), items);
  }

  /** Returns the jobs that a query selects. The stream reads further pages as it needs them. */
  public Stream<Job<T>> listJobs(JobQuery query) {
    TaskSpec spec = Checks.present(query, "query").spec;
    var request = ListJobsRequest.newBuilder().setQueue(name()).setState(spec.getState());
    if (spec.hasFilter()) {
      request.setFilter(spec.getFilter());
    }
    Set<Long> ids = Set.copyOf(spec.getJobIdsList());
    return client.jobs(request, type).filter(job -> ids.isEmpty() || ids.contains(job.id()));
  }

  /**
   * Leases one job without a worker, and waits up to a day for it. The result is empty if no job
   * becomes ready in time. Needs the permission work.
   */
  public Optional<ReservedJob<T>> reserve(Duration wait) {
    return reserve(1, wait, Duration.ZERO).stream().findFirst();
  }

  /** Leases up to 1,000 jobs, and waits only for the first. A lease of zero is each job's own. */
  public List<ReservedJob<T>> reserve(int maxJobs, Duration wait, Duration lease) {
    Checks.range(maxJobs, 1, ServerLimits.ITEMS_MAX, "maxJobs");
    var request = ReserveRequest.newBuilder().addQueues(name()).setMaxJobs(maxJobs)
        .setWait(Times.toProto(Checks.span(wait, "wait")))
        .setLease(Times.toProto(Checks.span(lease, "lease")));
    return ReservedJob.reserve(client, request, type);
  }

  private static NewJob with(Object data, UnaryOperator<NewJob> options) {
    NewJob job = Checks.present(options, "options").apply(NewJob.of(data));
    return Checks.present(job, "the result of options");
  }
}
