package io.holdfast.spring;

import java.sql.Connection;
import java.sql.SQLException;
import java.util.Objects;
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
import org.springframework.transaction.support.TransactionTemplate;

/** Joins Spring's transactions. Only this class needs spring-jdbc. */
final class JdbcTransactions {
  private static final String TASK = "could not write to the outbox table";

  private JdbcTransactions() {}

  /** Returns the connection of the thread's transaction on this source, or null without one. */
  static Connection connection(DataSource source) {
    DataSource target = source instanceof TransactionAwareDataSourceProxy proxy
        ? proxy.getTargetDataSource() : source;
    if (!(TransactionSynchronizationManager.getResource(target) instanceof ConnectionHolder held)) {
      return null;
    }
    // JPA binds its connection without this flag. JDBC sets it, but so does a JdbcTemplate that
    // merely runs during a transaction on something else, which would never commit the row.
    return !held.isSynchronizedWithTransaction() || hasJdbcTransaction(target)
        ? held.getConnection() : null;
  }

  /** In an afterCommit callback, the connection is still bound, but Spring commits no more. */
  static void commitIfLate(Connection connection) {
    if (!TransactionSynchronizationManager.isSynchronizationActive()) {
      return;
    }
    TransactionSynchronizationManager.registerSynchronization(new TransactionSynchronization() {
      private boolean late = true;

      @Override
      public void beforeCompletion() {
        late = false;
      }

      @Override
      public void afterCompletion(int status) {
        try {
          if (late && status == STATUS_COMMITTED && !connection.getAutoCommit()) {
            connection.commit();
          }
        } catch (SQLException error) {
          throw translate(error);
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
