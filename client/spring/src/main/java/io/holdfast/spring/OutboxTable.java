package io.holdfast.spring;

import io.holdfast.Outbox;
import java.io.IOException;
import java.io.UncheckedIOException;
import java.nio.charset.StandardCharsets;
import java.sql.Connection;
import java.sql.ResultSet;
import java.sql.SQLException;
import java.sql.Statement;
import java.time.Duration;
import java.util.Optional;
import java.util.concurrent.Callable;
import java.util.concurrent.ScheduledThreadPoolExecutor;
import java.util.concurrent.ThreadPoolExecutor;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.atomic.AtomicBoolean;
import java.util.function.Supplier;
import java.util.regex.Pattern;
import javax.sql.DataSource;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;
import org.springframework.core.io.ClassPathResource;
import org.springframework.scheduling.concurrent.CustomizableThreadFactory;

/** Creates the outbox table, and notices if no relay empties it. Thread-safe. */
final class OutboxTable implements AutoCloseable {
  private static final Logger LOG = LoggerFactory.getLogger(HoldfastTemplate.class);
  private static final Pattern OBJECT = Pattern.compile("(INDEX |TRIGGER )?holdfast_outbox(\\w*)");
  private static final int STATEMENT_TIMEOUT_S = 10;
  private static final Duration RELAY_START = Duration.ofSeconds(2); // It claims a row by then.
  private static final String REMEDY = "Jobs from transactions run only after holdfast-relay has "
      + "moved them to the cluster, so start it with this database's DATABASE_URL";

  /** Runs statements in one transaction. */
  interface Work<T> {
    T run(Statement statement) throws SQLException;
  }

  final Outbox outbox;

  private final Supplier<DataSource> source;
  private final Duration maxLag;
  private final boolean inTest;
  private final AtomicBoolean watching = new AtomicBoolean();
  private final ScheduledThreadPoolExecutor timer;
  private volatile boolean expected; // The table was seen, or the application has named its own.

  OutboxTable(Outbox outbox, Supplier<DataSource> source, Duration maxLag, boolean inTest) {
    if (maxLag.toMillis() < 1) {
      throw new IllegalArgumentException("holdfast.outbox.max-lag must be positive, not " + maxLag);
    }
    this.outbox = outbox;
    this.source = source;
    this.maxLag = maxLag;
    this.inTest = inTest;
    expected = !outbox.table().equals("holdfast_outbox");
    var threads = new CustomizableThreadFactory("holdfast-outbox-");
    threads.setDaemon(true);
    timer = new ScheduledThreadPoolExecutor(1, threads, new ThreadPoolExecutor.DiscardPolicy());
  }

  /** Returns null unless the application has a single or primary one. */
  DataSource dataSource() {
    return HoldfastTemplate.HAS_JDBC ? JdbcTransactions.target(source.get()) : source.get();
  }

  /** Returns whether the jobs of this connection's transaction belong in the table. */
  boolean serves(Connection connection) {
    try {
      if (!"PostgreSQL".equals(connection.getMetaData().getDatabaseProductName())) {
        return false;
      } else if (!expected) {
        try (Statement statement = connection.createStatement()) {
          expected = exists(statement, "holdfast_outbox");
        }
      }
      return expected;
    } catch (SQLException error) {
      throw JdbcTransactions.translate(error);
    }
  }

  /** Tests often replace PostgreSQL with H2, which cannot have the table. */
  boolean isMissingInTest(Connection connection) throws SQLException {
    return inTest && "H2".equals(connection.getMetaData().getDatabaseProductName());
  }

  /** Creates a missing outbox, under the same lock as `holdfast-relay migrate`. */
  void create() throws SQLException {
    run(statement -> {
      statement.execute("SELECT pg_advisory_xact_lock(hashtext('" + shortName() + "'))");
      // If only one table is left, this fails, and the caller names the command that repairs it.
      if (!exists(statement, "holdfast_outbox_claims") || !exists(statement, "holdfast_outbox")) {
        statement.execute(rewrite(schema()));
        if (!inTest) {
          LOG.warn("created the outbox table {}. {}", outbox.table(), REMEDY);
        }
      }
      return null;
    });
  }

