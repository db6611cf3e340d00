#include "server/services/backup/outbox_census.h"

#include <optional>

#include "queue/model/job_views.h"
#include "queue/model/outcome.h"
#include "queue/tables/outbox.h"

namespace holdfast {

absl::Status OutboxCensus::OnChannel(const ChannelRow& channel) {
  for (const ItemOutcome& item : channel.received.items) {
    if (item.code == OutcomeCode::kOk) arrived_.emplace(item.job, item.due);
  }
  return absl::OkStatus();
}

absl::Status OutboxCensus::OnJob(const Job& job, const QueueRecord* queue) {
  if (queue == nullptr) return absl::OkStatus();
  const std::optional<LaneEnds> lane = ParseLaneName(queue->name);
  if (!lane.has_value()) return absl::OkStatus();
  // A cancel shares the lane of its child, but has no depth.
  const bool is_child = lane->kind() == LaneKind::kChildren && job.kin.depth != 0;
  if (is_child || lane->kind() == LaneKind::kJobs) {
    const std::string target(lane->target_queue());
    outbox_entries_[target].emplace_back(job.id, AsOutboxEntry(job).departure());
  }
  return absl::OkStatus();
}

std::map<std::string, uint64_t> OutboxCensus::ByTarget() const {
  std::map<std::string, uint64_t> counts;
  for (const auto& [target, entries] : outbox_entries_) {
    for (const OutboxEntry& entry : entries) {
      if (!arrived_.contains(entry)) ++counts[target];
    }
  }
  return counts;
}

uint64_t OutboxCensus::Total() const {
  uint64_t total = 0;
  for (const auto& [target, count] : ByTarget()) total += count;
  return total;
}

}  // namespace holdfast
