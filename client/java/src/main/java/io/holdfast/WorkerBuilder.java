package io.holdfast;

import io.holdfast.v1.OnDisconnect;
import io.holdfast.v1.Subscribe;
import io.holdfast.v1.WorkerIdentity;
import java.io.IOException;
import java.net.InetAddress;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.time.Instant;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.concurrent.ThreadFactory;
import java.util.function.IntFunction;
import java.util.function.Supplier;
import java.util.stream.Stream;

/** The handlers and settings of a {@link Worker}. Wrong ones cause an IllegalArgumentException. */
public final class WorkerBuilder {
  static final Duration DEFAULT_GRACE = Duration.ofSeconds(30);
  private static final int DEFAULT_MAX_JOBS = 100;
  private static final Duration DEFAULT_MAX_WAIT = Duration.ofSeconds(1);
  private static final int JOBS_HANDLERS_MAX = 100; // Each has a stream.
  private static final int OWN_CONCURRENCIES_MAX = 100; // So has each of these.

  /** The settings, fixed when the worker is built. The subscription names no queues. */
  record Settings(
      Subscribe subscription,
      Map<String, Binding> bindings,
      int prefetch,
      Duration grace,
      Duration stopTimeout,
      Retries retries,
      WorkerListener listener) {}

  /** The body is made for each worker, because later settings apply to it. */
  private record Registration(Class<?> type, boolean takesMany, Supplier<Binding.Body> body) {}

  private final Client client;
  private final Map<String, Registration> handlers = new LinkedHashMap<>();
  private final Map<String, Duration> timeouts = new HashMap<>();
  private final Map<String, Integer> concurrencies = new HashMap<>();
  private final Map<String, Integer> maxJobs = new HashMap<>();
  private final Map<String, Duration> maxWaits = new HashMap<>();
  private final List<Middleware> middleware = new ArrayList<>();
  private final Subscribe.Builder subscription = Subscribe.newBuilder();
  private int concurrency = 10;
  private int prefetch;
  private Duration timeout = Duration.ofHours(1);
  private Duration grace = DEFAULT_GRACE;
  private Duration stopTimeout = Duration.ofSeconds(25);
  private Integer maxAttempts;
  private boolean zeroAttemptsTyped;
  private IntFunction<Duration> backoff;
  private String name;
  private WorkerListener listener;
  private ThreadFactory threads = Futures.daemons("holdfast-handler");

  WorkerBuilder(Client client) {
    this.client = client;
  }

  /**
   * Handles a queue's jobs with a handler that returns a value, such as
   * {@code job -> sendAsync(job.data())}. The job waits for all futures in that value.
   *
   * <p>If the expression has no value, put it in braces: {@code job -> { send(job.data()); }}.
   */
  public <T> WorkerBuilder on(String queue, Class<T> type, ReturningHandler<T> handler) {
    return handleWithResult(queue, type, Checks.present(handler, "handler")::call);
  }

  /**
   * Handles a queue's jobs with a void method, or with a block that returns nothing. The job is
   * done when the handler returns. The compiler chooses the other overload for any other lambda.
   */
  public <T> WorkerBuilder on(String queue, Class<T> type, Handler<T> handler) {
    if (Checks.present(handler, "handler") instanceof ReturningHandler<T> returning) {
      return on(queue, type, returning);
    }
    return handleWithResult(queue, type, job -> {
      handler.handle(job);
      return null;
    });
  }

  /** Handles a typed queue's jobs with a handler that returns a value. */
  public <T> WorkerBuilder on(TypedQueue<T> queue, ReturningHandler<T> handler) {
    return on(Checks.present(queue, "queue").name(), queue.type(), handler);
  }

  /** Handles a typed queue's jobs with a void method, or with a block that returns nothing. */
  public <T> WorkerBuilder on(TypedQueue<T> queue, Handler<T> handler) {
    return on(Checks.present(queue, "queue").name(), queue.type(), handler);
  }

  /** Does the same as {@link #on(String, Class, ReturningHandler)}. */
  public <T> WorkerBuilder handleWithResult(String queue, Class<T> type, ResultHandler<T> handler) {
    Checks.present(handler, "handler");
    return register(queue, new Registration(type, false, () -> singleBody(handler)));
  }

