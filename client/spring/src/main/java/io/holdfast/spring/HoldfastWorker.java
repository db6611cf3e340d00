package io.holdfast.spring;

import io.holdfast.BlockedQueue;
import io.holdfast.Client;
import io.holdfast.Worker;
import io.holdfast.WorkerBuilder;
import io.holdfast.WorkerListener;
import io.holdfast.WorkerStatus;
import java.lang.reflect.Proxy;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.Optional;
import java.util.concurrent.CompletionException;
import java.util.concurrent.atomic.AtomicInteger;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;
import org.slf4j.MDC;
import org.springframework.beans.factory.SmartInitializingSingleton;
import org.springframework.context.ConfigurableApplicationContext;
import org.springframework.context.SmartLifecycle;
import org.springframework.util.ClassUtils;
import org.springframework.util.ReflectionUtils;

/**
 * Runs all {@link HoldfastListener} methods. It starts after the other beans, and stops before they
 * close. It can also be stopped and started again while the application runs.
 */
public final class HoldfastWorker implements SmartLifecycle, SmartInitializingSingleton {
  private static final Logger LOG = LoggerFactory.getLogger(HoldfastWorker.class);

  private final ConfigurableApplicationContext context;
  private final Client client;
  private final HoldfastProperties.Worker settings;
  private final boolean autoStartup;
  private final Liveness liveness;
  private final AtomicInteger threadCount = new AtomicInteger();
  private volatile List<ListenerMethod> methods = List.of();
  private volatile Worker worker; // The latest one, even if it has closed.

  HoldfastWorker(ConfigurableApplicationContext context, Client client,
      HoldfastProperties.Worker settings, boolean autoStartup) {
    this.context = context;
    this.client = client;
    this.settings = settings;
    this.autoStartup = autoStartup;
    liveness = new Liveness(context);
  }

  @Override
  public void afterSingletonsInstantiated() {
    methods = ListenerMethod.findAll(
        context.getBeanFactory(), context.getEnvironment()::resolveRequiredPlaceholders);
  }

  @Override
  public boolean isAutoStartup() {
    return autoStartup && hasListeners();
  }

  /** Starts in the background. It does nothing if the worker runs, or there are no listeners. */
  @Override
  public synchronized void start() {
    if (!isRunning() && hasListeners()) {
      Worker started = builder().build().start();
      worker = started;
      liveness.workerStarts();
      // A daemon could not set the exit code: the JVM may end with the worker's own thread.
      var watcher = new Thread(() -> watch(started), "holdfast-watcher");
      watcher.setDaemon(false);
      watcher.start();
    }
  }

  /**
   * Takes no more jobs, and waits for the running listeners as {@link Worker#close} does. It blocks
   * so that Spring's own shutdown timeout cannot close the DataSource under them.
   */
  @Override
  public void stop() {
    Worker current = worker;
    if (current != null) {
      current.close();
    }
  }

  @Override
  public boolean isRunning() {
    Worker current = worker;
    return current != null && !current.closed().isDone();
  }

  /** Returns the counts since the latest start. */
  public WorkerStatus status() {
    Worker current = worker;
    return current == null ? new WorkerStatus(false, 0, 0, Map.of()) : current.status();
  }

  /** Returns the error that has ended the worker, such as a rejected token. A start clears it. */
  public Optional<Throwable> failure() {
    return Optional.ofNullable(worker).map(current ->
        current.closed().handle((ok, error) -> unwrap(error)).getNow(null));
  }

  boolean hasListeners() {
    return !methods.isEmpty();
  }

  List<BlockedQueue> blockedQueues() {
    return isRunning() ? worker.blockedQueues() : List.of();
  }

  WorkerBuilder builder() {
    WorkerBuilder builder = Worker.builder(client)
        .concurrency(settings.concurrency())
        .prefetch(settings.prefetch())
        .timeout(settings.timeout())
        .stopTimeout(settings.stopTimeout())
        .threadFactory(this::newThread)
        .stepTransaction(() -> StepWatch.start(context.getBeanFactory()))
        .use((job, next) -> {
          MDC.put("jobId", Long.toString(job.id())); // The worker resets the MDC after each job.
          MDC.put("jobQueue", job.queue());
          return next.call();
        });
    var observers = context.getBeanProvider(WorkerListener.class).orderedStream().toList();
    if (!observers.isEmpty()) { // For a listener, the worker keeps each error until its job ends.
      builder.listener(combine(observers));
    }
    methods.forEach(method -> method.addTo(builder));
    context.getBeanProvider(WorkerCustomizer.class).orderedStream()
        .forEach(customizer -> customizer.customize(builder));
    return builder;
  }

  private Thread newThread(Runnable task) {
    var thread = new Thread(task, "holdfast-listener-" + threadCount.incrementAndGet());
    thread.setDaemon(true);
    thread.setContextClassLoader(context.getClassLoader());
    return thread;
  }

  private WorkerListener combine(List<WorkerListener> observers) {
    return (WorkerListener) Proxy.newProxyInstance(WorkerListener.class.getClassLoader(),
        new Class<?>[] {WorkerListener.class}, (proxy, event, arguments) -> {
          if (event.getDeclaringClass() == Object.class) {
            return event.invoke(this, arguments);
          }
          observers.forEach(observer -> ReflectionUtils.invokeMethod(event, observer, arguments));
          return null;
        });
  }

  private void watch(Worker started) {
    Throwable error = started.closed().handle((ok, thrown) -> unwrap(thrown)).join();
    if (error == null) {
      return;
    }
    reportFailure(started);
    LOG.error("the Holdfast worker has failed, so no @HoldfastListener runs; fix the cause and "
        + "restart the application", error);
    boolean servesRequests = ClassUtils.getAllInterfacesAsSet(context).stream()
        .anyMatch(type -> type.getName().endsWith("WebApplicationContext"));
    if (Objects.requireNonNullElse(settings.exitOnFailure(), !servesRequests)) {
      System.exit(1); // Otherwise the JVM would end with code 0, or idle.
    }
  }

  private synchronized void reportFailure(Worker failed) {
    try {
      if (worker == failed) {
        liveness.workerFailed();
      }
    } catch (RuntimeException error) {
      LOG.warn("a listener for the application's liveness has failed", error);
    }
  }

  private static Throwable unwrap(Throwable error) {
    return error instanceof CompletionException ? error.getCause() : error;
  }
}
