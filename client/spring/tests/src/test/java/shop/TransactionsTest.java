package shop;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;
import static org.springframework.transaction.TransactionDefinition.PROPAGATION_NESTED;
import static org.springframework.transaction.TransactionDefinition.PROPAGATION_REQUIRED;
import static org.springframework.transaction.TransactionDefinition.PROPAGATION_REQUIRES_NEW;
import static org.springframework.transaction.TransactionDefinition.PROPAGATION_SUPPORTS;

import io.holdfast.NewJob;
import io.holdfast.Outbox;
import io.holdfast.v1.DedupScope;
import jakarta.persistence.EntityManager;
import java.time.Duration;
import java.time.Instant;
import java.util.List;
import org.junit.jupiter.api.RepeatedTest;
import org.junit.jupiter.api.Test;
import org.springframework.beans.factory.annotation.Autowired;
import org.springframework.context.ApplicationEventPublisher;
import org.springframework.dao.DataAccessException;
import org.springframework.jdbc.datasource.DriverManagerDataSource;
import org.springframework.jdbc.support.JdbcTransactionManager;
import org.springframework.transaction.IllegalTransactionStateException;
import org.springframework.transaction.support.TransactionSynchronization;
import org.springframework.transaction.support.TransactionSynchronizationManager;
import org.springframework.transaction.support.TransactionTemplate;

class TransactionsTest extends ShopCase {
  @Autowired EntityManager entities;
  @Autowired Outbox outbox;

  private TransactionTemplate jdbc(int propagation) {
    var template = new TransactionTemplate(new JdbcTransactionManager(db.getDataSource()));
    template.setPropagationBehavior(propagation);
    return template;
  }

  private void enqueueAfterCommit(String name) {
    TransactionSynchronizationManager.registerSynchronization(new TransactionSynchronization() {
      @Override
      public void afterCommit() {
        jobs.enqueue("mail", name);
      }
    });
  }

  @Test
  void jobsShareTheFateOfJpaAndJdbcTransactions() {
    for (TransactionTemplate transactions : List.of(jpa, jdbc(PROPAGATION_REQUIRED))) {
      for (String end : List.of("rollback", "commit")) {
        transactions.executeWithoutResult(transaction -> {
          jobs.enqueue("mail", end);
          jobs.enqueueAll("mail", List.of(end + " 2", end + " 3"));
          if (end.equals("rollback")) {
            transaction.setRollbackOnly();
          }
        });
      }
    }
    assertThat(db.queryForList("SELECT id FROM " + outbox.table())).hasSize(6);
    assertThat(mails())
        .containsExactly("commit", "commit 2", "commit 3", "commit", "commit 2", "commit 3");
  }

  @Test
  void failedFlushAtTheCommitTakesTheJobBack() {
    Runnable signUp = () -> jpa.executeWithoutResult(transaction -> {
      entities.persist(Shop.Customer.named("anna"));
      jobs.enqueue("mail", "anna");
    });
    signUp.run();
    assertThatThrownBy(signUp::run).isInstanceOf(DataAccessException.class);
    assertThat(mails()).isEqualTo(customers()).containsExactly("anna");
  }

  @Test
  void jobFollowsTheInnermostTransaction() {
    jdbc(PROPAGATION_REQUIRED).executeWithoutResult(outer -> {
      jdbc(PROPAGATION_NESTED).executeWithoutResult(inner -> {
        jobs.enqueue("mail", "savepoint");
        inner.setRollbackOnly();
      });
      jobs.enqueue("mail", "outer");
    });
    jdbc(PROPAGATION_REQUIRED).executeWithoutResult(outer -> {
      jdbc(PROPAGATION_REQUIRES_NEW).executeWithoutResult(inner -> jobs.enqueue("mail", "new"));
      jobs.enqueueNow("mail", "now");
      outer.setRollbackOnly();
    });
    jdbc(PROPAGATION_SUPPORTS).executeWithoutResult(none -> {
      db.execute("SELECT 1");
      jobs.enqueue("mail", "none");
    });
    assertThat(mails()).containsExactlyInAnyOrder("outer", "new", "now", "none");
  }