  /**
   * Handles many jobs of a queue in each call, as for a bulk insert. The worker collects jobs until
   * it has {@link #maxJobs} or {@link #maxWait} has passed, and renews their leases meanwhile. A
   * call takes one slot of {@link #concurrency}, and the timeout covers the whole call.
   *
   * <p>Returning completes all jobs, and throwing fails them all. {@link Job#fail} fails only one.
   * A job runs alone, in a list of one, on its last attempt and after it was lost with its worker.
   * Other jobs that have failed before share calls, which grow while they succeed. If the handler
   * buries or skips several jobs at once, each of them runs again alone. A job that cannot be
   * decoded fails, and does not reach the handler.
   *
   * <p>With group_runs, the list has each group's jobs in order. If one of them fails, the later
   * ones of its group go back to the queue without a failure.
   *
   * <p>A worker can have 100 such handlers. It cannot also have middleware.
   */
  public <T> WorkerBuilder onJobs(String queue, Class<T> type, ReturningJobsHandler<T> handler) {
    Checks.present(handler, "handler");
    return register(queue,
        new Registration(type, true, () -> new JobsBody<>(handler, client.instrumentation, grace)));
  }

  /** Handles many jobs in each call with a void method, or with a block that returns nothing. */
  public <T> WorkerBuilder onJobs(String queue, Class<T> type, JobsHandler<T> handler) {
    if (Checks.present(handler, "handler") instanceof ReturningJobsHandler<T> returning) {
      return onJobs(queue, type, returning);
    }
    return onJobs(queue, type, jobs -> {
      handler.handle(jobs);
      return null;
    });
  }

  /** Handles many jobs of a typed queue in each call, with a handler that returns a value. */
  public <T> WorkerBuilder onJobs(TypedQueue<T> queue, ReturningJobsHandler<T> handler) {
    return onJobs(Checks.present(queue, "queue").name(), queue.type(), handler);
  }

  /** Handles many jobs of a typed queue in each call, with a handler that returns nothing. */
  public <T> WorkerBuilder onJobs(TypedQueue<T> queue, JobsHandler<T> handler) {
    return onJobs(Checks.present(queue, "queue").name(), queue.type(), handler);
  }

  /** For a queue of onJobs, sets the most jobs of one call: 1 to 1,000. The default is 100. */
  public WorkerBuilder maxJobs(String queue, int jobs) {
    Checks.range(jobs, 1, ServerLimits.ITEMS_MAX, "maxJobs");
    maxJobs.put(queue, jobs);
    return this;
  }

  /** For a queue of onJobs, sets how long a call's first job waits for more. The default is 1 s. */
  public WorkerBuilder maxWait(String queue, Duration limit) {
    maxWaits.put(queue, Checks.timeout(limit, "maxWait"));
    return this;
  }

  /** Adds middleware around all handlers. The first one is the outermost. Not with onJobs. */
  public WorkerBuilder use(Middleware around) {
    middleware.add(Checks.present(around, "middleware"));
    return this;
  }

  /**
   * For frameworks: lets a step store its value only after the commit of the transaction around it.
   * The function runs before each step, and returns null if the calling thread has none. This adds
   * a middleware, so call it before {@link #use}.
   */
  public WorkerBuilder stepTransaction(Supplier<StepTransaction> current) {
    Checks.present(current, "stepTransaction");
    return use((job, next) -> {
      job.transaction = current;
      return next.call();
    });
  }

  /** Sets how many handlers run at once, each on a thread. The default is 10. */
  public WorkerBuilder concurrency(int jobs) {
    Checks.range(jobs, 1, ServerLimits.CREDITS_MAX, "concurrency");
    concurrency = jobs;
    return this;
  }

  /**
   * Gives one queue its own slots, apart from those that the other queues share. A backlog in it
   * never delays the others, nor the reverse. A worker can have 100 such queues.
   */
  public WorkerBuilder concurrency(String queue, int jobs) {
    Checks.nonEmpty(queue, "queue");
    Checks.range(jobs, 1, ServerLimits.CREDITS_MAX, "the concurrency of " + queue);
    concurrencies.put(queue, jobs);
    return this;
  }

