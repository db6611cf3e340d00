package shop;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;
import static org.springframework.transaction.TransactionDefinition.PROPAGATION_NESTED;
import static org.springframework.transaction.TransactionDefinition.PROPAGATION_REQUIRED;

import com.zaxxer.hikari.HikariDataSource;
import io.holdfast.HoldfastException;
import io.holdfast.v1.QueueCounts;
import jakarta.persistence.EntityManager;
import jakarta.persistence.EntityManagerFactory;
import jakarta.transaction.Synchronization;
import java.lang.reflect.Proxy;
import java.sql.Connection;
import java.sql.SQLException;
import java.sql.SQLTransactionRollbackException;
import java.sql.SQLTransientConnectionException;
import java.time.Duration;
import java.util.List;
import java.util.Properties;
import java.util.concurrent.atomic.AtomicReference;
import java.util.function.Supplier;
import org.h2.jdbc.JdbcConnection;
import org.hibernate.Session;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.extension.ExtendWith;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;
import org.springframework.boot.test.context.SpringBootTest;
import org.springframework.boot.test.system.CapturedOutput;
import org.springframework.boot.test.system.OutputCaptureExtension;
import org.springframework.jdbc.core.ConnectionCallback;
import org.springframework.jdbc.datasource.DataSourceTransactionManager;
import org.springframework.jdbc.datasource.DataSourceUtils;
import org.springframework.orm.jpa.EntityManagerFactoryUtils;
import org.springframework.orm.jpa.JpaTransactionManager;
import org.springframework.transaction.TransactionException;
import org.springframework.transaction.support.TransactionSynchronization;
import org.springframework.transaction.support.TransactionSynchronizationManager;
import org.springframework.transaction.support.TransactionTemplate;

/** H2 has no outbox, so its transactions add pending jobs. */
@SpringBootTest(properties = {
    "spring.datasource.url=jdbc:h2:mem:pending;DB_CLOSE_DELAY=-1",
    "spring.datasource.driver-class-name=shop.PendingTest$FaultyDriver"})
@ExtendWith(OutputCaptureExtension.class)
class PendingTest extends TransactionCase {
  /** Its connections stay valid after a failed commit, as if the driver had reconnected. */
  public static class FaultyDriver extends org.h2.Driver {
    static final AtomicReference<SQLException> AT_COMMIT = new AtomicReference<>();

    @Override
    public Connection connect(String url, Properties info) throws SQLException {
      return new JdbcConnection(url, info, null, null, false) {
        @Override
        public void commit() throws SQLException {
          SQLException error = AT_COMMIT.getAndSet(null);
          if (error instanceof SQLTransactionRollbackException) {
            super.rollback();
          } else {
            super.commit();
          }
          if (error != null) {
            throw error;
          }
        }
      };
    }
  }

  private QueueCounts counts() {
    return client.getQueue("mail").getCounts();
  }

  @Override
  List<String> mails() {
    assertThat(counts().getPending()).isZero();
    return super.mails();
  }

  private void failToEnqueue() {
    assertThatThrownBy(() -> jobs.enqueue("no queue", "")).isInstanceOf(HoldfastException.class);
  }

  private void breakConnection() {
    db.execute((ConnectionCallback<Void>) pooled -> {
      Connection real = pooled.unwrap(JdbcConnection.class);
      real.close();
      return null;
    });
    ((HikariDataSource) db.getDataSource()).getHikariPoolMXBean().softEvictConnections();
  }

  private void signUp(String name) {
    db.update("INSERT INTO customer (name) VALUES (?)", name);
    jobs.enqueue("mail", name);
  }

  /** Each transaction manager reports a failed commit in its own way. */
  private void failCommits(SQLException error) {
    var plain = new TransactionTemplate(new DataSourceTransactionManager(db.getDataSource()));
    for (TransactionTemplate transactions : List.of(jpa, jdbc(PROPAGATION_REQUIRED), plain)) {
      assertThatThrownBy(() -> transactions.executeWithoutResult(transaction -> {
        signUp("customer " + customers().size());
        FaultyDriver.AT_COMMIT.set(error);
      })).hasRootCause(error);
    }
  }

  @Test
  void jobsWaitForTheCommit(CapturedOutput log) {
    jpa.executeWithoutResult(transaction -> {
      jobs.enqueue("mail", "anna");
      jobs.enqueueAll("mail", List.of("ben", "cleo"));
      assertThat(counts().getPending()).isEqualTo(3);
    });
    assertThat(mails()).containsExactly("anna", "ben", "cleo");
    assertThat(log).doesNotContain(BrokenProbe.WARNING);
  }

