package io.holdfast;

import io.grpc.Status;
import io.holdfast.v1.EnqueuePendingRequest;
import io.holdfast.v1.EnqueuePendingResponse;
import io.holdfast.v1.EnqueueResult;
import io.holdfast.v1.HoldfastGrpc;
import io.holdfast.v1.JobSpec;
import io.holdfast.v1.PendingAction;
import io.holdfast.v1.SettlePendingRequest;
import io.holdfast.v1.SettlePendingResponse;
import java.lang.ref.WeakReference;
import java.time.Duration;
import java.util.ArrayDeque;
import java.util.ArrayList;
import java.util.Collection;
import java.util.Deque;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.Set;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.ConcurrentHashMap;
import java.util.function.Predicate;
import java.util.stream.Collectors;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Adds, renews and settles a client's pending jobs. Thread-safe. It keeps an open job for as long
 * as its caller does, and a decided one for at most GIVE_UP.
 */
final class PendingJobs {
  private static final Logger LOG = LoggerFactory.getLogger(Client.class);
  private static final Duration CALL_MAX = Duration.ofSeconds(15);
  private static final Duration GIVE_UP = Duration.ofMinutes(10);

  /** An undecided job. The reference is empty once the caller has dropped the job. */
  private record Open(String queue, long id, WeakReference<PendingJob> job) {}

  /** The releases and cancellations in flight. None of them fails. */
  final Set<CompletableFuture<?>> settling = ConcurrentHashMap.newKeySet();
  volatile Duration renewalInterval = Duration.ofSeconds(10);

  private final Calls calls;
  private final Map<Long, Open> open = new HashMap<>();
  private boolean hasTimer;

  PendingJobs(Calls calls) {
    this.calls = calls;
  }

  /** If one job fails, it cancels the others. */
  List<PendingJob> add(String queue, List<JobSpec> specs) {
    Checks.present(queue, "queue");
    var added = new ArrayList<PendingJob>();
    try {
      for (var rest = new ArrayDeque<>(specs); !rest.isEmpty();) {
        EnqueuePendingResponse response = enqueue(queue, Coalescer.takeMessage(rest, spec -> spec));
        added.addAll(track(queue, response));
        for (EnqueueResult result : response.getResultsList()) {
          if (result.hasError()) {
            throw HoldfastException.from(result.getError());
          }
        }
      }
    } catch (HoldfastException error) {
      PendingJob.cancelAll(added);
      throw error;
    }
    return List.copyOf(added);
  }

  synchronized void forget(PendingJob job) {
    open.remove(job.id());
  }

  /** A closed client can no longer cancel its open jobs. */
  void close() {
    giveUp(one -> true, " was still open when its client closed.");
  }

  /** Returns a future for each queue. */
  List<CompletableFuture<?>> settle(List<PendingJob> jobs, PendingAction action) {
    var futures = new ArrayList<CompletableFuture<?>>();
    for (Deque<PendingJob> ofQueue : byQueue(jobs)) {
      PendingJob last = ofQueue.getLast();
      var sent = send(ofQueue, action, Deadline.after(GIVE_UP)).exceptionally(thrown -> {
        warn(last, action, "it will run at its timeout, as will others of the same call: "
            + HoldfastException.of(thrown).getMessage());
        return null;
      });
      settling.add(sent);
      futures.add(sent.thenRun(() -> settling.remove(sent)));
    }
    return futures;
  }

  private EnqueuePendingResponse enqueue(String queue, List<JobSpec> specs) {
    var call = calls.call(HoldfastGrpc.getEnqueuePendingMethod(),
        EnqueuePendingRequest.newBuilder().setQueue(queue).addAllJobs(specs).build());
    try {
      return Futures.await(call.copy());
    } catch (HoldfastException error) {
      // An interrupted caller rolls back, and only the response has the token for the cancellation.
      var undone = call.thenAccept(late -> PendingJob.cancelAll(track(queue, late)))
          .exceptionally(reported -> null);
      settling.add(undone);
      undone.thenRun(() -> settling.remove(undone));
      throw error;
    }
  }

