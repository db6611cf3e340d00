package io.holdfast.spring;

import io.holdfast.Client;
import io.holdfast.Enqueued;
import java.sql.Connection;
import java.sql.SQLException;
import java.util.ArrayList;
import java.util.List;
import javax.sql.DataSource;
import org.springframework.transaction.IllegalTransactionStateException;
import org.springframework.transaction.support.TransactionSynchronizationManager;
import org.springframework.util.ClassUtils;

/**
 * Adds jobs. Inside a transaction, a job commits or rolls back with it: the template writes a row
 * to the outbox table, which holdfast-relay moves to the cluster. Outside, it calls the cluster.
 *
 * <p>Thread-safe. Data can be a {@link io.holdfast.NewJob}. For all other calls, inject the
 * {@link Client}, which joins no transaction.
 */
public class HoldfastTemplate {
  static final boolean HAS_JDBC = ClassUtils.isPresent(
      "org.springframework.jdbc.datasource.ConnectionHolder",
      HoldfastTemplate.class.getClassLoader());

  private interface Insert {
    void into(Connection connection) throws SQLException;
  }

  private final Client client;
  private final OutboxTable table;
  private final Observations observations;

  HoldfastTemplate(Client client, OutboxTable table, Observations observations) {
    this.client = client;
    this.table = table;
    this.observations = observations;
  }

  /**
   * Adds a job, with the thread's transaction if there is one. It returns no id, because the job
   * may get that only after the commit.
   *
   * @throws IllegalArgumentException if the job is invalid, or the database is not PostgreSQL
   * @throws IllegalTransactionStateException if the transaction does not use the DataSource
   * @throws org.springframework.dao.DataAccessException if the row cannot be written
   * @throws io.holdfast.HoldfastException outside a transaction, if the call fails
   */
  public void enqueue(String queue, Object data) {
    add(queue, () -> client.enqueue(queue, data),
        connection -> table.outbox.enqueue(connection, queue, data));
  }

  /** Adds a job for each item, in order, as {@link #enqueue} does. */
  public void enqueueAll(String queue, Iterable<?> items) {
    List<Object> copy = new ArrayList<>();
    items.forEach(copy::add);
    add(queue, () -> client.enqueueAll(queue, copy),
        connection -> table.outbox.enqueueAll(connection, queue, copy));
  }

  /** Adds a job at once and returns its id. The job stays even if a transaction rolls back. */
  public Enqueued enqueueNow(String queue, Object data) {
    return observations.enqueue(
        queue, false, () -> OpenTransactions.bypass(() -> client.enqueue(queue, data)));
  }

  private void add(String queue, Runnable direct, Insert insert) {
    Connection connection = transactionConnection();
    observations.enqueue(queue, connection != null, () -> {
      if (connection == null) {
        direct.run();
      } else {
        write(connection, direct, insert);
      }
      return null;
    });
  }

  private void write(Connection connection, Runnable direct, Insert insert) {
    try {
      if (table.isMissingInTest(connection)) {
        JdbcTransactions.afterCommit(late -> direct.run());
        return;
      }
      insert.into(connection);
    } catch (SQLException error) {
      throw JdbcTransactions.translate(error);
    }
    JdbcTransactions.commitIfLate(connection);
    table.watch();
  }

  /** Returns null only if no transaction is open. */
  private Connection transactionConnection() {
    boolean active = TransactionSynchronizationManager.isActualTransactionActive();
    if (active && !TransactionSynchronizationManager.isSynchronizationActive()) {
      return null; // It has just ended, as in a @TransactionalEventListener.
    }
    DataSource source = table.dataSource();
    Connection connection = HAS_JDBC && source != null ? JdbcTransactions.connection(source) : null;
    if (connection == null && active) {
      throw new IllegalTransactionStateException("could not enqueue in this transaction, because "
          + (source == null ? "the application has no single or @Primary DataSource"
              : "it is no JDBC or JPA transaction on the application's primary DataSource")
          + "; pass its connection to the Outbox bean, or call enqueueNow to bypass it");
    }
    return connection;
  }
}
