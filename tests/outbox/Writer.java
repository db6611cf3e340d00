// Writes the jobs of drivers_test.py: java Writer.java QUEUE TEXT

import com.fasterxml.jackson.core.json.JsonWriteFeature;
import com.fasterxml.jackson.databind.json.JsonMapper;
import io.holdfast.Codec;
import io.holdfast.Instrumentation;
import io.holdfast.Job;
import io.holdfast.NewJob;
import io.holdfast.Outbox;
import io.holdfast.v1.DedupScope;
import java.sql.Connection;
import java.sql.DriverManager;
import java.sql.SQLException;
import java.time.Duration;
import java.time.Instant;
import java.util.List;
import java.util.Map;
import java.util.concurrent.Callable;

public class Writer implements Instrumentation {
  public static void main(String[] args) throws Exception {
    String queue = args[0];
    String odd = args[1];
    // Jackson escapes an emoji by default, but the test compares the bytes with Python's.
    var mapper = JsonMapper.builder().enable(JsonWriteFeature.COMBINE_UNICODE_SURROGATES_IN_UTF8);
    Outbox outbox = new Outbox().codec(Codec.json(mapper.build())).table(" public.holdfast_outbox");
    NewJob first = NewJob.of(odd).priority(0).delay(Duration.ofHours(1))
        .lease(Duration.ofMillis(1500)).ttl(Duration.ofHours(2)).attribute(odd, odd).group(odd)
        .dedupKey(odd).dedupWindow(Duration.ofHours(3)).keepFinished(Duration.ofHours(4));
    NewJob second = NewJob.of(new byte[] {0, -1}).priority(0xffff_ffffL)
        .runAt(Instant.parse("2020-02-03T04:05:06.5Z")).dedupKey("key")
        .dedupScope(DedupScope.DEDUP_SCOPE_WAITING).replacing().maxDelay(Duration.ofHours(5));
    try (Connection db = DriverManager.getConnection(System.getenv("JDBC_DATABASE_URL"))) {
      expect(SQLException.class, "holdfast-relay migrate", () ->
          outbox.table("missing").enqueue(db, queue, 1));
      db.setAutoCommit(false);
      outbox.enqueue(db, queue, NewJob.of(1).runAt(Instant.parse("-5000-01-01T00:00:00Z")));
      for (Step end : List.<Step>of(db::rollback, db::commit)) {
        rejectMistakes(outbox, db, queue);
        outbox.instrument(new Writer()).enqueue(db, queue, first);
        outbox.enqueueAll(db, queue, List.of(second, new byte[0]));
        outbox.enqueueAll(db, queue, List.of());
        end.run();
      }
    }
  }

  /** Each of these must leave the transaction usable, and add no row. */
  private static void rejectMistakes(Outbox outbox, Connection db, String queue) {
    var invalid = IllegalArgumentException.class;
    NewJob job = NewJob.of(1);
    expect(invalid, "table", () -> outbox.table("a\"; --"));
    expect(invalid, "the job's queue", () -> outbox.enqueue(db, "mail:high", 1));
    Map.of("group", job.group("a\0"), "NUL", job.attribute("a", "\0"), "dedupKey", job.replacing(),
        "typed_attributes", job.typedAttribute("a", "Binary", new byte[1]),
        "lease", job.lease(Duration.ofDays(365)), "NaN", NewJob.of(Double.NaN))
        .forEach((cause, wrong) -> expect(invalid, "items\\[1]: .*" + cause, () ->
            outbox.enqueueAll(db, queue, List.of(job, wrong))));
    byte[] large = new byte[45 << 20];
    expect(invalid, "128 MiB", () -> outbox.enqueueAll(db, queue, List.of(large, large, large)));
  }

  private static void expect(Class<?> type, String pattern, Step step) {
    try {
      step.run();
    } catch (Exception error) {
      if (type.isInstance(error) && error.getMessage().matches("(?s).*" + pattern + ".*")) {
        return;
      }
      throw new AssertionError("expected " + pattern, error);
    }
    throw new AssertionError("no error for " + pattern);
  }

  @Override
  public Map<String, String> attributes() {
    return Map.of("empty", "");
  }

  @Override
  public Object around(Job<?> job, Callable<Object> next) throws Exception {
    return next.call();
  }

  private interface Step {
    void run() throws SQLException;
  }
}
