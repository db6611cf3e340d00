package io.holdfast;

import io.holdfast.v1.JobSpec;
import java.sql.Connection;
import java.sql.PreparedStatement;
import java.sql.SQLException;
import java.util.List;
import java.util.Map;
import java.util.regex.Pattern;

/**
 * Enqueues inside a PostgreSQL transaction: a job exists exactly if the transaction commits. The
 * calls write to the outbox table, and holdfast-relay moves its rows to the cluster.
 *
 * <p>It holds no connection, and is immutable: each setting returns a copy.
 */
public final class Outbox {
  // 50 bytes leave room for the suffixes of related objects within PostgreSQL's 63.
  private static final Pattern TABLE =
      Pattern.compile("([a-z_][a-z0-9_]{0,62}\\.)?[a-z_][a-z0-9_]{0,49}");
  private static final String UNDEFINED_TABLE = "42P01";

  private final String table;
  private final Payloads payloads;

  /** Writes JSON to the table holdfast_outbox, without a trace. */
  public Outbox() {
    ProtobufVersion.check();
    table = "holdfast_outbox";
    payloads = new Payloads(Codec.json(), Map::of);
  }

  private Outbox(String table, Payloads payloads) {
    this.table = table;
    this.payloads = payloads;
  }

  /** Sets the table, as in the relay's --table: NAME or SCHEMA.NAME, in lower case. */
  public Outbox table(String name) {
    String clean = Checks.present(name, "table").strip();
    Checks.that(TABLE.matcher(clean).matches(), "the table \"" + Failures.cut(name)
        + "\" is not NAME or SCHEMA.NAME, with up to 50 of a-z, 0-9 and _");
    return new Outbox(clean, payloads);
  }

  /** Returns the name of the table. */
  public String table() {
    return table;
  }

  /** Sets how data is encoded. The default is {@link Codec#json()}. */
  public Outbox codec(Codec codec) {
    return new Outbox(
        table, new Payloads(Checks.present(codec, "codec"), payloads.traceAttributes()));
  }

  /** Adds the caller's context to each job, for example with {@link Tracing}. */
  public Outbox instrument(Instrumentation instrumentation) {
    Checks.present(instrumentation, "instrumentation");
    return new Outbox(table, new Payloads(payloads.codec(), instrumentation::attributes));
  }

  /**
   * Adds a job in the connection's transaction. The job gets its id after the commit. With
   * auto-commit, the row commits at once. Data can be a {@link NewJob} without typed attributes.
   *
   * @throws IllegalArgumentException if no server would accept the job, or the database is not
   *     PostgreSQL. The transaction stays usable
   * @throws SQLException if the insert fails. PostgreSQL then aborts the transaction
   */
  public void enqueue(Connection connection, String queue, Object data) throws SQLException {
    insert(connection, queue, List.of(payloads.spec(data)));
  }

  /**
   * Adds a job for each item, in order and with one statement. Together they can have at most
   * 128 MiB. The errors are those of {@link #enqueue}, and no job is added then.
   */
  public void enqueueAll(Connection connection, String queue, Iterable<?> items)
      throws SQLException {
    insert(connection, queue, payloads.specs(items));
  }

  private void insert(Connection connection, String queue, List<JobSpec> jobs) throws SQLException {
    String rows = OutboxRows.toJson(queue, jobs);
    String product =
        Checks.present(connection, "connection").getMetaData().getDatabaseProductName();
    Checks.that("PostgreSQL".equals(product),
        "the outbox table requires PostgreSQL, but this database is " + product);
    if (jobs.isEmpty()) {
      return;
    }
    String sql = ("INSERT INTO \"%1$s\" (%2$s) SELECT %2$s "
        + "FROM json_populate_recordset(NULL::\"%1$s\", CAST(? AS text)::json)")
        .formatted(table.replace(".", "\".\""), OutboxRows.COLUMNS);
    try (PreparedStatement statement = connection.prepareStatement(sql)) {
      statement.setString(1, rows);
      statement.executeUpdate();
    } catch (SQLException error) {
      if (!UNDEFINED_TABLE.equals(error.getSQLState())) {
        throw error;
      }
      throw new SQLException("could not enqueue, because the outbox table " + table + " does not "
          + "exist; create it with `holdfast-relay migrate --table " + table + "`",
          UNDEFINED_TABLE, error);
    }
  }
}
