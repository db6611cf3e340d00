package io.holdfast.spring;

import io.holdfast.Client;
import io.holdfast.Enqueued;
import io.holdfast.PendingJob;
import java.sql.Connection;
import java.sql.SQLException;
import java.util.ArrayList;
import java.util.List;
import java.util.function.Supplier;
import javax.sql.DataSource;
import org.springframework.transaction.support.TransactionSynchronizationManager;
import org.springframework.util.ClassUtils;

/**
 * Adds jobs. Inside a transaction, a job commits or rolls back with it. It is a row of the outbox
 * table if the database has one, and otherwise a {@link PendingJob}.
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
  private final ShutdownGate gate;

  HoldfastTemplate(Client client, OutboxTable table, Observations observations, ShutdownGate gate) {
    this.client = client;
    this.table = table;
    this.observations = observations;
    this.gate = gate;
  }

  /**
   * Adds a job, with the thread's transaction if there is one. It returns no id, because the job
   * may get that only after the commit.
   *
   * @throws IllegalArgumentException if the job is invalid
   * @throws org.springframework.dao.DataAccessException if the row cannot be written
   * @throws io.holdfast.HoldfastException if the call fails. A transaction is then rollback-only
   * @throws IllegalStateException for a pending job, once the application has shut down
   */
  public void enqueue(String queue, Object data) {
    add(queue, () -> client.enqueue(queue, data), () -> List.of(client.enqueuePending(queue, data)),
        connection -> table.outbox.enqueue(connection, queue, data));
  }

  /** Adds a job for each item, in order, as {@link #enqueue} does. */
  public void enqueueAll(String queue, Iterable<?> items) {
    List<Object> copy = new ArrayList<>();
    items.forEach(copy::add);
    add(queue, () -> client.enqueueAll(queue, copy), () -> client.enqueueAllPending(queue, copy),
        connection -> table.outbox.enqueueAll(connection, queue, copy));
  }

  /** Adds a job at once and returns its id. The job stays even if a transaction rolls back. */
  public Enqueued enqueueNow(String queue, Object data) {
    return observations.enqueue(
        queue, false, () -> OpenTransactions.bypass(() -> client.enqueue(queue, data)));
  }

  private void add(
      String queue, Runnable direct, Supplier<List<PendingJob>> pending, Insert insert) {
    boolean active = TransactionSynchronizationManager.isActualTransactionActive();
    boolean open = active && TransactionSynchronizationManager.isSynchronizationActive();
    // An active one that is not open has just ended, as in a @TransactionalEventListener.
    DataSource source = active && !open ? null : table.dataSource();
    Connection connection = HAS_JDBC && source != null ? JdbcTransactions.connection(source) : null;
    boolean hasOutbox = connection != null && table.serves(connection);
    observations.enqueue(queue, hasOutbox, () -> {
      if (open && !hasOutbox) {
        TransactionJobs.add(gate, pending);
      } else if (connection != null) {
        write(connection, direct, insert);
      } else {
        direct.run();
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
    if (TransactionSynchronizationManager.isSynchronizationActive()) {
      JdbcTransactions.afterCommit(late -> table.watch()); // Until then, the row is invisible.
    } else {
      table.watch();
    }
  }
}