  @Test
  void caughtFailureStillRollsBack() {
    for (TransactionTemplate transactions : List.of(jpa, jdbc(PROPAGATION_REQUIRED))) {
      assertThatThrownBy(() -> transactions.executeWithoutResult(transaction -> {
        db.update("INSERT INTO customer (name) VALUES ('anna')");
        jobs.enqueue("mail", "anna");
        failToEnqueue();
      })).hasMessageContaining("rollback-only");
    }
    assertThat(mails()).isEqualTo(customers()).isEmpty();
  }

  @Test
  void failureCaughtJustBeforeTheCommitStillRollsBack() {
    var listener = new TransactionSynchronization() {
      @Override
      public void beforeCommit(boolean readOnly) {
        failToEnqueue();
        db.update("INSERT INTO customer (name) VALUES ('ben')");
      }
    };
    for (TransactionTemplate transactions : List.of(jpa, jdbc(PROPAGATION_REQUIRED))) {
      for (List<String> earlier : List.of(List.<String>of(), List.of("anna"))) {
        assertThatThrownBy(() -> transactions.executeWithoutResult(transaction -> {
          db.update("INSERT INTO customer (name) VALUES ('anna')");
          if (transactions == jpa) {
            entities.persist(Shop.Customer.named("cleo"));
          }
          earlier.forEach(name -> jobs.enqueue("mail", name));
          TransactionSynchronizationManager.registerSynchronization(listener);
        })).isInstanceOf(TransactionException.class);
        assertThat(mails()).isEqualTo(customers()).isEmpty();
      }
    }
  }

  @Test
  void savepointTakesBackOnlyLaterJobsAndFailures() {
    jdbc(PROPAGATION_REQUIRED).executeWithoutResult(outer -> {
      jobs.enqueue("mail", "before");
      jdbc(PROPAGATION_NESTED).executeWithoutResult(inner -> {
        jdbc(PROPAGATION_NESTED).executeWithoutResult(kept -> jobs.enqueue("mail", "inside"));
        failToEnqueue();
        assertThat(inner.isRollbackOnly()).isTrue();
        inner.setRollbackOnly();
      });
      jobs.enqueue("mail", "after");
    });
    assertThat(mails()).containsExactly("before", "after");
  }

  @Test
  void brokenConnectionCancelsOnlyIfNoCommitWasTried() {
    for (TransactionTemplate transactions : List.of(jpa, jdbc(PROPAGATION_REQUIRED))) {
      for (String end : List.of("rollback", "commit")) {
        assertThatThrownBy(() -> transactions.executeWithoutResult(transaction -> {
          jobs.enqueue("mail", end);
          breakConnection();
          if (end.equals("rollback")) {
            throw new IllegalStateException();
          }
        }));
      }
    }
    assertThat(counts().getPending()).isEqualTo(2);
    assertThat(super.mails()).isEmpty();
    holdfast.advance(Duration.ofSeconds(61));
    assertThat(mails()).containsExactly("commit", "commit");
  }

  /** Spring reports a rollback here, which once cancelled the job of a committed change. */
  @Test
  void commitWithALostResponseKeepsItsJobOnAValidConnection() {
    failCommits(new SQLTransientConnectionException("the driver has reconnected", "25S03"));
    failCommits(new SQLException("the proxy has lost the database", "HY000", 2013));
    holdfast.advance(Duration.ofSeconds(61));
    assertThat(customers()).hasSize(6).containsExactlyInAnyOrderElementsOf(mails());
  }

  @ParameterizedTest
  @ValueSource(strings = {"commitMethod", "holderSetter", "sessionField"})
  void brokenProbeWarnsAndLosesNoJob(String name, CapturedOutput log) {
    try (var probe = new BrokenProbe(name)) {
      failCommits(new SQLTransientConnectionException("the driver has reconnected", "25S03"));
      loseResponseAfterAJpaCallback();
      for (TransactionTemplate transactions : List.of(jpa, jdbc(PROPAGATION_REQUIRED))) {
        transactions.executeWithoutResult(transaction -> signUp("kept " + customers().size()));
        transactions.executeWithoutResult(transaction -> {
          signUp("rolled back");
          transaction.setRollbackOnly();
        });
      }
    }
    holdfast.advance(Duration.ofSeconds(61));
    assertThat(customers()).hasSize(6).containsExactlyInAnyOrderElementsOf(mails());
    assertThat(log).contains(BrokenProbe.WARNING);
  }

