package shop;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;
import static org.awaitility.Awaitility.await;

import io.holdfast.spring.HoldfastTemplate;
import java.util.List;
import java.util.UUID;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.Executor;
import java.util.function.Consumer;
import javax.sql.DataSource;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Test;
import org.springframework.beans.factory.DisposableBean;
import org.springframework.context.ApplicationContext;
import org.springframework.jdbc.core.JdbcTemplate;
import org.springframework.jdbc.datasource.DriverManagerDataSource;
import org.springframework.jdbc.support.JdbcTransactionManager;
import org.springframework.transaction.support.TransactionSynchronization;
import org.springframework.transaction.support.TransactionSynchronizationManager;
import org.springframework.transaction.support.TransactionTemplate;

/** The application closes while another thread has a transaction with a pending job. */
class ShutdownTest extends NodeCase {
  private final String queue = "q" + UUID.randomUUID();
  private final DataSource source =
      new DriverManagerDataSource("jdbc:h2:mem:" + queue + ";DB_CLOSE_DELAY=-1");
  private final JdbcTemplate db = new JdbcTemplate(source);
  private final CompletableFuture<Void> paused = new CompletableFuture<>();
  private final CompletableFuture<Void> resumed = new CompletableFuture<>();
  private CompletableFuture<Void> ended;

  /** Lets its task finish when it closes. */
  class PatientExecutor implements Executor, DisposableBean {
    @Override
    public void execute(Runnable task) {}

    @Override
    public void destroy() {
      resumed.complete(null);
      ended.join();
    }
  }

  @BeforeEach
  void createTable() {
    db.execute("CREATE TABLE orders (id int)");
  }

  private void pause() {
    paused.complete(null);
    resumed.join();
  }

  private void pauseBeforeCommit(Runnable then) {
    TransactionSynchronizationManager.registerSynchronization(new TransactionSynchronization() {
      @Override
      public void beforeCommit(boolean readOnly) {
        then.run();
        pause();
      }
    });
  }

  private void transact(ApplicationContext context, Consumer<Runnable> body) {
    HoldfastTemplate jobs = context.getBean(HoldfastTemplate.class);
    ended = CompletableFuture.runAsync(() -> new TransactionTemplate(
        new JdbcTransactionManager(source)).executeWithoutResult(transaction -> {
          db.update("INSERT INTO orders VALUES (1)");
          body.accept(() -> jobs.enqueue(queue, "order"));
        }), task -> new Thread(task).start());
    await().until(paused::isDone);
  }

  private void closeDuring(Consumer<Runnable> body) {
    application().run(context -> transact(context, body));
    resumed.complete(null);
  }

  private void expect(long rows, long jobs) {
    var counts = node.client().getQueue(queue).getCounts();
    assertThat(List.of(db.queryForObject("SELECT count(*) FROM orders", Long.class),
        counts.getReady() + counts.getDelayed())).containsExactly(rows, jobs);
  }

  @Test
  void openTransactionLosesItsJobAndCannotCommit() {
    closeDuring(enqueue -> {
      enqueue.run();
      pause();
    });
    assertThatThrownBy(ended::join).hasMessageContaining("shutting down");
    expect(0, 0);
  }

  @Test
  void commitThatHasBegunKeepsItsJob() {
    closeDuring(enqueue -> {
      enqueue.run();
      pauseBeforeCommit(() -> {});
    });
    ended.join();
    expect(1, 1);
  }

  /** Spring does not call beforeCommit for such a job, so nothing could stop its commit. */
  @Test
  void jobThatIsAddedDuringTheCommitIsKept() {
    closeDuring(this::pauseBeforeCommit);
    ended.join();
    expect(1, 1);
  }

  @Test
  void executorThatWaitsForItsTasksClosesFirst() {
    application().withBean(PatientExecutor.class, PatientExecutor::new).run(context ->
        transact(context, enqueue -> {
          enqueue.run();
          pause();
        }));
    expect(1, 1);
  }
}
