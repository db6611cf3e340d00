package shop;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;
import static org.springframework.transaction.TransactionDefinition.PROPAGATION_NESTED;
import static org.springframework.transaction.TransactionDefinition.PROPAGATION_REQUIRED;

import com.zaxxer.hikari.HikariDataSource;
import io.holdfast.HoldfastException;
import io.holdfast.v1.QueueCounts;
import java.sql.Connection;
import java.time.Duration;
import java.util.List;
import org.junit.jupiter.api.Test;
import org.springframework.boot.test.context.SpringBootTest;
import org.springframework.jdbc.core.ConnectionCallback;
import org.springframework.transaction.TransactionException;
import org.springframework.transaction.support.TransactionSynchronization;
import org.springframework.transaction.support.TransactionSynchronizationManager;
import org.springframework.transaction.support.TransactionTemplate;

/** H2 has no outbox, so its transactions add pending jobs. */
@SpringBootTest(properties = "spring.datasource.url=jdbc:h2:mem:pending;DB_CLOSE_DELAY=-1")
class PendingTest extends TransactionCase {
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
      Connection real = pooled.unwrap(org.h2.jdbc.JdbcConnection.class);
      real.close();
      return null;
    });
    ((HikariDataSource) db.getDataSource()).getHikariPoolMXBean().softEvictConnections();
  }

  @Test
  void jobsWaitForTheCommit() {
    jpa.executeWithoutResult(transaction -> {
      jobs.enqueue("mail", "anna");
      jobs.enqueueAll("mail", List.of("ben", "cleo"));
      assertThat(counts().getPending()).isEqualTo(3);
    });
    assertThat(mails()).containsExactly("anna", "ben", "cleo");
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