  @Test
  void jobOfAJpaCallbackSurvivesALostResponse() {
    loseResponseAfterAJpaCallback();
    holdfast.advance(Duration.ofSeconds(61));
    assertThat(mails()).isEqualTo(customers()).containsExactly("anna");
  }

  private void loseResponseAfterAJpaCallback() {
    var afterFlush = new Synchronization() {
      @Override
      public void beforeCompletion() {
        signUp("anna");
        FaultyDriver.AT_COMMIT.set(new SQLTransientConnectionException("reconnected", "25S03"));
      }

      @Override
      public void afterCompletion(int status) {}
    };
    assertThatThrownBy(() -> jpa.executeWithoutResult(transaction ->
        ((Session) entities.getDelegate()).getTransaction().registerSynchronization(afterFlush)))
        .hasRootCauseMessage("reconnected");
  }

  private static <T> T replacing(Class<T> type, T real, String name, Supplier<Object> result) {
    return type.cast(Proxy.newProxyInstance(type.getClassLoader(), new Class<?>[] {type},
        (proxy, method, arguments) ->
            method.getName().equals(name) ? result.get() : method.invoke(real, arguments)));
  }

  @Test
  void lostResponseKeepsItsJobUnderAnotherJpaProvider() {
    EntityManagerFactory real = entities.getEntityManagerFactory();
    EntityManagerFactory other = replacing(EntityManagerFactory.class, real, "createEntityManager",
        () -> replacing(EntityManager.class, real.createEntityManager(), "getDelegate", () -> ""));
    var transactions = new TransactionTemplate(new JpaTransactionManager(other));
    assertThatThrownBy(() -> transactions.executeWithoutResult(transaction -> {
      EntityManagerFactoryUtils.getTransactionalEntityManager(other)
          .persist(Shop.Customer.named("anna"));
      jobs.enqueue("mail", "anna");
      FaultyDriver.AT_COMMIT.set(new SQLTransientConnectionException("reconnected", "25S03"));
    })).hasRootCauseMessage("reconnected");
    assertThatThrownBy(() -> transactions.executeWithoutResult(transaction -> {
      jobs.enqueue("mail", "ben");
      failToEnqueue();
    })).hasMessageContaining("rollback-only");
    transactions.executeWithoutResult(transaction -> {
      jobs.enqueue("mail", "cleo");
      transaction.setRollbackOnly();
    });
    holdfast.advance(Duration.ofSeconds(61));
    assertThat(mails()).isEqualTo(customers()).containsExactly("anna");
  }

  @Test
  void dataWithOnlyPrivateFieldsIsRejected() {
    class Hidden {
      private final String to = "anna";
    }

    record Empty() {}

    assertThatThrownBy(() -> jobs.enqueue("mail", new Hidden()))
        .isInstanceOf(IllegalArgumentException.class).hasMessageContaining("Hidden");
    jobs.enqueueAll("mail", List.of(new Empty(), new Properties()));
    assertThat(counts().getReady()).isEqualTo(2);
  }

  @Test
  void rejectedCommitCancelsItsJob() {
    failCommits(new SQLTransactionRollbackException("conflict", "40001"));
    assertThat(mails()).isEqualTo(customers()).isEmpty();
  }

  /** MyBatis does this. Spring closes a connection that it does not recognize. */
  @Test
  void connectionCanBeKeptUntilJustBeforeTheCommit() {
    for (TransactionTemplate transactions : List.of(jpa, jdbc(PROPAGATION_REQUIRED))) {
      transactions.executeWithoutResult(transaction -> {
        Connection kept = DataSourceUtils.getConnection(db.getDataSource());
        TransactionSynchronizationManager.registerSynchronization(new TransactionSynchronization() {
          @Override
          public void beforeCompletion() {
            DataSourceUtils.releaseConnection(kept, db.getDataSource());
          }
        });
        signUp(transactions == jpa ? "anna" : "ben");
      });
    }
    assertThat(mails()).isEqualTo(customers()).containsExactly("anna", "ben");
  }

  @Test
  void stepThatEnqueuesRepeatsAfterARollback() {
    Shop.Listeners.workflow = job -> {
      jobs.enqueue("mail", "before");
      StepsTest.step(job, "step", () -> jobs.enqueue("mail", "inside"));
      if (job.attempt() == 1) {
        throw new IllegalStateException("deadlock");
      }
    };
    client.enqueue("transactional", "");
    holdfast.drain();
    assertThat(mails()).containsExactly("before", "inside");
  }
}
