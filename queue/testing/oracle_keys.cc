// How the oracle treats dedup keys.

#include <algorithm>
#include <map>
#include <optional>
#include <set>
#include <string>
#include <utility>
#include <vector>

#include "queue/model/pending.h"
#include "queue/model/workflow.h"
#include "queue/testing/oracle.h"

namespace holdfast {

void Oracle::FreeKey(Job* job) {
  if (job->key_scope == DedupScope::kWindow) return;
  job->key_scope = DedupScope::kWindow;
  for (auto& [key, entry] : dedups_) {
    if (entry.job != job->id || entry.window_end <= now_) continue;
    entry.expires = std::exchange(entry.window_end, LogTime());
    return;
  }
  std::erase_if(dedups_, [job](const auto& entry) { return entry.second.job == job->id; });
}

void Oracle::SpendKey(Job* job) {
  if (job->key_scope == DedupScope::kWaiting) FreeKey(job);
}

bool Oracle::IsKeyTaken(const DedupRecord& entry, const QueueRecord& queue) const {
  const LogTime end = entry.window_end == LogTime() ? entry.expires : entry.window_end;
  return end == LogTime::Never() || (end > now_ && entry.job >= queue.keys_from);
}

std::vector<Job*> Oracle::EarlierNamesakes(QueueId queue, const std::string& key) {
  std::map<JobId, PurgedMember*> all;
  for (const auto& [place, entry] : dedups_) {
    if (entry.queue == queue && entry.key == key && place.second != key) all[entry.job] = nullptr;
  }
  for (PurgedMember& member : purged_members_) {
    if (IsNamedByKey(member.job) && member.key.queue == queue && member.key.key == key)
      all[member.job.id] = &member;
  }
  std::vector<Job*> jobs;
  for (const auto& [id, purged] : all) {
    if (purged != nullptr) {
      CollectPurged(purged);
    } else if (Job* const job = Refreshed(id)) {
      jobs.push_back(job);
    }
  }
  return jobs;
}

std::optional<ItemOutcome> Oracle::Repeat(const JobSpec& spec, const QueueRecord& queue,
                                          BatchId batch, const Job** replaced) {
  if (spec.dedup_key.empty()) return std::nullopt;
  const auto key = std::pair(queue.id, std::string(spec.dedup_key));
  const DedupRecord entry = dedups_.contains(key) ? dedups_[key] : DedupRecord();
  const bool names = entry.window_end != LogTime();
  const bool replaces = spec.on_repeat == OnRepeat::kReplace;
  const bool by_name = replaces && spec.dedup_scope == DedupScope::kNaming;
  const bool needs_job = replaces || spec.keep_seconds != 0 || IsStrict(batch) ||
                         (entry.expires == LogTime::Never() && !names);
  bool is_taken = IsKeyTaken(entry, queue);
  Job* last = (is_taken ? needs_job : names) ? Refreshed(entry.job) : nullptr;
  if (!dedups_.contains(key)) last = nullptr;  // it has just lost its unique key
  if (!is_taken && last == nullptr) dedups_.erase(key);
  if (!dedups_.contains(key) || (last != nullptr && HoldsKeyInReserve(*last))) is_taken = false;
  if (last != nullptr && (AwaitsCleanupWithKey(*last) || IsBuriedWithKey(*last))) is_taken = false;

  const Job* newest = last;
  if (by_name && last == nullptr) {
    for (const Job* const job : EarlierNamesakes(queue.id, key.second)) newest = job;
  }
  if (replaces && (is_taken || by_name) && newest != nullptr && !IsInWorkflow(*newest) &&
      (newest->state == JobState::kReady || newest->state == JobState::kDelayed)) {
    if (!is_taken) Use("replace after the window");
    *replaced = newest;
    return std::nullopt;
  }
  if (!is_taken || (by_name && spec.dedup_window == LogDuration() &&
                    (last == nullptr || last->kin.depth == 0))) {
    if (names && last != nullptr) EarlierNamesakes(queue.id, key.second);
    return std::nullopt;
  }
  ItemOutcome item;
  item.job = entry.job;
  item.deduplicated = true;
  if (last == nullptr) return item;
  item.state = last->state;
  item.state_known = true;
  item = JoinBatch(batch, item);
  if (item.code == OutcomeCode::kOk && last->keep_seconds < spec.keep_seconds)
    last->keep_seconds = spec.keep_seconds;
  return item;
}

Job* Oracle::EndedHolderOf(const JobSpec& spec, const QueueRecord& queue) {
  const auto found = ended_keys_.find({queue.name, std::string(spec.dedup_key)});
  if (spec.dedup_scope != DedupScope::kDone || found == ended_keys_.end()) return nullptr;
  const JobId id = found->second;
  Job* job = untold_.contains(id) ? &untold_.at(id).first : nullptr;
  if (travel_.entries.contains(id)) job = &travel_.entries.at(id);
  return job != nullptr && HoldsKey(*job) ? job : nullptr;
}

void Oracle::TakeKey(const JobSpec& spec, const QueueRecord& queue, Job* job) {
  if (Job* const ended = EndedHolderOf(spec, queue)) ended->key_scope = DedupScope::kWindow;
  const std::string name(spec.dedup_key);
  const auto key = std::pair(queue.id, name);
  const DedupRecord old = dedups_[key];
  if (old.window_end != LogTime()) {
    Use("earlier job keeps its name");
    dedups_[{queue.id, "\xfe" + std::to_string(old.job.value())}] = {queue.id, name, old.job,
                                                                     LogTime::Never()};
    std::set<JobId> earlier;
    for (const auto& [place, entry] : dedups_) {
      if (entry.queue == queue.id && entry.key == name) earlier.insert(entry.job);
    }
    if (earlier.size() > 7) FreeKey(Find(*earlier.begin()));
  } else if (old.expires == LogTime::Never()) {
    Job* const owner = Find(old.job);
    if (IsBuriedWithKey(*owner) &&
        (owner->flow.has_on_abort == 0 || StaysBuried(*owner, queue.options))) {
      Use("new job takes a buried workflow's key");
      JobSpec displaced;
      displaced.dedup_key = name;
      displaced.dedup_scope = DedupScope::kDone;
      const std::string parked = ParkedKey(old.job, displaced);
      dedups_[{queue.id, parked}] = {queue.id, parked, old.job, LogTime::Never()};
    } else {
      FreeKey(owner);
    }
  }
  dedups_.erase(key);
  const LogTime end =
      now_ + (spec.dedup_window > LogDuration() ? spec.dedup_window : queue.options.dedup_window);
  const bool names = spec.dedup_scope == DedupScope::kNaming;
  if (spec.dedup_scope == DedupScope::kWindow) {
    dedups_[key] = {queue.id, name, job->id, end};
  } else if (names || !spec.buried) {
    job->key_scope = spec.dedup_scope;
    dedups_[key] = {queue.id, name, job->id, LogTime::Never(), names ? end : LogTime()};
  }
}

void Oracle::RegainKey(JobId id) {
  Job* const job = Find(id);
  const auto held = std::ranges::find_if(dedups_, [id](const auto& entry) {
    return entry.second.job == id && entry.second.key.starts_with(kParkedKeyMark);
  });
  if (job == nullptr || held == dedups_.end()) return;
  const auto parked = held->first;
  const JobSpec spec = SpecOfParkedKey(parked.second);
  const QueueRecord& queue = *QueueOf(*job);
  const Job* replaced = nullptr;
  Repeat(spec, queue, BatchId(), &replaced);
  if (dedups_.contains({queue.id, std::string(spec.dedup_key)})) return;
  dedups_.erase(parked);
  TakeKey(spec, queue, job);
}

}  // namespace holdfast