  /**
   * Sets how many more jobs to hold. The default is 0. Raise it for jobs under 5 ms. Each queue
   * with its own concurrency holds that many more. So does each of onJobs, in whole calls.
   */
  public WorkerBuilder prefetch(int jobs) {
    Checks.range(jobs, 0, ServerLimits.CREDITS_MAX, "prefetch");
    prefetch = jobs;
    return this;
  }

  /** Sets how long a job stays with a worker that has died. The default is the job's lease. */
  public WorkerBuilder lease(Duration length) {
    subscription.setLease(Times.toProto(Checks.span(length, "lease")));
    return this;
  }

  /** Sets when a handler is cancelled and its job fails. The default is 1 h, and zero is never. */
  public WorkerBuilder timeout(Duration limit) {
    timeout = Checks.timeout(limit, "timeout");
    return this;
  }

  /** Overrides the timeout for one queue. */
  public WorkerBuilder timeout(String queue, Duration limit) {
    timeouts.put(queue, Checks.timeout(limit, "timeout"));
    return this;
  }

  /**
   * Sets how long a cancelled handler may go on before it is abandoned. The default is 30 s. After
   * {@link Job#isCancelRequested}, a running step may go on until the handler's timeout.
   */
  public WorkerBuilder grace(Duration limit) {
    grace = Checks.timeout(limit, "grace");
    return this;
  }

  /** Sets how long a stop waits before it cancels the handlers. The default is 25 s. */
  public WorkerBuilder stopTimeout(Duration limit) {
    stopTimeout = Checks.timeout(limit, "stopTimeout");
    return this;
  }

  /**
   * Sets the failures that end a job. The lower of this and the queue's limit applies. 0 means
   * {@link #unlimitedAttempts}, but meets the guard zero_is_unlimited.
   */
  public WorkerBuilder maxAttempts(int attempts) {
    Checks.range(attempts, 0, Integer.MAX_VALUE, "maxAttempts");
    maxAttempts = attempts;
    zeroAttemptsTyped = attempts == 0;
    return this;
  }

  /** Removes the worker's own limit of attempts. Those of the queue and the cluster still apply. */
  public WorkerBuilder unlimitedAttempts() {
    maxAttempts = 0;
    zeroAttemptsTyped = false;
    return this;
  }

  /** Sets the first wait, which doubles up to a day. A queue's own policy can make it longer. */
  public WorkerBuilder backoff(Duration first) {
    return backoff(Retries.doubling(Checks.timeout(first, "backoff")));
  }

  /** Likewise, but computes the wait from the number of failures, from 1. */
  public WorkerBuilder backoff(IntFunction<Duration> wait) {
    backoff = Checks.present(wait, "backoff");
    return this;
  }

  /** Hands jobs out again as soon as the connection breaks, although their handlers may run on. */
  public WorkerBuilder releaseOnDisconnect() {
    subscription.setOnDisconnect(OnDisconnect.ON_DISCONNECT_RELEASE);
    return this;
  }

  /** Sets the name in the console and in the records of jobs. The default is HOST:PID. */
  public WorkerBuilder name(String text) {
    name = Failures.cut(Checks.nonEmpty(text, "name"));
    return this;
  }

  /** Sets the observer of the worker's events. */
  public WorkerBuilder listener(WorkerListener observer) {
    listener = Checks.present(observer, "listener");
    return this;
  }

  /** Sets the source of threads for handlers and the listener. The default makes daemons. */
  public WorkerBuilder threadFactory(ThreadFactory factory) {
    threads = Checks.present(factory, "threadFactory");
    return this;
  }

  /** For frameworks: returns false for a result type that would fail each job, such as Mono. */
  public static boolean acceptsResult(Class<?> type) {
    return !Shape.cannotBeAwaited(Checks.present(type, "type"));
  }

