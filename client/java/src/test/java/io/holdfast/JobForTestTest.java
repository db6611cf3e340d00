package io.holdfast;

import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertThrows;
import static org.junit.jupiter.api.Assertions.assertTrue;

import com.fasterxml.jackson.core.type.TypeReference;
import java.util.List;
import java.util.Map;
import org.junit.jupiter.api.Test;

/** Jobs for unit tests, which need no node. */
class JobForTestTest {
  record Mail(String to) {}

  @Test
  void jobHasItsDataAndFacts() {
    Job<List<Mail>> job = Job.forTest(List.of(new Mail("anna")),
        facts -> facts.id(7).queue("mail").attempt(3).group("g").attribute("k", "v"));
    assertEquals("anna", job.data().get(0).to());
    assertEquals(List.of(Map.of("to", "anna")), job.dataAs(new TypeReference<Object>() {}));
    assertEquals(List.of(7L, "mail", 3, "g", Map.of("k", "v")),
        List.of(job.id(), job.queue(), job.attempt(), job.group(), job.attributes()));
  }

  @Test
  void handlerCanReportAndNameFollowUps() {
    Job<String> job = Job.forTest("x");
    job.progress(0.5, "half");
    job.followUp("mail", new Mail("ben"));
    job.followUp("other", 1);
    assertEquals(List.of(new Mail("ben")), job.followUpsTo("mail", Mail.class));
  }

  @Test
  void workflowsAndUnsendableDataAreRejected() {
    var error = assertThrows(IllegalStateException.class, () -> Job.forTest(1).step("s", () -> {}));
    assertTrue(error.getMessage().contains("TemporaryNode"), error.getMessage());
    assertThrows(IllegalArgumentException.class, () -> Job.forTest(Double.NaN));
    assertThrows(IllegalArgumentException.class, () -> Job.forTest(NewJob.of("x")));
  }
}
