package shop;

import static org.assertj.core.api.Assertions.assertThat;
import static org.springframework.transaction.TransactionDefinition.PROPAGATION_NESTED;

import io.holdfast.Job;
import java.time.Duration;
import java.util.function.Consumer;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.extension.ExtendWith;
import org.springframework.boot.test.system.CapturedOutput;
import org.springframework.boot.test.system.OutputCaptureExtension;
import org.springframework.jdbc.support.JdbcTransactionManager;
import org.springframework.transaction.support.TransactionTemplate;

/** A step inside a transaction is stored only if its writes are. */
class StepsTest extends ShopCase {
  private long run(Consumer<Job<?>> workflow) {
    Shop.Listeners.workflow = workflow;
    long id = client.enqueue("workflow", "").id();
    holdfast.drain();
    return id;
  }

  private void insert(Job<?> job, String name) {
    try {
      job.step(name, () -> {
        SEEN.add(name);
        db.update("INSERT INTO customer VALUES (?)", name);
      });
    } catch (Exception error) {
      throw new IllegalStateException(error);
    }
  }

  @Test
  @ExtendWith(OutputCaptureExtension.class)
  void stepRepeatsAfterRollbackButNotAfterCommit(CapturedOutput log) {
    run(job -> {
      jpa.executeWithoutResult(transaction -> {
        insert(job, "anna");
        if (SEEN.size() == 1) {
          throw new IllegalStateException("deadlock");
        }
      });
      job.sleep(Duration.ofDays(1));
      SEEN.add("done");
    });
    assertThat(SEEN).containsExactly("anna", "anna", "done");
    assertThat(customers()).containsExactly("anna");
    assertThat(log).containsOnlyOnce("the transaction around the step \"anna\"");
  }

  @Test
  void stepSendsNoChildBeforeTheCommit() {
    long id = run(job -> jpa.executeWithoutResult(transaction -> {
      job.call("inbox", "", Void.class);
      insert(job, "anna");
    }));
    assertThat(client.listSteps(id)).extracting("name").containsExactly("anna", "inbox");
  }

  @Test
  void savepointTakesBackOnlyLaterSteps() {
    var nested = new TransactionTemplate(new JdbcTransactionManager(db.getDataSource()));
    nested.setPropagationBehavior(PROPAGATION_NESTED);
    long id = run(job -> {
      nested.executeWithoutResult(outer -> {
        insert(job, "anna");
        nested.executeWithoutResult(inner -> {
          insert(job, "ben");
          inner.setRollbackOnly();
        });
      });
      job.call("inbox", "", Void.class).result();
    });
    assertThat(client.listSteps(id)).extracting("name").containsExactly("anna", "inbox");
    assertThat(customers()).containsExactly("anna");
  }

  @Test
  void suspensionThatRollsStepBackBuriesWithoutChildren() {
    long id = run(job -> jpa.executeWithoutResult(transaction -> {
      insert(job, "anna");
      var mail = job.call("mail", "anna", Void.class);
      insert(job, "ben");
      mail.result();
    }));
    assertThat(client.getJob(id, String.class).info().getFailureRecords(0).getMessage())
        .contains("Begin the transaction inside the step");
    assertThat(SEEN).containsExactly("anna", "ben");
    assertThat(client.listSteps(id)).isEmpty();
    assertThat(customers()).isEmpty();
  }
}
