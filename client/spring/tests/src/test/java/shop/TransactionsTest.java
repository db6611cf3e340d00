package shop;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;
import static org.springframework.transaction.TransactionDefinition.PROPAGATION_REQUIRED;

import io.holdfast.NewJob;
import io.holdfast.Outbox;
import io.holdfast.v1.DedupScope;
import java.time.Duration;
import java.time.Instant;
import java.util.List;
import org.junit.jupiter.api.RepeatedTest;
import org.junit.jupiter.api.Test;
import org.springframework.beans.factory.annotation.Autowired;
import org.springframework.jdbc.datasource.DriverManagerDataSource;
import org.springframework.jdbc.support.JdbcTransactionManager;
import org.springframework.transaction.support.TransactionTemplate;

class TransactionsTest extends TransactionCase {
  @Autowired Outbox outbox;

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
  void transactionOnAnotherDatabaseAddsPendingJobs() {
    var other = new JdbcTransactionManager(new DriverManagerDataSource("jdbc:h2:mem:other"));
    new TransactionTemplate(other).executeWithoutResult(transaction -> {
      for (int i = 0; i < 2; i++) {
        jobs.enqueue("mail", "anna");
        db.execute("SELECT 1"); // It binds a connection that is in no transaction.
      }
      assertThat(client.getQueue("mail").getCounts().getPending()).isEqualTo(2);
    });
    assertThat(client.getQueue("mail").getCounts().getReady()).isEqualTo(2);
  }

  @Test
  void applicationsMapperRejectsCode() {
    Runnable work = () -> {};
    for (Object data : List.of(work, new Shop.Later(work))) {
      assertThatThrownBy(() -> jobs.enqueue("mail", data))
          .isInstanceOf(IllegalArgumentException.class).hasMessageContaining("Lambda");
    }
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
