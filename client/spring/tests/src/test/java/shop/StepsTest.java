package shop;

import static org.assertj.core.api.Assertions.assertThat;
import static org.springframework.transaction.TransactionDefinition.PROPAGATION_NESTED;

import io.holdfast.Job;
import jakarta.persistence.EntityManager;
import java.lang.reflect.Proxy;
import java.sql.Connection;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.function.Consumer;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.extension.ExtendWith;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;
import org.springframework.beans.factory.annotation.Autowired;
import org.springframework.boot.test.system.CapturedOutput;
import org.springframework.boot.test.system.OutputCaptureExtension;
import org.springframework.context.support.GenericApplicationContext;
import org.springframework.jdbc.datasource.DataSourceUtils;
import org.springframework.jdbc.support.JdbcTransactionManager;
import org.springframework.transaction.ReactiveTransactionManager;
import org.springframework.transaction.support.TransactionSynchronization;
import org.springframework.transaction.support.TransactionTemplate;
import org.springframework.util.ClassUtils;
import reactor.core.publisher.Mono;

/** A step inside a transaction is stored only if its writes are. */
@ExtendWith(OutputCaptureExtension.class)
class StepsTest extends ShopCase {
  @Autowired EntityManager entities;
  @Autowired GenericApplicationContext context;

  private long run(Consumer<Job<?>> workflow) {
    return run("workflow", workflow);
  }

  private long run(String queue, Consumer<Job<?>> workflow) {
    Shop.Listeners.workflow = workflow;
    long id = client.enqueue(queue, "").id();
    holdfast.drain();
    return id;
  }

  static void step(Job<?> job, String name, Runnable work) {
    try {
      job.step(name, () -> {
        SEEN.add(name);
        work.run();
      });
    } catch (Exception error) {
      throw new IllegalStateException(error);
    }
  }

  private void insert(Job<?> job, String name) {
    step(job, name, () -> db.update("INSERT INTO customer VALUES (?)", name));
  }

  private static void failOnceThenWait(Job<?> job) {
    if (!SEEN.contains("failed")) {
      SEEN.add("failed");
      throw new IllegalStateException("deadlock");
    }
    job.sleep(Duration.ofDays(1));
    SEEN.add("done");
  }

  @Test
  void stepRepeatsAfterRollbackButNotAfterCommit(CapturedOutput log) {
    run("quiet", job -> {
      jpa.executeWithoutResult(transaction -> {
        insert(job, "anna");
        step(job, "charge", () -> {});
        if (SEEN.size() == 2) {
          throw new IllegalStateException("deadlock");
        }
      });
      job.sleep(Duration.ofDays(1));
      SEEN.add("done");
    });
    assertThat(SEEN).containsExactly("anna", "charge", "anna", "done");
    assertThat(customers()).containsExactly("anna");
    assertThat(log).containsPattern("anna. is not stored.*step_rolled_back");
  }

  @ParameterizedTest
  @ValueSource(strings = {"commitMethod", "holderSetter", "sessionField"})
  void brokenProbeWarnsAndStoresOnlyCommittedSteps(String name, CapturedOutput log) {
    try (var probe = new BrokenProbe(name)) {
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
    }
    assertThat(SEEN).containsExactly("anna", "anna", "done");
    assertThat(customers()).containsExactly("anna");
    assertThat(log).contains(BrokenProbe.WARNING);
  }

  @Test
  void stepsWithoutWritesSurviveRollbackAndWait() {
    var separate = new TransactionTemplate(jpa.getTransactionManager());
    separate.setPropagationBehaviorName("PROPAGATION_REQUIRES_NEW");
    run("transactional", job -> {
      step(job, "charge", () -> {});
      step(job, "separate", () ->
          separate.executeWithoutResult(own -> entities.persist(Shop.Customer.named("anna"))));
      step(job, "jdbc", () -> jpa.executeWithoutResult(joined -> customers()));
      step(job, "find", () -> entities.find(Shop.Customer.class, "anna"));
      step(job, "count", entities.createQuery("select count(c) from Customer c")::getResultList);
      failOnceThenWait(job);
    });
    assertThat(SEEN)
        .containsExactly("charge", "separate", "jdbc", "find", "count", "failed", "done");
  }

