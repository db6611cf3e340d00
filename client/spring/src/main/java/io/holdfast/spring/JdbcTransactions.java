package io.holdfast.spring;

import java.sql.Connection;
import java.sql.SQLException;
import java.util.Objects;
import java.util.function.Consumer;
import javax.sql.DataSource;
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
import org.springframework.transaction.support.TransactionSynchronizationUtils;
import org.springframework.transaction.support.TransactionTemplate;

/** Joins Spring's transactions. Only this class needs spring-jdbc. */
final class JdbcTransactions {
  private static final String TASK = "could not write to the outbox table";

  private JdbcTransactions() {}

  /** Spring binds transactions to the target, and the proxy would hand out their connections. */
  static DataSource target(DataSource source) {
    return source instanceof TransactionAwareDataSourceProxy proxy
        ? proxy.getTargetDataSource() : source;
  }

  /** Returns the connection of the thread's transaction on this source, or null without one. */
  static Connection connection(DataSource source) {
    if (!(TransactionSynchronizationManager.getResource(source) instanceof ConnectionHolder held)
        || !TransactionSynchronizationManager.isSynchronizationActive() && endedOnStack() > 0) {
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
        if (late && boundConnections() == 1 && !connection.getAutoCommit()) {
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
        } else if (succeeded && endedOnStack() > 1) {
          action.accept(true); // A @Transactional method has joined a transaction that had ended.
        }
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

  /**
   * Counts the transactions whose last callbacks, such as event listeners, are running.
   * Once a callback has called a transactional method, only the stack shows that they have ended.
   */
  private static long endedOnStack() {
    return StackWalker.getInstance().walk(frames -> frames.filter(frame ->
        frame.getClassName().equals(TransactionSynchronizationUtils.class.getName())
            && frame.getMethodName().equals("invokeAfterCompletion")).count());
  }

  private static long boundConnections() {
    return TransactionSynchronizationManager.getResourceMap().values().stream()
        .filter(ConnectionHolder.class::isInstance).count();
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
