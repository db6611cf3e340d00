package io.holdfast;

import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertThrows;

import io.grpc.Status;
import io.holdfast.v1.WorkResponse;
import java.io.IOException;
import java.util.List;
import java.util.Map;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Test;

/** A proxy makes each job look like one from a cluster below feature level 8. */
class OldLevelTest extends WithWorkflow {
  private FaultyProxy proxy;

  @BeforeEach
  void startProxy() throws IOException {
    proxy = new FaultyProxy(node.endpoint());
    proxy.rewrite = response -> {
      if (response instanceof WorkResponse work) {
        var old = work.toBuilder();
        old.getJobsBuilderList().forEach(job -> job.setAllowsWaits(false));
        return old.build();
      }
      return response;
    };
    hf = Client.builder(proxy.endpoint()).build();
  }

  @AfterEach
  void stopProxy() {
    hf.close();
    proxy.close();
  }

  @Test
  void newFeaturesFailTheJobEvenIfTheErrorIsCaught() {
    Map<String, Handler<String>> features = Map.of(
        "timer", job -> job.timer(DAYS),
        "receive", job -> job.receive("m", String.class),
        "first", job -> job.first("race", upper(job, "a")),
        "cancel", job -> upper(job, "a").cancel(),
        "timeout", job -> job.call(ChildCall.to("upper", String.class).timeout(DAYS), "a"),
        "concurrency",
            job -> job.map(ChildCall.to("upper", String.class).concurrency(1), List.of("a")),
        "attempts", job -> job.step("s", Boolean.class, 2, () -> ran.add("s")),
        "patched", job -> job.patched("p"),
        "onAbort", job -> job.onAbort("upper", "a"),
        "restart", job -> job.restart("a"));
    features.forEach((name, feature) -> {
      drain(job -> {
        assertThrows(HoldfastException.class, () -> feature.handle(job));
        return job.step("after", Boolean.class, () -> ran.add("after"));
      });
      expectBuried(name);
      expectBuried("requires feature level 8");
      assertEquals(List.of(), hf.listSteps(root));
      kick(root);
    });
    assertEquals(List.of(), ran);
  }

  @Test
  void jobFromLevel8DoesNotPayForALeaderThatLags() {
    proxy.rewrite = response -> response;
    Status lag = FaultyProxy.ofNode(Status.FAILED_PRECONDITION, "FEATURE_LEVEL_TOO_LOW");
    proxy.fault = (method, number) ->
        number == 1 && List.of("AddSteps", "Complete").contains(method) ? lag : null;
    drain(job -> {
      job.step("card", Boolean.class, () -> ran.add("card"));
      return upper(job, "wallet").result();
    });
    assertEquals("WALLET", result());
    assertEquals(List.of("card", "wallet"), ran);
    assertEquals(2, proxy.calls("AddSteps"));
  }

  @Test
  void handledErrorRepeatsAndWarns() {
    try (var log = new Log()) {
      drain(job -> {
        assertThrows(IOException.class, () -> job.step("card", Void.class, () -> {
          ran.add("card");
          throw new IOException("declined");
        }));
        return upper(job, "wallet").result();
      });
      assertEquals(1, log.with("workflow_needs_upgrade").size());
    }
    assertEquals("WALLET", result());
    assertEquals(List.of("card", "wallet", "card"), ran);
  }
}
