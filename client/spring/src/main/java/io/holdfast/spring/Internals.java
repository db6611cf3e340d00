package io.holdfast.spring;

import java.sql.Connection;
import java.util.HashSet;
import java.util.List;
import java.util.Set;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.ConcurrentHashMap;
import java.util.function.Function;
import java.util.stream.Stream;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;
import org.springframework.beans.DirectFieldAccessor;
import org.springframework.transaction.TransactionDefinition;
import org.springframework.transaction.support.AbstractPlatformTransactionManager;
import org.springframework.transaction.support.DefaultTransactionStatus;
import org.springframework.transaction.support.TransactionSynchronization;
import org.springframework.transaction.support.TransactionSynchronizationManager;
import org.springframework.transaction.support.TransactionSynchronizationUtils;
import org.springframework.transaction.support.TransactionTemplate;

/**
 * Reads and changes what Spring and Hibernate do not make public. Thread-safe. Each probe checks
 * itself, and gives the warning runtime_probe_failed if their internals have changed.
 */
final class Internals {
  /** The warning's code. */
  static final String WARNING = "runtime_probe_failed";
  /** Whether the application's settings silence that warning. */
  static volatile boolean silenced;

  private static final Logger LOG = LoggerFactory.getLogger("io.holdfast.Client");
  private static final Set<String> WARNED = ConcurrentHashMap.newKeySet();

  // Only tests change these names, to break a probe.
  private static String commitMethod = "processCommit";
  private static String holderSetter = "setConnection";
  private static String sessionField = "physicalConnection";
  private static volatile Boolean readsStacks; // Null until the self-test.

  private Internals() {}

  /** Returns whether Spring's methods have the names that the next four methods look for. */
  static boolean readsStacks() {
    if (readsStacks == null) {
      // A new thread has no transaction and none of Spring's frames.
      readsStacks = CompletableFuture.supplyAsync(Internals::testStacks,
          test -> new Thread(test, "holdfast-probe").start()).exceptionally(error -> false).join();
      if (!readsStacks) {
        warn("The starter cannot tell from Spring's stack whether a transaction commits.", null);
      }
    }
    return readsStacks;
  }

  static boolean isCommitting() {
    return phase().equals(commitMethod);
  }

  static boolean isRollingBack() {
    return phase().equals("processRollback");
  }

  /** Spring still reports a transaction as active in the callbacks after its commit. */
  static boolean isAfterEnd() {
    return inMethodsOf(TransactionSynchronizationUtils.class,
        names -> names.anyMatch(name -> name.startsWith("invokeAfter")));
  }

  static long completionsOnStack() {
    return inMethodsOf(TransactionSynchronizationUtils.class,
        names -> names.filter("invokeAfterCompletion"::equals).count());
  }

  /** Changes the connection of a ConnectionHolder. Warns before it throws. */
  static void setHolderConnection(Object holder, Connection connection) {
    try {
      StepWatch.call(holder, holderSetter, connection);
      check(StepWatch.call(holder, "getConnection") == connection);
    } catch (RuntimeException changed) {
      throw failedFor(holder, changed);
    }
  }

  /** Returns the connection that a session of Hibernate holds, or null. Warns before it throws. */
  static Connection sessionConnection(Object session) {
    try {
      return (Connection) new DirectFieldAccessor(logical(session)).getPropertyValue(sessionField);
    } catch (RuntimeException changed) {
      throw failedFor(session, changed);
    }
  }

  /** Changes the connection of a session of Hibernate. Warns before it throws. */
  static void setSessionConnection(Object session, Connection connection) {
    try {
      new DirectFieldAccessor(logical(session)).setPropertyValue(sessionField, connection);
      check(StepWatch.call(logical(session), "getPhysicalConnection") == connection);
    } catch (RuntimeException changed) {
      throw failedFor(session, changed);
    }
  }

  static Object logical(Object session) {
    return StepWatch.call(StepWatch.call(session, "getJdbcCoordinator"), "getLogicalConnection");
  }

  /** Warns, unless the object is from another project, such as another JPA provider. */
  static RuntimeException failedFor(Object target, RuntimeException error) {
    String type = target.getClass().getName();
    if (type.startsWith("org.springframework.") || type.startsWith("org.hibernate.")) {
      warn("The starter cannot watch the connection of a " + type + ".", error);
    }
    return error;
  }

  private static void check(boolean hasWorked) {
    if (!hasWorked) {
      throw new IllegalStateException("the new connection is not in use");
    }
  }

  private static void warn(String fact, Throwable error) {
    if (!silenced && WARNED.add(fact)) {
      LOG.warn(fact + " In case of doubt, a pending job runs, and a step counts as one that may "
          + "have written. Upgrade the starter, and report the versions if the warning stays. ["
          + WARNING + "]", error);
    }
  }

  private static String phase() {
    return inMethodsOf(AbstractPlatformTransactionManager.class,
        names -> names.filter(name -> name.startsWith("process")).findFirst().orElse(""));
  }

  private static <T> T inMethodsOf(Class<?> type, Function<Stream<String>, T> read) {
    return StackWalker.getInstance().walk(frames -> read.apply(
        frames.filter(one -> one.getClassName().equals(type.getName()))
            .map(StackWalker.StackFrame::getMethodName)));
  }

  /** Commits one empty transaction, and rolls another back. */
  private static boolean testStacks() {
    var results = new HashSet<Boolean>();
    for (boolean commits : List.of(true, false)) {
      new TransactionTemplate(new EmptyTransactions()).executeWithoutResult(transaction -> {
        TransactionSynchronizationManager.registerSynchronization(new TransactionSynchronization() {
          @Override
          public void afterCommit() {
            results.add(isAfterEnd() && completionsOnStack() == 0);
          }

          @Override
          public void afterCompletion(int status) {
            results.add((commits ? isCommitting() : isRollingBack()) && completionsOnStack() == 1);
          }
        });
        if (!commits) {
          transaction.setRollbackOnly();
        }
      });
    }
    return results.equals(Set.of(true));
  }

  private static final class EmptyTransactions extends AbstractPlatformTransactionManager {
    private static final long serialVersionUID = 1;

    @Override
    protected Object doGetTransaction() {
      return this;
    }

    @Override
    protected void doBegin(Object transaction, TransactionDefinition definition) {}

    @Override
    protected void doCommit(DefaultTransactionStatus status) {}

    @Override
    protected void doRollback(DefaultTransactionStatus status) {}
  }
}
