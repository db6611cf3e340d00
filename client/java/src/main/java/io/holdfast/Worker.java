package io.holdfast;

import java.time.Duration;
import java.util.List;
import java.util.Map;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.ThreadFactory;
import java.util.concurrent.atomic.AtomicBoolean;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Runs handlers for the jobs of some queues, and renews their leases. Thread-safe, and good for one
 * start. It reconnects after every error that a retry can fix.
 *
 * <p>After each job, the worker resets the thread's interrupt flag and SLF4J's MDC.
 */
public final class Worker implements AutoCloseable {
  private static final Logger LOG = LoggerFactory.getLogger(Worker.class);

  final Map<String, Binding> bindings;
  private final Client client;
  private final Dispatcher dispatcher;
  private final AtomicBoolean used = new AtomicBoolean();
  private final ThreadLocal<Boolean> ownThread = new ThreadLocal<>();

  Worker(Client client, WorkerBuilder.Settings settings, ThreadFactory threads) {
    this.client = client;
    bindings = settings.bindings();
    dispatcher = new Dispatcher(client.calls, settings, task -> threads.newThread(() -> {
      ownThread.set(true);
      task.run();
    }));
  }

  /** Starts to build a worker that uses this client. */
  public static WorkerBuilder builder(Client client) {
    return new WorkerBuilder(Checks.present(client, "client"));
  }

  /**
   * Starts in the background, without a shutdown hook, and returns this worker.
   *
   * @throws IllegalStateException if it was started or stopped before, or its client is closed
   */
  public Worker start() {
    if (used.getAndSet(true) || client.calls.isClosed()) {
      throw new IllegalStateException("a worker can start only once, and needs an open client");
    }
    client.workers.add(this);
    dispatcher.closed.whenComplete((ok, error) -> client.workers.remove(this));
    dispatcher.loop.execute(dispatcher::start);
    return this;
  }

  /**
   * Starts, and blocks until the worker has closed. SIGTERM, Ctrl-C and an interrupt close it.
   *
   * @throws HoldfastException if a retry cannot help, as with a refused token or queue name
   * @throws IllegalStateException if too many handlers are stuck
   */
  public void run() {
    var hook = new Thread(this::close, "holdfast-shutdown");
    Runtime.getRuntime().addShutdownHook(hook);
    try {
      Futures.await(start().closed());
    } catch (HoldfastException error) {
      if (!Thread.currentThread().isInterrupted()) {
        throw error;
      }
      close();
    } finally {
      try {
        Runtime.getRuntime().removeShutdownHook(hook);
      } catch (IllegalStateException shuttingDown) {
        LOG.debug("the worker has closed because the JVM shuts down");
      }
    }
  }

  /** Returns a future that ends when the worker has closed, with the errors of {@link #run}. */
  public CompletableFuture<Void> closed() {
    return dispatcher.closed.copy();
  }

  /** Returns the connection's state and the counts of jobs. */
  public WorkerStatus status() {
    return dispatcher.status();
  }

  /** Returns the queues whose jobs wait at a limit, by name. A restart does not help them. */
  public List<BlockedQueue> blockedQueues() {
    return dispatcher.blocked.list();
  }

  /**
   * Takes no more jobs, and gives back those that have not started. Handlers have until the stop
   * timeout. Then they are cancelled, and have 3 s more. Returns {@link #closed()}.
   */
  public CompletableFuture<Void> stop() {
    used.set(true);
    dispatcher.loop.execute(dispatcher::stop);
    return closed();
  }

  /** Stops, and waits until the worker has closed. In a handler or listener, it does not wait. */
  @Override
  public void close() {
    CompletableFuture<Void> closed = stop();
    if (!ownsThread()) {
      closed.exceptionally(alreadyLogged -> null).join();
    }
  }

  /** For a drain, which must not wait for more jobs in real time. Call it before the start. */
  void collectWithoutWaits() {
    dispatcher.collectWithoutWaits();
  }

  /** Shortens the stop timeout to at most 1 s. */
  void hurry() {
    if (dispatcher.stopTimeout.toSeconds() > 0) {
      dispatcher.stopTimeout = Duration.ofSeconds(1);
    }
  }

  /** Returns whether the caller is one of this worker's handlers, or its listener. */
  boolean ownsThread() {
    return ownThread.get() != null;
  }
}
