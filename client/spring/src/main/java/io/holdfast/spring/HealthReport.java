package io.holdfast.spring;

import io.holdfast.Client;
import io.holdfast.v1.GetQueueDefaultsRequest;
import io.holdfast.v1.HoldfastGrpc;
import java.sql.SQLException;
import java.util.LinkedHashMap;
import java.util.Map;
import java.util.concurrent.ExecutionException;
import java.util.concurrent.Future;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.TimeoutException;

/** One check of the cluster, the worker and the outbox, for the health classes of either Boot. */
final class HealthReport {
  private static final int TIMEOUT_S = 2;
  private static final String NO_PRIVILEGE = "42501";

  final Map<String, Object> details = new LinkedHashMap<>();
  String status = "UP";

  HealthReport(Client client, HoldfastWorker worker, OutboxTable table) {
    checkCluster(client);
    checkWorker(worker);
    checkOutbox(table);
  }

  /** This read needs a valid token and a leader with a quorum, but no permission. */
  private void checkCluster(Client client) {
    Future<?> call = client.callAsync(
        HoldfastGrpc.getGetQueueDefaultsMethod(), GetQueueDefaultsRequest.getDefaultInstance());
    try {
      call.get(TIMEOUT_S, TimeUnit.SECONDS);
      details.put("cluster", "responds");
    } catch (ExecutionException error) {
      down("cluster", error.getCause().getMessage());
    } catch (TimeoutException error) {
      down("cluster", "no leader has responded within " + TIMEOUT_S + " s");
    } catch (InterruptedException error) {
      Thread.currentThread().interrupt();
      down("cluster", "the check was interrupted");
    } finally {
      call.cancel(false);
    }
  }

  private void checkWorker(HoldfastWorker worker) {
    var failure = worker.failure();
    var blocked = worker.blockedQueues();
    if (failure.isPresent()) {
      down("worker", "failed: " + failure.get().getMessage());
    } else if (!worker.isRunning() && !worker.isAutoStartup()) {
      details.put("worker", "off");
    } else if (!worker.status().connected()) {
      down("worker", worker.isRunning() ? "not connected" : "stopped");
    } else if (!blocked.isEmpty()) {
      down("worker", "blocked: " + blocked);
    } else {
      details.put("worker", "connected");
    }
    if (worker.status().abandoned() > 0) {
      details.put("abandonedListeners", worker.status().abandoned());
    }
  }

  private void checkOutbox(OutboxTable table) {
    try {
      table.backlog().ifPresent(problem -> down("outbox", problem));
      // The status stays UP, because a restart cannot repair a row.
      table.refused().ifPresent(rows -> details.put("refusedRows", rows));
    } catch (SQLException error) {
      if (NO_PRIVILEGE.equals(error.getSQLState())) {
        details.put("outbox", "not checked: " + error.getMessage());
      } else {
        down("outbox", error.getMessage());
      }
    }
  }

  private void down(String part, String reason) {
    status = "DOWN";
    details.put(part, String.valueOf(reason));
  }
}
