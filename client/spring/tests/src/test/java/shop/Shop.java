package shop;

import io.holdfast.Job;
import io.holdfast.NewJob;
import io.holdfast.Verdict;
import io.holdfast.spring.HoldfastListener;
import io.holdfast.spring.HoldfastTemplate;
import io.micrometer.tracing.Tracer;
import jakarta.persistence.Entity;
import jakarta.persistence.EntityManager;
import jakarta.persistence.Id;
import java.math.BigDecimal;
import java.time.Duration;
import java.util.List;
import java.util.Map;
import java.util.function.Consumer;
import org.slf4j.MDC;
import org.springframework.beans.factory.annotation.Autowired;
import org.springframework.boot.SpringBootConfiguration;
import org.springframework.boot.autoconfigure.EnableAutoConfiguration;
import org.springframework.context.annotation.Import;
import org.springframework.context.annotation.Lazy;
import org.springframework.transaction.annotation.Transactional;
import org.springframework.transaction.event.TransactionalEventListener;

/** An application with JPA, the actuator and tracing. */
@SpringBootConfiguration
@EnableAutoConfiguration
@Import({Shop.Listeners.class, Shop.Inherited.class})
class Shop {
  record Line(String itemName, BigDecimal price) {}

  record Paid(String name) {}

  record Later(Runnable action) {}

  @Entity(name = "Customer")
  static class Customer {
    @Id String name;
    String town;

    static Customer named(String name) {
      var customer = new Customer();
      customer.name = name;
      return customer;
    }
  }

  static class Listeners {
    static volatile Consumer<Job<?>> workflow;

    @Autowired EntityManager entities;
    @Autowired HoldfastTemplate jobs;
    @Autowired Tracer tracer;

    @HoldfastListener("${shop.queue}")
    Line first(Map<String, List<Line>> order, Job<?> job) {
      ShopCase.SEEN.add(order);
      return order.get("lines").get(0);
    }

    @HoldfastListener("save")
    @Transactional
    Verdict save(Job<String> job) {
      entities.persist(Customer.named(job.data()));
      jobs.enqueue("saved", job.data());
      if (job.data().equals("thrown")) {
        throw Verdict.skip();
      }
      return job.data().equals("buried") ? Verdict.bury("no") : Verdict.skip();
    }

    @HoldfastListener("countdown")
    @Transactional
    void countDown(int left) {
      ShopCase.SEEN.add(left);
      if (left > 0) {
        jobs.enqueue("countdown", NewJob.of(left - 1).delay(Duration.ofHours(1)));
      }
    }

    @HoldfastListener("workflow")
    void runWorkflow(Job<?> job) {
      workflow.accept(job);
    }

    // A warning is logged once for each queue.
    @HoldfastListener("quiet")
    void runQuietly(Job<?> job) {
      workflow.accept(job);
    }

    @HoldfastListener("unclear")
    @Transactional
    void runUnclear(Job<?> job) {
      workflow.accept(job);
    }

    @HoldfastListener("transactional")
    @Transactional
    void runInTransaction(Job<?> job) {
      workflow.accept(job);
    }

    @HoldfastListener("observed")
    Verdict observed(Job<String> job) {
      ShopCase.SEEN.add(List.of(MDC.get("jobId").equals("" + job.id()), MDC.get("jobQueue"),
          tracer.currentSpan().context().traceId()));
      return switch (job.attempt()) {
        case 1 -> Verdict.snooze(Duration.ofMinutes(1));
        case 2 -> throw new ArithmeticException();
        case 3 -> Verdict.retry("snoozed"); // Its message does not make it a snooze.
        default -> null;
      };
    }

    @TransactionalEventListener
    void onPaid(Paid paid) {
      jobs.enqueue("mail", paid.name());
    }

    @TransactionalEventListener
    void onLater(Later later) {
      later.action().run();
    }
  }

  abstract static class Base<T> {
    @HoldfastListener("inherited")
    void handle(List<T> data) {
      ShopCase.SEEN.add(data);
    }
  }

  @Lazy
  static class Inherited extends Base<Line> {}
}
