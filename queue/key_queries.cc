#include "queue/key_queries.h"

#include <algorithm>
#include <cstddef>
#include <optional>
#include <string>
#include <string_view>
#include <utility>

#include "queue/machine_parts.h"
#include "queue/model/naming_keys.h"
#include "queue/tables/dedup_table.h"

namespace holdfast {

std::optional<DedupRecord> KeyQueries::FindHotEntry(QueueId queue, std::string_view key) const {
  const DedupTable* const table = parts_->tables.queues.Find(queue)->dedup.get();
  if (table == nullptr) return DedupRecord();
  if (const DedupTable::Item* const item = table->Find(key)) {
    return DedupTable::RecordOf(queue, item->first, item->second);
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

KeySearch KeyQueries::Search(QueueId queue, std::string_view key, DoneFirst done_first, LogTime now,
                             const Loaded& rows) const {
  Needs used;
  bool lacks_rows = false;
  const auto id_of = [&](std::string_view name) {
    if (const std::optional<DedupRecord> hot = FindHotEntry(queue, name)) return JobOf(*hot, now);
    used.dedups.push_back({queue, std::string(name)});
    for (const Loaded::Dedup& row : rows.dedups) {
      if (row.queue == queue && row.key == name) return JobOf(row.record, now);
    }
    lacks_rows = true;
    return JobId();
  };
  const auto job_of = [&](JobId id) -> const Job* {
    if (const JobNode* const hot = parts_->tables.jobs.Find(id)) return &hot->job;
    if (id == JobId() || parts_->IsJobKnown(id)) return nullptr;
    used.jobs.push_back(id);
    if (const auto row = std::ranges::find(rows.jobs, id, &Job::id); row != rows.jobs.end())
      return &*row;
    if (std::ranges::count(rows.absent_jobs, id) == 0) lacks_rows = true;
    return nullptr;
  };
  const auto is_unfinished = [&](const Job* job) {
    return job != nullptr && !IsHidden(*job) && parts_->tables.queues.FindOwner(*job) != nullptr;
  };
  const Job* found = job_of(id_of(key));
  const bool has_result = done_first == DoneFirst::kYes && found != nullptr &&
                          found->ending == Ending::kDone && found->expires > now &&
                          parts_->tables.queues.FindOwner(*found) != nullptr;
  if (!lacks_rows && !has_result && !is_unfinished(found) &&
      parts_->globals.level() >= kLevelOfNamingKeys) {
    for (size_t number = 0; number < kAliasesMax; ++number) {
      const Job* const job = job_of(id_of(AliasOfKey(key, number)));
      if (is_unfinished(job) && (!is_unfinished(found) || job->id > found->id)) found = job;
    }
  }
  return lacks_rows ? KeySearch{.needs = std::move(used)} : KeySearch{.job = found};
}

}  // namespace holdfast
