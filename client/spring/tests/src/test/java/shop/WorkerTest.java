package shop;

import static org.assertj.core.api.Assertions.assertThat;
import static org.awaitility.Awaitility.await;

import io.holdfast.Client;
import io.holdfast.Ending;
import io.holdfast.Job;
import io.holdfast.TemporaryNode;
import io.holdfast.WorkerListener;
import io.holdfast.spring.HoldfastListener;
import io.holdfast.spring.HoldfastWorker;
import io.holdfast.spring.WorkerCustomizer;
import java.io.IOException;
import java.time.Duration;
import java.util.List;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CopyOnWriteArrayList;
import java.util.concurrent.CountDownLatch;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.extension.ExtendWith;
import org.springframework.boot.test.context.runner.ApplicationContextRunner;
import org.springframework.boot.test.system.CapturedOutput;
import org.springframework.boot.test.system.OutputCaptureExtension;

@ExtendWith(OutputCaptureExtension.class)
class WorkerTest extends NodeCase {
  private final Listeners listeners = new Listeners();
  private final Client client = node.client();

  static class Listeners implements AutoCloseable, WorkerListener {
    final List<String> events = new CopyOnWriteArrayList<>();
    final CountDownLatch gate = new CountDownLatch(1);

    @HoldfastListener(value = "video", concurrency = "${slots:2}", timeout = "${limit:10m}")
    void transcode() throws InterruptedException {
      gate.await();
      events.add("transcoded");
    }

    @HoldfastListener("mail")
    void send(String to) {
      events.add(to);
    }

    @Override
    public void onEnded(Job<?> job, Ending ending, Throwable error) {
      if (error != null) {
        events.add(error.getMessage());
      }
    }

    @Override
    public void close() {
      events.add("closed");
    }
  }

  private ApplicationContextRunner withListeners(String... settings) {
    return application(settings).withBean(Listeners.class, () -> listeners);
  }

  @Test
  void busyQueueKeepsToItsOwnSlots() {
    client.enqueueAll("video", List.of(1, 2, 3));
    withListeners("holdfast.worker.concurrency=1").run(context -> {
      var worker = context.getBean(HoldfastWorker.class);
      await().until(() -> worker.status().running() == 2);
      client.enqueue("mail", "anna");
      await().until(() -> listeners.events.contains("anna"));
      assertThat(client.getQueue("video").getCounts().getReady()).isEqualTo(1);
      assertThat(health(context)).startsWith("UP").contains("worker=connected");
      listeners.gate.countDown();
      await().until(() -> listeners.events.size() == 4);
    });
  }

  @Test
  void timeoutInterruptsTheListener() {
    long id = client.enqueue("video", 1).id();
    withListeners("limit=50ms").withBean(WorkerCustomizer.class, () -> it -> it.maxAttempts(1))
        .run(context -> await().until(() -> listeners.events.toString().contains("after 0.05 s")));
    assertThat(client.getQueue("video").getCounts().getBuried()).isEqualTo(1);
    client.cancelJob(id);
  }

  @Test
  void shutdownFinishesTheRunningJobBeforeBeansClose() {
    long id = client.enqueue("video", 1).id();
    withListeners().run(context -> {
      var worker = context.getBean(HoldfastWorker.class);
      await().until(() -> worker.status().running() == 1 && worker.status().connected());
      var closing = CompletableFuture.runAsync(context::close);
      await().until(() -> !worker.status().connected());
      assertThat(closing).isNotDone();
      listeners.gate.countDown();
      assertThat(closing).succeedsWithin(Duration.ofMinutes(1));
    });
    assertThat(listeners.events).containsExactly("transcoded", "closed");
    assertThat(client.cancelJob(id)).isFalse();
  }

  @Test
  void disabledWorkerCanBeStartedAndStoppedTwice() {
    withListeners("holdfast.worker.enabled=false").run(context -> {
      var worker = context.getBean(HoldfastWorker.class);
      for (String name : List.of("anna", "ben")) {
        client.enqueue("mail", name);
        assertThat(health(context)).startsWith("UP").contains("worker=off");
        worker.start();
        await().until(() -> listeners.events.contains(name));
        worker.stop();
      }
    });
  }

  @Test
  void healthIsDownWithoutTheNode() throws IOException {
    try (var own = TemporaryNode.start()) {
      withListeners("holdfast.endpoint=" + own.endpoint()).run(context -> {
        await().until(() -> health(context).startsWith("UP"));
        own.close();
        await().untilAsserted(() -> assertThat(health(context)).startsWith("DOWN")
            .contains("cluster=no leader", "worker=not connected"));
      });
    }
  }

  @Test
  void deadWorkerShowsInTheHealthAndTheLog(CapturedOutput log) throws IOException {
    try (var own = TemporaryNode.start("--auth=required")) {
      withListeners("holdfast.endpoint=" + own.endpoint(), "holdfast.token=wrong").run(context -> {
        await().until(() -> log.getAll().contains("no @HoldfastListener runs"));
        assertThat(context.getBean(HoldfastWorker.class).isRunning()).isFalse();
        assertThat(health(context)).startsWith("DOWN")
            .containsPattern("worker=failed: .*NOT_AUTHENTICATED");
      });
    }
  }
}
