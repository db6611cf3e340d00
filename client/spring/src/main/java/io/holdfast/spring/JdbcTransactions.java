package io.holdfast.spring;

import java.sql.Connection;
import java.sql.SQLException;
import java.util.List;
import java.util.Objects;
import java.util.function.Consumer;
import javax.sql.DataSource;
import org.springframework.beans.DirectFieldAccessor;
import org.springframework.dao.DataAccessException;
import org.springframework.dao.InvalidDataAccessResourceUsageException;
import org.springframework.jdbc.UncategorizedSQLException;
import org.springframework.jdbc.datasource.ConnectionHolder;
import org.springframework.jdbc.datasource.DataSourceTransactionManager;
import org.springframework.jdbc.datasource.TransactionAwareDataSourceProxy;
import org.springframework.jdbc.support.SQLExceptionSubclassTranslator;
import org.springframework.transaction.IllegalTransactionStateException;
import org.springframework.transaction.TransactionDefinition;
import org.springframework.transaction.support.TransactionSynchronization;
import org.springframework.transaction.support.TransactionSynchronizationManager;
import org.springframework.transaction.support.TransactionTemplate;
import org.springframework.util.ClassUtils;

/** Joins Spring's transactions. Only this class needs spring-jdbc. */
final class JdbcTransactions {
  private static final String TASK = "could not write to the outbox table";
  private static final int PING_TIMEOUT_S = 5;
  private static final boolean REPORTS_SAVEPOINTS = // from Spring Boot 3.4 on
      ClassUtils.hasMethod(TransactionSynchronization.class, "savepointRollback", Object.class);

  private JdbcTransactions() {}

  /** Spring binds transactions to the target, and the proxy would hand out their connections. */
  static DataSource target(DataSource source) {
    return source instanceof TransactionAwareDataSourceProxy proxy
        ? proxy.getTargetDataSource() : source;
  }

  /** Returns the connection of the thread's transaction on this source, or null without one. */
  static Connection connection(DataSource source) {
    if (!(TransactionSynchronizationManager.getResource(source) instanceof ConnectionHolder held)
        || !TransactionSynchronizationManager.isSynchronizationActive()
            && OpenTransactions.endedOnStack() > 0) {
      return null;
    }
    // JPA binds its connection without this flag. JDBC sets it, but so does a JdbcTemplate that
    // merely runs during a transaction on something else, which would never commit the row.
    return !held.isSynchronizedWithTransaction() || hasJdbcTransaction(source)
        ? held.getConnection() : null;
  }

  /** In a callback after the commit, the connection is still bound, but Spring commits no more. */
  static void commitIfLate(Connection connection) {
    if (!TransactionSynchronizationManager.isSynchronizationActive()) {
      return;
    }
    afterCommit(late -> {
      try {
        // With a second database, the commit may have been that one's, while ours is still open.
        if (late && holders().size() == 1 && !connection.getAutoCommit()) {
          connection.commit();
        }
      } catch (SQLException error) {
        throw translate(error);
      }
    });
  }

  /** The action learns whether the commit had already happened before this call. */
  static void afterCommit(Consumer<Boolean> action) {
    TransactionSynchronizationManager.registerSynchronization(new TransactionSynchronization() {
      private boolean late = true;
      private boolean succeeded;

      @Override
      public void beforeCompletion() {
        late = false;
      }

      @Override
      public void afterCommit() {
        succeeded = true;
      }

      @Override
      public void afterCompletion(int status) {
        if (status == STATUS_COMMITTED) {
          action.accept(late);
        } else if (succeeded && OpenTransactions.endedOnStack() > 1) {
          action.accept(true); // A @Transactional method has joined a transaction that had ended.
        }
      }
    });
  }

  /** Does nothing with several connections, because one may belong to an outer transaction. */
  static void setRollbackOnly() {
    if (holders().size() == 1) {
      holders().get(0).setRollbackOnly();
    }
  }

  /**
   * Undoes a rollback-only transaction that Spring is about to commit, and returns whether it did.
   * At this point, Spring would commit first and report a rollback afterwards.
   */
  static boolean undoBeforeCommit() throws SQLException {
    if (holders().size() != 1 || !holders().get(0).isRollbackOnly()) {
      return false;
    }
    // JPA would flush its changes after a rollback of the connection.
    for (Object held : TransactionSynchronizationManager.getResourceMap().values()) {
      if (ClassUtils.hasMethod(held.getClass(), "getEntityManager")) {
        Object jpa = StepWatch.call(StepWatch.call(held, "getEntityManager"), "getTransaction");
        if ((boolean) StepWatch.call(jpa, "isActive")) {
          StepWatch.call(jpa, "setRollbackOnly");
          return true;
        }
      }
    }
    // A JdbcTemplate also binds a connection during a transaction on something else.
    if (!(boolean) StepWatch.call(holders().get(0), "isTransactionActive")) {
      return false;
    }
    holders().get(0).getConnection().rollback();
    return true;
  }

  /** Returns whether the thread has a savepoint whose rollback Spring would not report. */
  static boolean hasHiddenSavepoint() {
    return !REPORTS_SAVEPOINTS && holders().stream().anyMatch(
        holder -> (int) new DirectFieldAccessor(holder).getPropertyValue("savepointCounter") > 0);
  }

  static boolean hasBrokenConnection() {
    return holders().stream().filter(held -> held.getConnectionHandle() != null).anyMatch(held -> {
      try {
        return !held.getConnection().isValid(PING_TIMEOUT_S);
      } catch (SQLException | RuntimeException broken) {
        return true;
      }
    });
  }

  static DataAccessException translate(SQLException error) {
    if ("42P01".equals(error.getSQLState())) {
      return new InvalidDataAccessResourceUsageException(error.getMessage()
          + ", or start the application with holdfast.outbox.create-table=true", error);
    }
    return Objects.requireNonNullElseGet(
        new SQLExceptionSubclassTranslator().translate(TASK, null, error),
        () -> new UncategorizedSQLException(TASK, null, error));
  }

  private static List<ConnectionHolder> holders() {
    return TransactionSynchronizationManager.getResourceMap().values().stream()
        .filter(ConnectionHolder.class::isInstance).map(ConnectionHolder.class::cast).toList();
  }

  private static boolean hasJdbcTransaction(DataSource source) {
    var manager = new DataSourceTransactionManager(source);
    manager.setTransactionSynchronization(DataSourceTransactionManager.SYNCHRONIZATION_NEVER);
    var join = new TransactionTemplate(manager);
    join.setPropagationBehavior(TransactionDefinition.PROPAGATION_MANDATORY);
    try {
      join.executeWithoutResult(status -> {});
      return true;
    } catch (IllegalTransactionStateException none) {
      return false;
    }
  }
}
