package shop;

import static org.assertj.core.api.Assertions.assertThat;
import static org.awaitility.Awaitility.await;
import static org.springframework.boot.availability.LivenessState.BROKEN;
import static org.springframework.boot.availability.LivenessState.CORRECT;

import io.holdfast.Job;
import io.holdfast.spring.HoldfastAutoConfiguration;
import io.holdfast.spring.HoldfastListener;
import io.holdfast.spring.HoldfastWorker;
import io.holdfast.spring.WorkerCustomizer;
import java.io.IOException;
import java.time.Duration;
import java.util.List;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.extension.ExtendWith;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;
import org.springframework.boot.autoconfigure.availability.ApplicationAvailabilityAutoConfiguration;
import org.springframework.boot.availability.ApplicationAvailability;
import org.springframework.boot.availability.AvailabilityChangeEvent;
import org.springframework.boot.availability.LivenessState;
import org.springframework.boot.builder.SpringApplicationBuilder;
import org.springframework.boot.test.system.CapturedOutput;
import org.springframework.boot.test.system.OutputCaptureExtension;
import org.springframework.context.ApplicationContext;
import org.springframework.context.event.ContextRefreshedEvent;

/** A failed worker asks for a restart of the application, and an outage does not. */
@ExtendWith(OutputCaptureExtension.class)
class LivenessTest extends NodeCase {
  private static final String FAILED = "no @HoldfastListener runs";

  private volatile String extraQueue = "valid";

  static class Echo {
    @HoldfastListener("echo")
    String echo(String text) {
      return text;
    }
  }

  @Test
  void workerOutlasts404sAtTheStartAndLater(CapturedOutput log) throws IOException {
    try (var ingress = new Ingress(node.endpoint());
        var context = boot().run("--holdfast.endpoint=" + ingress.endpoint())) {
      for (String text : List.of("at the start", "later")) {
        int before = ingress.rejected.get();
        await().until(() -> ingress.rejected.get() > before + 3);
        assertThat(health(context)).startsWith("DOWN").contains("worker=not connected");
        assertThat(liveness(context)).isEqualTo(CORRECT);
        ingress.hasRoute = true;
        assertThat(node.client().enqueueAndWait("echo", text, String.class, Duration.ofMinutes(1)))
            .isEqualTo(text);
        await().until(() -> health(context).startsWith("UP"));
        var worker = context.getBean(HoldfastWorker.class);
        long jobs = text.equals("later") ? 2 : 1;
        await().until(() -> worker.status().ended().containsValue(jobs));
        ingress.loseRoute();
      }
      assertThat(log).contains(ingress.endpoint() + " responded, but not as Holdfast (HTTP 404)");
    }
  }

  @ParameterizedTest
  @ValueSource(booleans = {false, true})
  void failureDuringTheStartupLastsUntilTheWorkerStartsAgain(boolean lazy, CapturedOutput log) {
    extraQueue = "not valid";
    var slowStartup = boot().lazyInitialization(lazy).listeners(event -> {
      if (event instanceof ContextRefreshedEvent) {
        await().until(() -> log.getAll().contains(FAILED));
      }
    });
    try (var context = slowStartup.run()) {
      assertThat(liveness(context)).isEqualTo(BROKEN);
      extraQueue = "valid";
      context.getBean(HoldfastWorker.class).start();
      assertThat(liveness(context)).isEqualTo(CORRECT);
    }
  }

  @Test
  void laterFailureBreaksItAndDeliberateStopDoesNot() {
    try (var context = boot().run()) {
      var worker = context.getBean(HoldfastWorker.class);
      worker.stop();
      assertThat(liveness(context)).isEqualTo(CORRECT);
      extraQueue = "not valid";
      worker.start();
      await().until(() -> liveness(context) == BROKEN);
      AvailabilityChangeEvent.publish(context, BROKEN); // A start cannot repair this one.
      extraQueue = "valid";
      worker.start();
      assertThat(liveness(context)).isEqualTo(BROKEN);
    }
  }

  @Test
  void disabledHealthLeavesItAlone(CapturedOutput log) {
    extraQueue = "not valid";
    try (var context = boot().run("--management.health.holdfast.enabled=false")) {
      await().until(() -> log.getAll().contains(FAILED));
      assertThat(liveness(context)).isEqualTo(CORRECT);
    }
  }

  private SpringApplicationBuilder boot() {
    WorkerCustomizer extra = builder -> builder.on(extraQueue, String.class, Job::data);
    return new SpringApplicationBuilder(
            Echo.class, HoldfastAutoConfiguration.class,
            ApplicationAvailabilityAutoConfiguration.class)
        .initializers(context -> context.getBeanFactory().registerSingleton("extra", extra))
        .properties(
            "holdfast.endpoint=" + node.endpoint(), "holdfast.worker.exit-on-failure=false");
  }

  private static LivenessState liveness(ApplicationContext context) {
    return context.getBean(ApplicationAvailability.class).getLivenessState();
  }
}
