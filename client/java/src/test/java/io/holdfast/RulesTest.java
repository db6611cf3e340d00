package io.holdfast;

import static java.lang.Integer.parseInt;
import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertFalse;

import io.holdfast.v1.Queue;
import io.holdfast.v1.RetryPolicy;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.util.List;
import org.junit.jupiter.api.Test;

/** The rules that all libraries share, by the cases in client/rules/. */
class RulesTest {
  private static List<String[]> cases(String file, String kind) throws IOException {
    String text = Files.readString(Path.of("../rules", file)).replace("~", "x".repeat(100));
    List<String[]> rows = text.lines().filter(line -> line.startsWith(kind + " | "))
        .map(line -> line.substring(kind.length() + 3).split(" \\| ")).toList();
    assertFalse(rows.isEmpty(), kind);
    return rows;
  }

  private static Duration seconds(String cell) {
    return Duration.ofSeconds(parseInt(cell));
  }

  private static Queue.Builder queue(RetryPolicy.Builder policy) {
    return Queue.newBuilder().setRetryPolicy(policy);
  }

  @Test
  void waits() throws IOException {
    for (String[] row : cases("retries.txt", "wait")) {
      var policy = RetryPolicy.newBuilder().setBackoffMin(Times.toProto(seconds(row[0])))
          .setBackoffMax(Times.toProto(seconds(row[1]))).setMultiplierPercent(parseInt(row[2]));
      var rules = new RetryRules(queue(policy).build(), true, 0);
      assertEquals(seconds(row[4]), rules.serversBackoff(parseInt(row[3]) + 1));
    }
    for (String[] row : cases("retries.txt", "own")) {
      int failures = parseInt(row[0]);
      assertEquals(seconds(row[1]),
          Times.doubled(Rules.FIRST_BACKOFF, failures, Rules.LONGEST_BACKOFF));
      double ms = seconds(row[1]).toMillis();
      assertEquals(ms, Retries.DEFAULT_BACKOFF.apply(failures + 1).toMillis(), ms / 4);
    }
  }

  @Test
  void lastAttempts() throws IOException {
    for (String[] row : cases("retries.txt", "last")) {
      Queue queue = queue(RetryPolicy.newBuilder().setMaxAttempts(parseInt(row[0]))).build();
      var rules = new RetryRules(queue, false, parseInt(row[1]));
      assertEquals(row[4].equals("yes"), rules.isLastAttempt(parseInt(row[2]), parseInt(row[3])),
          String.join(" ", row));
    }
  }

  @Test
  void policies() throws IOException {
    for (String[] row : cases("retries.txt", "decides")) {
      var policy = RetryPolicy.newBuilder().setMaxAttempts(parseInt(row[0]))
          .setBackoffMin(Times.toProto(seconds(row[1])));
      Queue queue = queue(policy).setRetryPolicyIsDefault(row[2].equals("yes")).build();
      assertEquals(row[4].equals("server"), RetryRules.serverDecides(queue, row[3].equals("yes")),
          String.join(" ", row));
    }
    assertEquals(seconds(cases("retries.txt", "cache | java").get(0)[0]), Retries.REMEMBER);
  }

  @Test
  void steps() throws IOException {
    for (String[] row : cases("steps.txt", "names")) {
      var names = new StepNames();
      List.of(row[0].split(" ")).forEach(names::claim);
      assertEquals(row[1], String.join(" ", names.all()));
    }
    for (String[] row : cases("steps.txt", "key")) {
      assertEquals(row[2], WorkflowLife.join(row[0], row[1]));
    }
    for (String[] row : cases("steps.txt", "kick")) {
      assertEquals(row[1], StepNames.kickCommand(7, row[0]));
    }
  }
}