  /** Describes why committed jobs are not reaching the cluster, if that is so. */
  Optional<String> backlog() throws SQLException {
    // The view holdfast_outbox_status would read the whole table.
    String oldest = rewrite("SELECT extract(epoch FROM clock_timestamp() - created_at) "
        + "FROM holdfast_outbox WHERE refusal IS NULL ORDER BY id LIMIT 1");
    return run(statement -> {
      if (inTest || !exists(statement, "holdfast_outbox")) {
        return null;
      }
      ResultSet row = statement.executeQuery(oldest);
      return !row.next() || row.getDouble(1) * 1000 < maxLag.toMillis() ? null
          : "a job has waited in the table " + outbox.table() + " for " + (long) row.getDouble(1)
              + " s; start holdfast-relay, or ask `holdfast-relay status` why it waits";
    });
  }

  /** Describes the rows that the relay has set aside. No index has them, but they are old. */
  Optional<String> refused() throws SQLException {
    String count = rewrite("SELECT count(refusal) "
        + "FROM (SELECT refusal FROM holdfast_outbox ORDER BY id LIMIT 1000) AS oldest");
    return run(statement -> {
      if (inTest || !exists(statement, "holdfast_outbox")) {
        return null;
      }
      ResultSet row = statement.executeQuery(count);
      return !row.next() || row.getLong(1) == 0 ? null
          : "the relay has set aside " + row.getLong(1) + " of the oldest rows in " + outbox.table()
              + ", and later jobs of their groups overtake them; see the column refusal";
    });
  }

  /** After a commit: warns soon if no relay works, and of rows that outlast the longest lag. */
  void watch() {
    if (!inTest && !watching.getAndSet(true)) {
      if (RELAY_START.compareTo(maxLag) < 0) {
        warnAfter(RELAY_START, this::missingRelay);
      }
      warnAfter(maxLag, () -> {
        watching.set(false);
        return backlog();
      });
    }
  }

  /** A relay that is merely slow has made a claim since the oldest row was written. */
  private Optional<String> missingRelay() throws SQLException {
    String idle = rewrite("SELECT FROM (SELECT created_at FROM holdfast_outbox "
        + "WHERE refusal IS NULL ORDER BY id LIMIT 1) AS oldest "
        + "WHERE created_at < now() - interval '1 s' AND NOT EXISTS "
        + "(SELECT FROM holdfast_outbox_claims WHERE claimed_at >= oldest.created_at "
        + "OR wait_until > now())");
    return run(statement -> !statement.executeQuery(idle).next() ? null
        : "no relay has taken the jobs in the table " + outbox.table() + ". " + REMEDY);
  }

  private void warnAfter(Duration delay, Callable<Optional<String>> check) {
    timer.schedule(() -> {
      try {
        check.call().ifPresent(LOG::warn);
      } catch (Exception error) {
        LOG.debug("could not read the outbox table", error); // Its role may have only INSERT.
      }
    }, delay.toMillis(), TimeUnit.MILLISECONDS);
  }

  /** Uses a new connection. Returns nothing unless the database is PostgreSQL. */
  <T> Optional<T> run(Work<T> work) throws SQLException {
    DataSource database = dataSource();
    if (database == null) {
      return Optional.empty();
    }
    try (Connection connection = database.getConnection();
        Statement statement = connection.createStatement()) {
      if (!"PostgreSQL".equals(connection.getMetaData().getDatabaseProductName())) {
        return Optional.empty();
      }
      statement.setQueryTimeout(STATEMENT_TIMEOUT_S);
      boolean autoCommit = connection.getAutoCommit();
      connection.setAutoCommit(false);
      try {
        T result = work.run(statement);
        connection.commit();
        return Optional.ofNullable(result);
      } finally {
        connection.rollback(); // It does nothing after the commit.
        connection.setAutoCommit(autoCommit);
      }
    }
  }

  /** Adapts SQL that names holdfast_outbox or its related objects to this table. */
  String rewrite(String sql) {
    // An index or a trigger takes the schema of its table.
    return OBJECT.matcher(sql).replaceAll(found -> found.group(1) == null
        ? "\"" + outbox.table().replace(".", "\".\"") + "$2\"" : "$1\"" + shortName() + "$2\"");
  }

  boolean exists(Statement statement, String object) throws SQLException {
    ResultSet row = statement.executeQuery(rewrite("SELECT to_regclass('" + object + "')"));
    return row.next() && row.getString(1) != null;
  }

  @Override
  public void close() {
    timer.shutdownNow();
  }

  private String shortName() {
    return outbox.table().substring(outbox.table().indexOf('.') + 1);
  }

  private static String schema() {
    try {
      return new ClassPathResource("schema.sql", OutboxTable.class)
          .getContentAsString(StandardCharsets.UTF_8);
    } catch (IOException error) {
      throw new UncheckedIOException(error);
    }
  }
}
