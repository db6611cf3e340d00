package shop;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;
import static org.springframework.transaction.TransactionDefinition.PROPAGATION_NESTED;
import static org.springframework.transaction.TransactionDefinition.PROPAGATION_REQUIRED;
import static org.springframework.transaction.TransactionDefinition.PROPAGATION_REQUIRES_NEW;
import static org.springframework.transaction.TransactionDefinition.PROPAGATION_SUPPORTS;

import jakarta.persistence.EntityManager;
import java.util.List;
import org.junit.jupiter.api.Test;
import org.springframework.beans.factory.annotation.Autowired;
import org.springframework.context.ApplicationEventPublisher;
import org.springframework.dao.DataAccessException;
import org.springframework.jdbc.support.JdbcTransactionManager;
import org.springframework.transaction.support.TransactionSynchronization;
import org.springframework.transaction.support.TransactionSynchronizationManager;
import org.springframework.transaction.support.TransactionTemplate;

/** The rules that hold for both the outbox and pending jobs. */
abstract class TransactionCase extends ShopCase {
  @Autowired EntityManager entities;

  TransactionTemplate jdbc(int propagation) {
    var template = new TransactionTemplate(new JdbcTransactionManager(db.getDataSource()));
    template.setPropagationBehavior(propagation);
    return template;
  }

  void enqueueAfterCommit(String name) {
    TransactionSynchronizationManager.registerSynchronization(new TransactionSynchronization() {
      @Override
      public void afterCommit() {
        jobs.enqueue("mail", name);
      }
    });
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
}