  @Test
  void jobsFromCallbacksAfterTheCommitAreKept(@Autowired ApplicationEventPublisher events) {
    for (TransactionTemplate transactions : List.of(jpa, jdbc(PROPAGATION_REQUIRED))) {
      transactions.executeWithoutResult(transaction -> events.publishEvent(new Shop.Paid("event")));
      transactions.executeWithoutResult(transaction -> enqueueAfterCommit("callback"));
    }
    assertThat(mails()).containsExactlyInAnyOrder("event", "event", "callback", "callback");
  }

  @Test
  void eventListenerCanCallTransactionalMethods(@Autowired ApplicationEventPublisher events) {
    for (TransactionTemplate transactions : List.of(jpa, jdbc(PROPAGATION_REQUIRED))) {
      afterCommit(events, transactions, () -> {
        transactions.executeWithoutResult(joined -> customers()); // as a repository does
        jobs.enqueue("mail", "after");
      });
      afterCommit(events, transactions,
          () -> transactions.executeWithoutResult(joined -> jobs.enqueue("mail", "inside")));
      afterCommit(events, transactions, () -> jdbc(PROPAGATION_REQUIRES_NEW)
          .executeWithoutResult(fresh -> {
            jobs.enqueue("mail", "rolled back");
            fresh.setRollbackOnly();
          }));
    }
    assertThat(mails()).containsExactlyInAnyOrder("after", "after", "inside", "inside");
  }

  private static void afterCommit(
      ApplicationEventPublisher events, TransactionTemplate transactions, Runnable action) {
    transactions.executeWithoutResult(transaction -> events.publishEvent(new Shop.Later(action)));
  }

  @Test
  void commitOfAnotherDatabaseLeavesOurTransactionOpen() {
    var other = new JdbcTransactionManager(new DriverManagerDataSource("jdbc:h2:mem:other"));
    jpa.executeWithoutResult(outer -> {
      db.update("INSERT INTO customer (name) VALUES ('anna')");
      new TransactionTemplate(other).executeWithoutResult(inner -> enqueueAfterCommit("anna"));
      outer.setRollbackOnly();
    });
    assertThat(customers()).isEqualTo(mails()).isEmpty();
  }

  @Test
  void transactionOnAnotherDatabaseIsAnError() {
    var other = new JdbcTransactionManager(new DriverManagerDataSource("jdbc:h2:mem:other"));
    new TransactionTemplate(other).executeWithoutResult(transaction -> {
      for (int i = 0; i < 2; i++) {
        assertThatThrownBy(() -> jobs.enqueue("mail", "anna"))
            .isInstanceOf(IllegalTransactionStateException.class).hasMessageContaining("primary");
        db.execute("SELECT 1"); // It binds a connection that is in no transaction.
      }
    });
    assertThat(mails()).isEmpty();
  }

  @Test
  void rowHasTheOptionsOfADirectEnqueue() {
    Duration hour = Duration.ofHours(1);
    NewJob first = NewJob.of("a").priority(4_000_000_000L).lease(hour).group("g").dedupKey("1")
        .attribute("k", "v").attribute("l", "").dedupWindow(hour).keepFinished(hour).delay(hour);
    NewJob second = NewJob.of("b").runAt(Instant.now().plus(Duration.ofDays(3000))).dedupKey("2")
        .dedupScope(DedupScope.DEDUP_SCOPE_DONE).replacing();
    client.enqueueAll("direct", List.of(first, second));
    jpa.executeWithoutResult(transaction -> jobs.enqueueAll("mail", List.of(first, second)));
    assertThat(mails()).containsExactly("a", "b");
    for (String key : List.of("1", "2")) {
      var direct = client.getJobByKey("direct", key, String.class).info();
      var relayed = client.getJobByKey("mail", key, String.class).info();
      assertThat(relayed.getAttributesMap()).containsAllEntriesOf(direct.getAttributesMap());
      assertThat(List.of(relayed.getState(), relayed.getPriority(), relayed.getGroup()))
          .containsExactly(direct.getState(), direct.getPriority(), direct.getGroup());
    }
  }

  @RepeatedTest(2)
  void eachTestStartsWithoutJobsOrKeys() {
    assertThat(mails()).isEmpty();
    assertThat(jobs.enqueueNow("mail", NewJob.of("anna").dedupKey("key")).duplicate()).isFalse();
    jpa.executeWithoutResult(transaction -> {
      jobs.enqueue("mail", "left in the table");
      assertThatThrownBy(holdfast::drain).hasMessageContaining("remove @Transactional");
    });
  }
}
