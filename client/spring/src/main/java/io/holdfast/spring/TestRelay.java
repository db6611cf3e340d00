package io.holdfast.spring;

import com.google.protobuf.ByteString;
import io.holdfast.Client;
import io.holdfast.HoldfastException;
import io.holdfast.Times;
import io.holdfast.v1.DedupScope;
import io.holdfast.v1.EnqueueRequest;
import io.holdfast.v1.HoldfastGrpc;
import io.holdfast.v1.JobSpec;
import io.holdfast.v1.ListQueuesRequest;
import io.holdfast.v1.ListQueuesResponse;
import io.holdfast.v1.OnRepeat;
import io.holdfast.v1.PurgeQueueRequest;
import java.sql.ResultSet;
import java.sql.SQLException;
import java.time.Duration;
import java.util.List;
import java.util.Optional;
import java.util.stream.Collectors;

/** Takes the place of holdfast-relay in a test. It need not survive a crash. Thread-safe. */
final class TestRelay {
  private static final List<String> SPANS =
      List.of("delay", "lease", "ttl", "dedup_window", "max_delay", "keep_finished");
  private static final String TAKE = "WITH taken AS (DELETE FROM holdfast_outbox RETURNING *) "
      + "SELECT queue, body, priority, run_at, group_name, dedup_key, "
      + "upper(dedup_scope) AS dedup_scope, upper(on_repeat) AS on_repeat, "
      + "ARRAY(SELECT ARRAY[key, value] FROM jsonb_each_text(attributes)) AS attributes, "
      + SPANS.stream().map("(extract(epoch FROM %1$s) * 1e9)::bigint AS %1$s"::formatted)
          .collect(Collectors.joining(", "))
      + " FROM taken ORDER BY id";

  private final Client client;
  private final OutboxTable table;
  private boolean dropped;

  TestRelay(Client client, OutboxTable table) {
    this.client = client;
    this.table = table;
  }

  /** Moves the committed rows to the node. A cancelled listener's thread may call it, too. */
  synchronized void flush() {
    boolean interrupted = Thread.interrupted();
    try {
      run(statement -> {
        ResultSet rows = statement.executeQuery(table.rewrite(TAKE));
        while (rows.next()) {
          var request = EnqueueRequest.newBuilder().setQueue(rows.getString("queue"));
          var result = client.callAsync(HoldfastGrpc.getEnqueueMethod(),
              request.addJobs(job(rows)).build()).join().getResults(0);
          if (result.hasError()) {
            throw HoldfastException.from(result.getError());
          }
        }
        return null;
      });
    } finally {
      if (interrupted) {
        Thread.currentThread().interrupt();
      }
    }
  }

  synchronized void createTable() {
    dropped = false;
    try {
      table.create();
    } catch (SQLException error) {
      throw new IllegalStateException("could not create the test's outbox table", error);
    }
  }

  synchronized void dropTable() {
    execute("DROP TABLE IF EXISTS holdfast_outbox, holdfast_outbox_claims CASCADE; "
        + "DROP FUNCTION IF EXISTS holdfast_outbox_notify");
    dropped = true;
  }

  /** The queues keep their options and schedules, which the application may set at startup. */
  synchronized void deleteJobs() {
    execute("DELETE FROM holdfast_outbox");
    client.list(HoldfastGrpc.getListQueuesMethod(), ListQueuesRequest.getDefaultInstance(),
        ListQueuesResponse::getQueuesList).forEach(queue -> client.call(
            HoldfastGrpc.getPurgeQueueMethod(), PurgeQueueRequest.newBuilder()
                .setQueue(queue.getName()).setForgetDedupKeys(true).build()));
  }

  private void execute(String sql) {
    run(statement -> statement.execute(table.rewrite(sql)));
  }

  private void run(OutboxTable.Work<?> work) {
    try {
      if (!dropped) {
        table.run(work);
      }
    } catch (SQLException error) {
      throw new IllegalStateException("could not use the test's outbox table", error);
    }
  }

  private static JobSpec job(ResultSet row) throws SQLException {
    JobSpec.Builder job = JobSpec.newBuilder().setBody(ByteString.copyFrom(row.getBytes("body")));
    for (String span : SPANS) {
      Optional.ofNullable(row.getObject(span, Long.class)).ifPresent(nanos -> job.setField(
          JobSpec.getDescriptor().findFieldByName(span), Times.toProto(Duration.ofNanos(nanos))));
    }
    Optional.ofNullable(row.getObject("priority", Long.class))
        .ifPresent(priority -> job.setPriority(priority.intValue()));
    Optional.ofNullable(row.getTimestamp("run_at"))
        .ifPresent(time -> job.setRunAt(Times.toProto(time.toInstant())));
    Optional.ofNullable(row.getString("group_name")).ifPresent(job::setGroup);
    Optional.ofNullable(row.getString("dedup_key")).ifPresent(job::setDedupKey);
    Optional.ofNullable(row.getString("dedup_scope"))
        .ifPresent(scope -> job.setDedupScope(DedupScope.valueOf("DEDUP_SCOPE_" + scope)));
    Optional.ofNullable(row.getString("on_repeat"))
        .ifPresent(action -> job.setOnRepeat(OnRepeat.valueOf("ON_REPEAT_" + action)));
    for (Object pair : (Object[]) row.getArray("attributes").getArray()) {
      job.putAttributes(((String[]) pair)[0], ((String[]) pair)[1]);
    }
    return job.build();
  }
}