  @Test
  void eachKindOfWriteIsSeen() {
    jpa.executeWithoutResult(transaction -> entities.persist(Shop.Customer.named("anna")));
    List<Consumer<Shop.Customer>> writes = List.of(
        anna -> anna.town = "Bern",
        anna -> entities.persist(Shop.Customer.named("ben")),
        anna -> {
          entities.remove(anna);
          entities.flush();
        },
        anna -> entities.createQuery("delete from Customer").executeUpdate(),
        anna -> db.execute("/* all */ delete from customer"),
        anna -> jobs.enqueue("mail", "anna"));
    for (var write : writes) {
      long id = run("transactional", job -> {
        var anna = entities.find(Shop.Customer.class, "anna");
        step(job, "write", () -> write.accept(anna));
        job.sleep(Duration.ofDays(1));
      });
      assertThat(client.getJob(id, String.class).info().getFailureRecords(0).getMessage())
          .contains("Begin the transaction inside the step");
    }
  }

  @Test
  void unclearStepsRepeatAfterFailureButNotAfterWait(CapturedOutput log) {
    run("unclear", job -> {
      step(job, "function", () -> db.execute("SELECT pg_notify('a', 'b')"));
      step(job, "event", () -> context.publishEvent(new Shop.Later(() -> {})));
      Connection held = DataSourceUtils.getConnection(db.getDataSource());
      step(job, "held", () -> {});
      DataSourceUtils.releaseConnection(held, db.getDataSource());
      entities.persist(Shop.Customer.named("anna"));
      step(job, "dirty", () -> {});
      failOnceThenWait(job);
    });
    assertThat(SEEN).containsExactly("function", "event", "held", "dirty", "failed",
        "function", "event", "held", "dirty", "done");
    assertThat(log).containsPattern("function. is not stored.*step_transaction_unclear");
  }

  @Test
  void waitWarnsOfUnclearStep(CapturedOutput log) {
    run("transactional", job -> {
      step(job, "draw", () -> db.execute("SELECT random()"));
      job.sleep(Duration.ofDays(1));
    });
    assertThat(log).containsPattern("draw. is stored.*step_transaction_unclear");
  }

  @Test
  void connectionFromStepCanBeReleasedLater() {
    run("transactional", job -> {
      var kept = new ArrayList<Connection>();
      step(job, "take", () -> kept.add(DataSourceUtils.getConnection(db.getDataSource())));
      DataSourceUtils.releaseConnection(kept.get(0), db.getDataSource());
      insert(job, "anna");
    });
    assertThat(customers()).containsExactly("anna");
  }

  @Test
  void stepInReactivePipelineWarns(CapturedOutput log) {
    var beans = context.getDefaultListableBeanFactory();
    beans.registerSingleton("reactive", Proxy.newProxyInstance(getClass().getClassLoader(),
        new Class<?>[] {ReactiveTransactionManager.class}, (proxy, method, arguments) -> null));
    try {
      run("quiet", job -> {
        step(job, "plain", () -> {});
        Mono.fromRunnable(() -> step(job, "piped", () -> {})).block();
      });
    } finally {
      beans.destroySingleton("reactive");
    }
    assertThat(log).containsPattern("piped. may be in a reactive.*step_transaction_unclear");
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
  void savepointTakesBackOnlyLaterSteps(CapturedOutput log) {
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
    assertThat(customers()).containsExactly("anna");
    if (ClassUtils.hasMethod(TransactionSynchronization.class, "savepointRollback", Object.class)) {
      assertThat(client.listSteps(id)).extracting("name").containsExactly("anna", "inbox");
    } else { // Before Boot 3.4
      assertThat(log).containsPattern("ben. may be in .* nested.*step_transaction_unclear");
    }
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
