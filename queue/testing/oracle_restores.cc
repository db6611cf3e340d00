// The oracle's restored jobs (queue/commands/restored_keys.h).

#include <algorithm>
#include <cstdint>
#include <string>
#include <utility>

#include "queue/testing/oracle.h"

namespace holdfast {

JobSpec Oracle::ByRestoreKey(JobSpec spec) {
  spec.dedup_key = spec.restore_key;
  spec.dedup_scope = DedupScope::kWindow;
  spec.on_repeat = OnRepeat::kKeep;
  return spec;
}

JobSpec Oracle::ClaimKey(JobSpec spec, const QueueRecord& queue) {
  spec.on_repeat = OnRepeat::kKeep;
  CollectPurgedOwner(spec, queue.id, /*is_strict=*/true);
  const KeyHolder holder = FindKeyHolder(spec, queue, /*is_strict=*/true);
  const auto key = std::pair(queue.id, std::string(spec.dedup_key));
  if (holder.id == JobId()) {
    const Job* const ended = EndedHolderOf(spec, queue);
    if (ended != nullptr && ended->kin.depth != 0) spec.dedup_key = {};
    return spec;
  }
  const DedupRecord entry = dedups_.at(key);
  const bool is_held = entry.expires == LogTime::Never();
  const LogDuration left = std::max(now_, is_held ? entry.window_end : entry.expires) - now_;
  if (is_held && IsNamedByKey(*holder.job)) {
    Use("restored job shares a name");
    GiveAlias(entry);
    dedups_.erase(key);
  } else if (!is_held && (holder.job == nullptr || left <= LogDuration::Micros(1))) {
    dedups_.erase(key);
  } else {
    Use("restored job leaves its key to another");
    spec.dedup_key = {};
  }
  spec.dedup_window = std::max(spec.dedup_window, std::min(left, kDedupWindowMax));
  return spec;
}

ItemOutcome Oracle::EnqueueRestored(const JobSpec& spec, QueueRecord* queue, BatchId batch) {
  if (!IsWellFormed(spec) || (is_trial_ && spec.past.has_value())) {
    return Refused(JobId(), OutcomeCode::kInvalidArgument);
  }
  const Job* replaced = nullptr;
  if (const auto repeat = Repeat(ByRestoreKey(spec), *queue, {batch}, &replaced)) {
    Use("job is restored again");
    return *repeat;
  }
  const bool has_room = JudgeCaps(spec, *queue, nullptr, Entry::Caps::kAll) == OutcomeCode::kOk &&
                        ReachedGroupCap(spec.group, *queue, nullptr) == 0;
  JobSpec claimed = spec;
  claimed.dedup_key = {};
  if (has_room) claimed = ClaimKey(spec, *queue);
  const uint64_t before = queue->total_enqueued;
  const ItemOutcome item = EnqueueOne(claimed, queue, {batch});
  if (queue->total_enqueued == before) return item;
  const std::string key(spec.restore_key);
  const LogTime end = now_ + LogDuration::Seconds(30 * 86'400) + LogDuration::Micros(1);
  dedups_.try_emplace({queue->id, key}, DedupRecord{queue->id, key, jobs_.rbegin()->first, end});
  return item;
}

}  // namespace holdfast