  /** Returns a worker that has not started. It needs at least one handler. */
  public Worker build() {
    Checks.range(handlers.size(), 1, 1000, "the number of handlers");
    Checks.range(concurrency + prefetch, 1, ServerLimits.CREDITS_MAX, "concurrency plus prefetch");
    for (String queue : timeouts.keySet()) {
      Checks.that(handlers.containsKey(queue), "the queue " + queue + " has only a timeout");
    }
    checkConcurrencies();
    checkJobsHandlers();
    if (zeroAttemptsTyped) {
      client.calls.warnings.rejectOrLog(WarningKind.ZERO_IS_UNLIMITED, "",
          "The worker has maxAttempts(0), which does the same as unlimitedAttempts().");
    }
    var shared = new Slots(concurrency);
    var bindings = new LinkedHashMap<String, Binding>();
    handlers.forEach((queue, handler) -> bindings.put(queue, new Binding(
        handler.type, client.payloads, client.calls.warnings, handler.body.get(),
        handler.takesMany ? maxJobs.getOrDefault(queue, DEFAULT_MAX_JOBS) : 0,
        maxWaits.getOrDefault(queue, DEFAULT_MAX_WAIT), timeouts.getOrDefault(queue, timeout),
        concurrencies.containsKey(queue) ? new Slots(concurrencies.get(queue)) : shared)));
    bindings.forEach((queue, binding) -> binding.slots().queues.add(queue));
    var settings = new Settings(subscription.clone().setWorker(identity(name)).build(), bindings,
        prefetch, grace, stopTimeout, new Retries(client.calls, maxAttempts, backoff), listener);
    return new Worker(client, settings, threads);
  }

  private WorkerBuilder register(String queue, Registration handler) {
    Checks.present(handler.type, "type");
    Checks.that(!handlers.containsKey(queue), "the queue " + queue + " already has a handler");
    handlers.put(Checks.nonEmpty(queue, "queue"), handler);
    return this;
  }

  private void checkConcurrencies() {
    Checks.range(concurrencies.size(), 0, OWN_CONCURRENCIES_MAX,
        "the number of queues with their own concurrency");
    concurrencies.forEach((queue, jobs) -> {
      Checks.that(handlers.containsKey(queue),
          "the queue " + queue + " has a concurrency, but no handler");
      Checks.range(jobs + prefetch, 1, ServerLimits.CREDITS_MAX,
          "the concurrency of " + queue + " plus prefetch");
    });
  }

  private void checkJobsHandlers() {
    List<String> queues =
        handlers.keySet().stream().filter(queue -> handlers.get(queue).takesMany).toList();
    Checks.range(queues.size(), 0, JOBS_HANDLERS_MAX, "the number of handlers for many jobs");
    Checks.that(queues.isEmpty() || middleware.isEmpty(), "middleware wraps one job, so it cannot "
        + "run around the onJobs handlers of " + queues + "; give those a separate worker");
    Stream.concat(maxJobs.keySet().stream(), maxWaits.keySet().stream()).forEach(queue ->
        Checks.that(queues.contains(queue),
            "the queue " + queue + " has maxJobs or maxWait, but no handler from onJobs"));
  }

  @SuppressWarnings("unchecked") // The binding has the handler's type.
  private <T> Binding.Body singleBody(ResultHandler<T> handler) {
    List<Middleware> around =
        Stream.concat(Stream.ofNullable(client.instrumentation), middleware.stream()).toList();
    Duration fixedGrace = grace;
    return call -> new Chain<>((Job<T>) call.whole, handler, around, fixedGrace).run();
  }

  /** The name may be null. */
  static WorkerIdentity identity(String name) {
    String version = Worker.class.getPackage().getImplementationVersion();
    return WorkerIdentity.newBuilder()
        .setName(name == null ? hostName() + ":" + ProcessHandle.current().pid() : name)
        .setVersion(version == null ? "holdfast-java" : "holdfast-java/" + version)
        .setStartTime(Times.toProto(Instant.now()))
        .build();
  }

  /** Asks Linux first, because InetAddress looks the name up in DNS, which can stall or fail. */
  private static String hostName() {
    Path file = Path.of("/proc/sys/kernel/hostname");
    try {
      return Files.isReadable(file)
          ? String.join("", Files.readAllLines(file)) : InetAddress.getLocalHost().getHostName();
    } catch (IOException unknown) {
      return "unknown";
    }
  }
}
