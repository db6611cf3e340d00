package shop;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;
import static org.awaitility.Awaitility.await;

import io.holdfast.Outbox;
import io.holdfast.spring.HoldfastTemplate;
import java.sql.Connection;
import java.sql.SQLException;
import java.util.List;
import javax.sql.DataSource;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.extension.ExtendWith;
import org.springframework.boot.test.context.runner.ApplicationContextRunner;
import org.springframework.boot.test.system.CapturedOutput;
import org.springframework.boot.test.system.OutputCaptureExtension;
import org.springframework.context.ApplicationContext;
import org.springframework.dao.DataAccessException;
import org.springframework.jdbc.core.JdbcTemplate;
import org.springframework.jdbc.datasource.DriverManagerDataSource;
import org.springframework.jdbc.datasource.TransactionAwareDataSourceProxy;
import org.springframework.jdbc.support.JdbcTransactionManager;
import org.springframework.transaction.support.TransactionTemplate;

@ExtendWith(OutputCaptureExtension.class)
class OutboxTableTest extends NodeCase {
  private DataSource source = new DriverManagerDataSource(System.getenv("SPRING_DATASOURCE_URL"));
  private final JdbcTemplate db = new JdbcTemplate(source);

  private ApplicationContextRunner withDatabase(String... settings) {
    return application(settings).withBean(DataSource.class, () -> source);
  }

  private void enqueue(ApplicationContext context) {
    new TransactionTemplate(new JdbcTransactionManager(source)).executeWithoutResult(
        transaction -> context.getBean(HoldfastTemplate.class).enqueue("mail", "anna"));
  }

  @Test
  void secondStartKeepsTheTableThatTheFirstCreated() {
    db.execute("CREATE SCHEMA app");
    for (int i = 0; i < 2; i++) {
      withDatabase("holdfast.outbox.table=app.order").run(this::enqueue);
    }
    assertThat(db.queryForList("SELECT waiting FROM app.order_status", Long.class))
        .containsExactly(2L);
  }

  @Test
  void missingTableSaysWhatToDo() {
    for (String setting : List.of("create-table=false", "table=no_schema.jobs")) {
      withDatabase("holdfast.outbox.table=missing", "holdfast.outbox." + setting)
          .run(context -> assertThatThrownBy(() -> enqueue(context))
              .isInstanceOf(DataAccessException.class)
              .hasMessageContainingAll("holdfast-relay migrate", "holdfast.outbox.create-table"));
    }
  }

  @Test
  void missingRelayShowsInTheLogAndTheHealth(CapturedOutput log) {
    withDatabase("holdfast.outbox.table=lagging", "holdfast.outbox.max-lag=50ms").run(context -> {
      await().until(() -> health(context).startsWith("UP"));
      enqueue(context);
      await().until(() -> log.getAll().contains("start holdfast-relay"));
      assertThat(health(context)).startsWith("DOWN").contains("outbox=a job has waited");
    });
  }

  @Test
  void missingRelayIsNamedAtTheFirstStartAndSoonAfterACommit(CapturedOutput log) {
    withDatabase("holdfast.outbox.table=unserved", "holdfast.outbox.max-lag=1h").run(context -> {
      assertThat(log).containsPattern("WARN.*created the outbox table unserved.*holdfast-relay");
      enqueue(context);
      await().until(() -> log.getAll().contains("no relay has taken the jobs in the table unse"));
    });
  }

  @Test
  void refusedRowShowsInTheHealthDetails() {
    withDatabase("holdfast.outbox.table=refusing", "holdfast.outbox.max-lag=1h").run(context -> {
      await().until(() -> health(context).startsWith("UP"));
      enqueue(context);
      assertThat(health(context)).doesNotContain("refusedRows");
      db.update("UPDATE refusing SET refusal = 'too large'");
      assertThat(health(context)).startsWith("UP").contains("refusedRows=", "set aside 1 of");
    });
  }

  @Test
  void ownStatementsStayOutOfTheTransactionOfAProxy() {
    source = new TransactionAwareDataSourceProxy(source);
    withDatabase("holdfast.outbox.table=proxied").run(context ->
        new TransactionTemplate(new JdbcTransactionManager(source)).executeWithoutResult(outer -> {
          enqueue(context);
          health(context);
          outer.setRollbackOnly();
        }));
    assertThat(db.queryForList("SELECT id FROM proxied")).isEmpty();
  }

  @Test
  void databaseWithoutTheTableNeedsNoRelay() {
    String postgres = System.getenv("SPRING_DATASOURCE_URL") + "&currentSchema=empty";
    for (String url : List.of("jdbc:h2:mem:production", postgres)) {
      source = new DriverManagerDataSource(url);
      withDatabase("holdfast.outbox.create-table=false").run(this::enqueue);
    }
    assertThat(node.client().getQueue("mail").getCounts().getReady()).isEqualTo(2);
  }

  /** PostgreSQL turns this commit into a rollback, but Spring reports a commit. */
  @Test
  void caughtErrorOfPostgresCancelsAPendingJob() {
    source = new DriverManagerDataSource(
        System.getenv("SPRING_DATASOURCE_URL") + "&currentSchema=empty");
    withDatabase("holdfast.outbox.create-table=false").run(context ->
        new TransactionTemplate(new JdbcTransactionManager(source)).executeWithoutResult(outer -> {
          context.getBean(HoldfastTemplate.class).enqueue("aborted", "anna");
          assertThat(node.client().getQueue("aborted").getCounts().getPending()).isOne();
          assertThatThrownBy(() -> new JdbcTemplate(source).execute("SELECT 1 / 0"))
              .isInstanceOf(DataAccessException.class);
        }));
    var counts = node.client().getQueue("aborted").getCounts();
    assertThat(List.of(counts.getReady(), counts.getPending())).containsOnly(0L);
  }

  @Test
  void plainJdbcWritesTheSameTable() throws SQLException {
    withDatabase().run(this::enqueue);
    try (Connection connection = source.getConnection()) {
      connection.setAutoCommit(false);
      new Outbox().enqueue(connection, "mail", "anna");
      connection.commit();
    }
    assertThat(db.queryForList("SELECT encode(body, 'escape') FROM holdfast_outbox", String.class))
        .containsExactly("\"anna\"", "\"anna\"");
  }
}