  private synchronized List<PendingJob> track(String queue, EnqueuePendingResponse response) {
    List<PendingJob> jobs = response.getResultsList().stream().filter(one -> !one.hasError())
        .map(one -> new PendingJob(this, queue, one.getJobId(), response.getToken())).toList();
    jobs.forEach(job -> open.put(job.id(), new Open(queue, job.id(), new WeakReference<>(job))));
    if (!hasTimer) {
      hasTimer = true;
      Futures.pause(renewalInterval).thenRun(this::renew);
    }
    return jobs;
  }

  private void giveUp(Predicate<Open> isLost, String fact) {
    List<Open> lost;
    synchronized (this) {
      lost = open.values().stream().filter(isLost).toList();
      lost.forEach(one -> open.remove(one.id));
    }
    lost.forEach(one ->
        calls.warnings.log(WarningKind.PENDING_UNDECIDED, one.queue, "Job " + one.id + fact));
  }

  private void renew() {
    giveUp(one -> one.job.refersTo(null), " was garbage collected.");
    List<PendingJob> jobs;
    synchronized (this) {
      jobs = open.values().stream().map(one -> one.job.get()).filter(Objects::nonNull).toList();
      hasTimer = !open.isEmpty() && !calls.isClosed();
      if (!hasTimer) {
        return;
      }
    }
    Futures.pause(renewalInterval).thenRun(this::renew);
    for (Deque<PendingJob> ofQueue : byQueue(jobs)) {
      PendingJob last = ofQueue.getLast();
      var action = PendingAction.PENDING_ACTION_RENEW;
      send(ofQueue, action, Deadline.after(Duration.ZERO)).exceptionally(thrown -> {
        warn(last, action, HoldfastException.of(thrown).getMessage());
        return null;
      });
    }
  }

  /** Sends the jobs in order, and starts no retry after the deadline. */
  private CompletableFuture<Void> send(Deque<PendingJob> rest, PendingAction action, Deadline end) {
    List<PendingJob> part = Coalescer.takeMessage(rest, job -> job.ticket);
    if (part.isEmpty()) {
      return CompletableFuture.completedFuture(null);
    }
    var request = SettlePendingRequest.newBuilder().setAction(action)
        .addAllJobs(part.stream().map(job -> job.ticket).toList()).build();
    var limits = Calls.Limits.of(CALL_MAX, 0);
    return Calls.outlast(end, error -> !calls.isClosed(),
            () -> calls.call(HoldfastGrpc.getSettlePendingMethod(), request, limits))
        .thenAccept(response -> record(part, action, response))
        .thenCompose(ok -> send(rest, action, end));
  }

  private void record(List<PendingJob> jobs, PendingAction action, SettlePendingResponse response) {
    for (int i = 0; i < jobs.size(); i++) {
      EnqueueResult result = response.getResults(i);
      if (action == PendingAction.PENDING_ACTION_RENEW) {
        if (result.getError().getCode() == Status.Code.NOT_FOUND.value()) {
          forget(jobs.get(i));
        }
      } else if (result.hasError()) {
        warn(jobs.get(i), action, "it was no longer pending, so it may have run");
      } else {
        jobs.get(i).result = new Enqueued(result.getJobId(), result.getDeduplicated());
      }
    }
  }

  /** Each queue gets its own calls, so that a stopped shard delays no other. */
  private static Collection<ArrayDeque<PendingJob>> byQueue(List<PendingJob> jobs) {
    return jobs.stream().collect(
        Collectors.groupingBy(job -> job.queue, Collectors.toCollection(ArrayDeque::new))).values();
  }

  static void warn(PendingJob job, PendingAction action, String why) {
    String verb = switch (action) {
      case PENDING_ACTION_RELEASE -> "release";
      case PENDING_ACTION_CANCEL -> "cancel";
      default -> "renew";
    };
    Warnings.show(LOG, "could not %s job %s of %s: %s".formatted(verb, job.id(), job.queue, why));
  }
}
