#include "queue/key_queries.h"

#include <optional>
#include <string>
#include <string_view>

#include "queue/machine_parts.h"
#include "queue/tables/dedup_table.h"

namespace holdfast {

std::optional<DedupRecord> KeyQueries::FindHotEntry(QueueId queue, std::string_view key) const {
  const DedupTable* const table = parts_->tables.queues.Find(queue)->dedup.get();
  if (table == nullptr) return DedupRecord();
  if (const DedupTable::Item* const item = table->Find(key)) {
    return DedupRecord{queue, item->first, item->second.job, item->second.expires};
  }
  if (table->order().complete() || parts_->dedups.IsAbsent(queue, key)) return DedupRecord();
  return std::nullopt;
}

JobId KeyQueries::JobOf(const DedupRecord& entry, LogTime now) const {
  if (entry.expires <= now) return {};
  const QueueState* const queue = parts_->tables.queues.Find(entry.queue);
  const bool ended = queue == nullptr || IsForgottenKey(queue->record, entry.job, entry.expires);
  return ended ? JobId() : entry.job;
}

}  // namespace holdfast
