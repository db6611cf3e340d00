#include "server/services/schedule/schedule_review.h"

#include <atomic>
#include <cstddef>
#include <cstdint>
#include <functional>

#include "absl/status/statusor.h"
#include "absl/strings/str_cat.h"
#include "base/executor.h"
#include "base/warnings/warning_table.h"
#include "queue/tables/schedule_table.h"
#include "server/api/setting_warnings.h"
#include "server/api/warning_read.h"
#include "server/auth/caller.h"
#include "server/engine/node/node_engine.h"
#include "server/services/schedule/schedule_warnings.h"

namespace holdfast {
namespace {

constexpr size_t kNamesakesPerShardMax = 4;
constexpr uint32_t kTwinCandidatesMax = 100;

// Finds some of the queues that have a schedule with this name, with one task on each loop.
void FindNamesakes(NodeEngine* node, const std::string& name,
                   std::function<void(std::vector<std::string>)> done) {
  struct Search {
    std::vector<std::vector<std::string>> by_shard;
    std::atomic<size_t> pending;
    std::function<void(std::vector<std::string>)> done;
  };
  const auto search = std::make_shared<Search>();
  search->by_shard.resize(node->options().shards);
  search->pending = node->loop_count();
  search->done = std::move(done);
  for (size_t index = 0; index < node->loop_count(); ++index) {
    Executor* const loop = node->loop(index);
    loop->Post([node, name, search, index] {
      for (uint32_t shard = 0; shard < search->by_shard.size(); ++shard) {
        if (node->LoopIndexOf(ShardId(shard)) != index) continue;
        const ScheduleTable& table = node->shard(ShardId(shard))->machine().schedules();
        search->by_shard[shard] = table.QueuesWith(name, kNamesakesPerShardMax);
      }
      if (--search->pending > 0) return;
      std::vector<std::string> all;
      for (const auto& part : search->by_shard) all.insert(all.end(), part.begin(), part.end());
      search->done(std::move(all));
    });
  }
}

}  // namespace

void ScheduleReview::Run(const EditedSchedule& draft, ScheduleVerdict done) {
  draft_ = draft;
  done_ = std::move(done);
  warnings_ = CallWarnings(call_, engine_->Info().level);
  spec_ = *DecodeScheduleSpec(draft_.schedule.row.spec);  // the editor has checked it
  const std::string& queue = draft_.schedule.key.queue;
  const bool is_needed =
      MayGuardScheduledJob(spec_.job, queue) && engine_->Info().level >= kLevelOfGuards;
  // The editor has just read from this shard, so a second read barrier adds little to a warning.
  Read(QueueQuery{.queue = queue, .stale = !is_needed}, is_needed, &ScheduleReview::OnQueue);
}

void ScheduleReview::Read(Query query, bool is_needed,
                          void (ScheduleReview::*next)(const QueryResult&)) {
  auto done = [self = shared_from_this(), is_needed, next](const QueryResult& read) {
    if (!is_needed || read.status.ok()) return ((*self).*next)(read);
    std::exchange(self->done_, nullptr)(FailureOf(read.status));
  };
  if (is_needed) return engine_->Ask(std::move(query), std::move(done));
  AskForWarning(engine_, call_, std::move(query), std::move(done));
}

void ScheduleReview::OnQueue(const QueryResult& read) {
  const ScheduleKey& key = draft_.schedule.key;
  const QueueOptions options = read.queues.empty() ? QueueOptions() : read.queues.front().options;
  const absl::StatusOr<ScheduleSpec> old = DecodeScheduleSpec(draft_.old_spec);
  AddScheduleWarnings(ScheduleChangeWarnings(old.ok() ? &*old : nullptr, spec_, key.queue, options),
                      key.queue, &warnings_);
  if (!draft_.created) return End();
  // Linearizable, because a replica may still have a schedule that the caller has just deleted.
  Read(ScheduleListQuery{.queue = key.queue, .limit = kTwinCandidatesMax},
       warnings_.Rejects(kWarnScheduleHasTwin), &ScheduleReview::OnNeighbours);
}

void ScheduleReview::OnNeighbours(const QueryResult& read) {
  const ScheduleKey& key = draft_.schedule.key;
  for (const ScheduleView& each : read.schedules) {
    if (each.key.name == key.name || each.row.next == LogTime::Never()) continue;
    const absl::StatusOr<ScheduleSpec> other = DecodeScheduleSpec(each.row.spec);
    if (!other.ok() || !AreTwinSchedules(spec_, *other)) continue;
    const bool may_read = auth::CallerOf(call_).May(auth::Permission::kInspect, key.queue);
    warnings_.Add(
        kWarnScheduleHasTwin, key.queue,
        may_read ? absl::StrCat("The queue already has the schedule ", each.key.name, ".") : "");
    break;
  }
  FindNamesakes(node_, key.name, [self = shared_from_this()](std::vector<std::string> queues) {
    self->OnNamesakes(std::move(queues));
  });
}

void ScheduleReview::OnNamesakes(std::vector<std::string> queues) {
  const ScheduleKey& key = draft_.schedule.key;
  std::erase_if(queues, [&](const std::string& queue) {
    return queue == key.queue || !auth::CallerOf(call_).May(auth::Permission::kInspect, queue);
  });
  if (queues.size() != 1 || AreSiblingQueues(key.queue, queues.front())) return End();
  // Linearizable, because the replica may still have a schedule that the caller has just deleted.
  AskForWarning(engine_, call_, ScheduleQuery{.queue = queues.front(), .name = key.name},
                [self = shared_from_this()](const QueryResult& read) { self->OnOther(read); });
}

void ScheduleReview::OnOther(const QueryResult& read) {
  if (read.schedules.empty()) return End();
  const auto& [key, row] = read.schedules.front();
  const absl::StatusOr<ScheduleSpec> other = DecodeScheduleSpec(row.spec);
  const bool is_paused = row.next == LogTime::Never();
  if (!is_paused && other.ok() && HaveSameJob(spec_, *other)) {
    warnings_.Add(
        kWarnScheduleInOtherQueue, draft_.schedule.key.queue,
        absl::StrCat("The queue ", key.queue, " already has the schedule ", key.name, "."));
  }
  End();
}

}  // namespace holdfast
