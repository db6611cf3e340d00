#include "server/services/metrics/outbox_metrics.h"

#include <memory>
#include <optional>
#include <utility>

#include "absl/synchronization/notification.h"
#include "absl/time/time.h"
#include "base/metrics_text.h"
#include "base/types.h"
#include "server/engine/engine.h"

namespace holdfast {
namespace {

constexpr absl::Duration kOutboxQueryPatience = absl::Seconds(2);

std::optional<QueryResult> AskAboutOutbox(Engine* engine, Query query) {
  // Shared, because the engine may answer after the wait has ended.
  const auto answer = std::make_shared<std::pair<QueryResult, absl::Notification>>();
  engine->Ask(std::move(query), [answer](QueryResult result) {
    answer->first = std::move(result);
    answer->second.Notify();
  });
  if (!answer->second.WaitForNotificationWithTimeout(kOutboxQueryPatience) ||
      !answer->first.status.ok()) {
    return std::nullopt;
  }
  return std::move(answer->first);
}

}  // namespace

void WriteOutboxMetrics(Engine* engine, MetricsText* text) {
  const std::optional<QueryResult> all = AskAboutOutbox(engine, TotalsQuery{.stale = true});
  if (!all.has_value()) return;
  text->Gauge("holdfast_batches_running", "Batches that have not ended.")
      .Value(all->totals.running_batches);
  text->Gauge("holdfast_outbox_jobs", "Jobs on their way to a queue.").Value(all->totals.parcels);
  text->Gauge("holdfast_outbox_bytes", "Size of those jobs.").Value(all->totals.parcel_bytes);
  LogDuration longest;
  if (all->totals.parcels > 0) {
    const std::optional<QueryResult> first =
        AskAboutOutbox(engine, LaneListQuery{.limit = 1, .stale = true});
    if (!first.has_value()) return;
    if (!first->lanes.empty()) longest = first->lanes.front().waited;
  }
  text->Gauge("holdfast_outbox_longest_wait_seconds",
              "The longest time for which jobs from one queue to another have made no progress.")
      .Micros(longest.micros());
}

}  // namespace holdfast
