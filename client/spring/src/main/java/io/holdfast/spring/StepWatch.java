package io.holdfast.spring;

import io.holdfast.StepTransaction;
import java.sql.Connection;
import java.sql.SQLException;
import java.util.ArrayList;
import java.util.Collection;
import java.util.Collections;
import java.util.List;
import java.util.Objects;
import java.util.concurrent.CompletionStage;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;
import org.springframework.beans.factory.ListableBeanFactory;
import org.springframework.jdbc.datasource.ConnectionHolder;
import org.springframework.transaction.ReactiveTransactionManager;
import org.springframework.transaction.support.TransactionSynchronizationManager;
import org.springframework.util.ClassUtils;
import org.springframework.util.ReflectionUtils;

/**
 * Finds out whether a step writes in its thread's transaction. Bound to that thread.
 *
 * <p>During the step, proxies replace the connections of Spring and Hibernate. Neither has a public
 * way to do that, so whatever reflection cannot reach counts as UNKNOWN.
 */
final class StepWatch implements StepTransaction {
  private static final Logger LOG = LoggerFactory.getLogger(HoldfastWorker.class);
  private static final boolean HAS_JDBC = ClassUtils.isPresent(
      "org.springframework.jdbc.datasource.ConnectionHolder", StepWatch.class.getClassLoader());

  private interface Probe {
    void run() throws SQLException;
  }

  private final List<Probe> atStop = new ArrayList<>();
  private final boolean isReactive;
  private Writes writes = Writes.NONE;
  private boolean hasHiddenSavepoint;

  private StepWatch(boolean isReactive) {
    this.isReactive = isReactive;
  }

  /** Returns null unless a transaction may roll back what this thread writes. */
  static StepTransaction start(ListableBeanFactory beans) {
    var watch = new StepWatch(
        beans.getBeanNamesForType(ReactiveTransactionManager.class).length > 0 && isInPipeline());
    if (!OpenTransactions.canRollBack()) {
      return watch.isReactive ? watch : null;
    }
    watch.watchAll(TransactionSynchronizationManager.getResourceMap().values());
    return watch;
  }

  @Override
  public Writes stop() {
    atStop.forEach(this::attempt);
    return writes;
  }

  @Override
  public CompletionStage<Boolean> committed() {
    return StepCommit.watch();
  }

  @Override
  public boolean mayMissRollback() {
    return isReactive || hasHiddenSavepoint && writes != Writes.NONE;
  }

  /** A reactive transaction is in the subscriber's context, which a step cannot read. */
  private static boolean isInPipeline() {
    return StackWalker.getInstance().walk(frames -> frames.map(StackWalker.StackFrame::getClassName)
        .anyMatch(name -> name.startsWith("reactor.") || name.startsWith("kotlinx.coroutines.")));
  }

  private void watchAll(Collection<Object> resources) {
    int jobs = TransactionJobs.count();
    atStop.add(() -> note(TransactionJobs.count() > jobs ? Writes.SEEN : Writes.NONE));
    if (!HAS_JDBC || resources.isEmpty()) { // JTA binds nothing at first.
      note(Writes.UNKNOWN);
      return;
    }
    // The holders come first, because they would otherwise keep a session's proxy.
    var others = new ArrayList<>();
    for (Object resource : List.copyOf(resources)) {
      if (resource instanceof ConnectionHolder) {
        attempt(() -> watchJdbc((ConnectionHolder) resource));
      } else {
        others.add(resource);
      }
    }
    others.forEach(holder ->
        attempt(() -> watchHibernate(call(call(holder, "getEntityManager"), "getDelegate"))));
    // A new callback may deliver an event after the commit, or merely close something.
    int callbacks = TransactionSynchronizationManager.getSynchronizations().size();
    atStop.add(() -> note(TransactionSynchronizationManager.getSynchronizations().size() > callbacks
        ? Writes.UNKNOWN : Writes.NONE));
  }

  private void watchJdbc(ConnectionHolder holder) throws SQLException {
    Connection real = holder.getConnection();
    if (real.getAutoCommit()) {
      return;
    }
    hasHiddenSavepoint |= JdbcTransactions.hasHiddenSavepoint();
    if (holder.isOpen()) { // Earlier code still has the connection, and would bypass a proxy.
      note(Writes.UNKNOWN);
      return;
    }
    Connection proxy = SqlWatch.around(real, this::note);
    Internals.setHolderConnection(holder, proxy);
    atStop.add(() -> {
      // If the step keeps the proxy, Spring must recognize it later, or would close the connection.
      if (!holder.isOpen() && holder.getConnection() == proxy) {
        Internals.setHolderConnection(holder, real);
      }
    });
  }

  private void watchHibernate(Object session) {
    if ((boolean) call(session, "isDirty")) { // The step's changes would mix with earlier ones.
      note(Writes.UNKNOWN);
      return;
    }
    Connection held = Internals.sessionConnection(session);
    Connection real = held != null
        ? held : (Connection) call(Internals.logical(session), "getPhysicalConnection");
    Connection proxy = SqlWatch.around(real, this::note);
    Internals.setSessionConnection(session, proxy);
    atStop.add(() -> {
      if (Internals.sessionConnection(session) == proxy) {
        Internals.setSessionConnection(session, real);
      } else {
        note(Writes.UNKNOWN);
      }
      note((boolean) call(session, "isDirty") ? Writes.SEEN : Writes.NONE);
    });
  }

  private void note(Writes seen) {
    writes = seen.compareTo(writes) > 0 ? seen : writes;
  }

  private void attempt(Probe probe) {
    try {
      probe.run();
    } catch (SQLException | RuntimeException error) {
      LOG.debug("could not watch a resource of the transaction around a step", error);
      note(Writes.UNKNOWN);
    }
  }

  static Object call(Object target, String name, Connection... arguments) {
    var types = Collections.nCopies(arguments.length, Connection.class).toArray(Class<?>[]::new);
    var method = Objects.requireNonNull(
        ReflectionUtils.findMethod(target.getClass(), name, types), name);
    ReflectionUtils.makeAccessible(method);
    return ReflectionUtils.invokeMethod(method, target, (Object[]) arguments);
  }
}
