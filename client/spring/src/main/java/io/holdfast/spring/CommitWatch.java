package io.holdfast.spring;

import java.lang.reflect.InvocationTargetException;
import java.lang.reflect.Proxy;
import java.sql.Connection;
import java.sql.SQLException;
import java.util.ArrayList;
import java.util.List;
import java.util.function.Consumer;
import java.util.regex.Pattern;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;
import org.springframework.jdbc.datasource.ConnectionHolder;
import org.springframework.transaction.support.TransactionSynchronizationManager;
import org.springframework.util.ClassUtils;

/**
 * Finds out how the database responds to a commit. Bound to the transaction's thread.
 *
 * <p>Spring's status misleads in two cases. If a driver reconnects or a proxy keeps the connection,
 * a commit whose response was lost is ROLLED_BACK. If PostgreSQL turns the commit into a rollback
 * because of an earlier error, it is COMMITTED. So until the commit, proxies replace the
 * connections of Spring and Hibernate.
 */
final class CommitWatch {
  private static final Logger LOG = LoggerFactory.getLogger(HoldfastTemplate.class);
  private static final String POSTGRES = "org.postgresql.core.BaseConnection";
  private static final boolean HAS_POSTGRES =
      ClassUtils.isPresent(POSTGRES, CommitWatch.class.getClassLoader());
  // The SQLSTATEs of constraints, conflicts and triggers. 40003 means "completion unknown".
  private static final Pattern REJECTED = Pattern.compile("(?!40003)(23|40|P0)...");

  private final List<Runnable> atStop = new ArrayList<>();
  private boolean hasRolledBack;
  private boolean isInDoubt;
  private boolean missesCommit;

  /** Watches the thread's connections, as far as reflection reaches them. */
  CommitWatch() {
    for (Object held : TransactionSynchronizationManager.getResourceMap().values()) {
      try {
        if (held instanceof ConnectionHolder holder) {
          watchJdbc(holder);
        } else if (ClassUtils.hasMethod(held.getClass(), "getEntityManager")) {
          watchJpa(StepWatch.call(held, "getEntityManager"));
        }
      } catch (RuntimeException error) {
        LOG.debug("could not watch the commit of a resource", error);
      }
    }
  }

  /** Puts the real connections back. */
  void stop() {
    atStop.forEach(Runnable::run);
    atStop.clear();
  }

  /** Returns whether the database has certainly rolled back instead of committing. */
  boolean hasRolledBack() {
    return hasRolledBack;
  }

  /** Returns whether a commit that Spring reports as failed may have happened. */
  boolean isInDoubt() {
    return isInDoubt || missesCommit;
  }

  private void watchJdbc(ConnectionHolder holder) {
    try {
      if ((boolean) StepWatch.call(holder, "isTransactionActive")) { // JPA commits elsewhere.
        replace(holder.getConnection(), one -> Internals.setHolderConnection(holder, one));
      }
    } catch (RuntimeException changed) {
      missesCommit = true;
      throw Internals.failedFor(holder, changed);
    }
  }

  private void watchJpa(Object entities) {
    try {
      watchHibernate(StepWatch.call(entities, "getDelegate"));
    } catch (RuntimeException otherProvider) {
      // Under JTA, whose status is reliable, getTransaction throws.
      missesCommit |=
          (boolean) StepWatch.call(StepWatch.call(entities, "getTransaction"), "isActive");
    }
  }

  private void watchHibernate(Object session) {
    Connection real = Internals.sessionConnection(session);
    if (real != null) {
      replace(real, one -> {
        // After a failed flush, Hibernate may have given its connection back to the pool.
        Connection held = Internals.sessionConnection(session);
        if (held != null && held.equals(real)) {
          Internals.setSessionConnection(session, one);
        }
      });
    }
  }

  private void replace(Connection real, Consumer<Connection> set) {
    set.accept((Connection) Proxy.newProxyInstance(
        real.getClass().getClassLoader(), ClassUtils.getAllInterfaces(real),
        (proxy, method, arguments) -> {
          if (method.getName().equals("commit")) {
            commit(real);
            return null;
          } else if (method.getName().equals("equals") && arguments[0] == proxy) {
            return true;
          }
          try {
            return method.invoke(real, arguments);
          } catch (InvocationTargetException thrown) {
            throw thrown.getCause();
          }
        }));
    atStop.add(() -> set.accept(real));
  }

  private void commit(Connection real) throws SQLException {
    stop();
    hasRolledBack = isAborted(real);
    isInDoubt = true;
    try {
      real.commit();
      isInDoubt = false;
    } catch (SQLException error) {
      hasRolledBack |= REJECTED.matcher(String.valueOf(error.getSQLState())).matches();
      isInDoubt = !hasRolledBack;
      throw error;
    }
  }

  private static boolean isAborted(Connection connection) {
    if (!HAS_POSTGRES) {
      return false;
    }
    try {
      Class<?> driver = ClassUtils.resolveClassName(POSTGRES, CommitWatch.class.getClassLoader());
      return connection.isWrapperFor(driver) && "FAILED".equals(
          StepWatch.call(connection.unwrap(driver), "getTransactionState").toString());
    } catch (SQLException | RuntimeException unknown) {
      return false;
    }
  }
}
