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
namespace {

// True if the job has not chosen when its key ends, and its queue has not shortened the window.
bool LeavesWindowOpen(const JobSpec& spec, const QueueRecord& queue) {
  return spec.dedup_scope == DedupScope::kNaming && spec.on_repeat == OnRepeat::kKeep &&
         !spec.buried && spec.dedup_window == LogDuration() &&
         queue.options.dedup_window >= LogDuration::Seconds(300);
}

}  // namespace

void Oracle::FreeKey(Job* job) {
  if (job->key_scope == DedupScope::kWindow) return;
  job->key_scope = DedupScope::kWindow;
  for (auto& [key, entry] : dedups_) {
    if (entry.job != job->id || entry.window_end <= now_) continue;
    entry.expires = std::exchange(entry.window_end, LogTime());
    return;
  }
  std::erase_if(dedups_, [job](const auto& entry) { return IsHeldBy(entry.second, job->id); });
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

void Oracle::GiveUpKey(Job* job) {
  if (level_ < FeatureLevel(10) || !IsNamedByKey(*job)) return;
  const auto is_own = [job](const auto& entry) { return IsHeldBy(entry.second, job->id); };
  if (job->reserves > 0) {
    std::ranges::find_if(dedups_, is_own)->second.note.was_cancelled = 1;
    return;
  }
  Use("job that never started frees its key");
  std::erase_if(dedups_, is_own);
  job->key_scope = DedupScope::kWindow;
}

void Oracle::NoteUnfinished(const Job& job) {
  if (level_ < FeatureLevel(10) || !IsNamedByKey(job)) return;
  for (auto& [place, entry] : dedups_) {
    if (!IsHeldBy(entry, job.id) || entry.note.left_unfinished != 0) continue;
    entry.note.SetUnfinished(BatchOf(job));
  }
}

void Oracle::PassKey(const Job& done, const JobSpec& next) {
  const auto entry = dedups_.find({done.queue, std::string(next.dedup_key)});
  if (entry == dedups_.end() || entry->second.job != done.id) return;
  if (next.dedup_scope == DedupScope::kWindow) return;
  const auto content = contents_.find(done.id);
  const bool is_copy = next.payload_digest == done.payload_digest ||
                       (content != contents_.end() && content->second == ContentOf(next));
  if (is_copy && next.delay == LogDuration()) return Use("copy of a job does not get its key");
  Use("follow-up gets its job's key");
  dedups_.erase(entry);
}

std::string Oracle::KeyOf(const Job& job) const {
  for (const auto& [place, entry] : dedups_) {
    if (!IsHeldBy(entry, job.id) || IsChild(job) || IsPending(job)) continue;
    const bool is_parked = entry.key.starts_with(kParkedKeyMark);
    return is_parked ? std::string(SpecOfParkedKey(entry.key).dedup_key) : entry.key;
  }
  return {};
}

const Job* Oracle::RivalOf(const Job& buried) {
  const std::string key = KeyOf(buried);
  const Job* newest = nullptr;
  for (const auto& [place, entry] : dedups_) {
    if (entry.queue != buried.queue || entry.key != key) continue;
    if (entry.expires != LogTime::Never() && !IsKeyTaken(entry, *QueueOf(buried))) continue;
    const Job* const job = Find(entry.job);
    if (job == nullptr || job->state == JobState::kBuried || job->is_cancelled) continue;
    if (!HoldsKeyInReserve(*job) && (newest == nullptr || job->id > newest->id)) newest = job;
  }
  return newest;
}

bool Oracle::WaitsWithSameWork(const Job& job, const JobSpec& spec,
                               const QueueRecord& queue) const {
  if (!outlasting_.contains(job.id) || !LeavesWindowOpen(spec, queue)) return false;
  if (job.reserves > 0 || job.id < queue.keys_from || contents_.at(job.id) != ContentOf(spec)) {
    return false;
  }
  if (job.expires != LogTime::Never()) return false;
  const LogTime latest = now_ + spec.delay + LogDuration::Seconds(5);
  return job.state == JobState::kReady || (job.state == JobState::kDelayed && job.due <= latest);
}

Oracle::KeyHolder Oracle::FindKeyHolder(const JobSpec& spec, const QueueRecord& queue,
                                        bool is_strict) {
  if (spec.dedup_key.empty()) return {};
  const auto key = std::pair(queue.id, std::string(spec.dedup_key));
  // The end of its ttl may free the key.
  if (level_ >= FeatureLevel(10) && dedups_.contains(key) && dedups_[key].window_end != LogTime()) {
    Refreshed(dedups_[key].job);
  }
  const DedupRecord entry = dedups_.contains(key) ? dedups_[key] : DedupRecord();
  const bool names = entry.window_end != LogTime();
  const bool replaces = spec.on_repeat == OnRepeat::kReplace;
  const bool by_name = replaces && spec.dedup_scope == DedupScope::kNaming;
  const bool needs_job = replaces || spec.keep_seconds != 0 || is_strict ||
                         (entry.expires == LogTime::Never() && !names);
  bool is_taken = IsKeyTaken(entry, queue);
  Job* last = (is_taken ? needs_job : names) ? Refreshed(entry.job) : nullptr;
  if (!dedups_.contains(key)) last = nullptr;  // it has just lost its unique key
  if (!is_taken && last == nullptr) dedups_.erase(key);
  if (!dedups_.contains(key) || (last != nullptr && HoldsKeyInReserve(*last))) is_taken = false;
  if (last != nullptr && (AwaitsCleanupWithKey(*last) || IsBuriedWithKey(*last))) is_taken = false;
  if (!is_taken && names && last != nullptr && WaitsWithSameWork(*last, spec, queue)) {
    Use("waiting job outlasts its window");
    return {last->id, last};
  }

  Job* newest = last;
  if (by_name && last == nullptr) {
    for (Job* const job : EarlierNamesakes(queue.id, key.second)) newest = job;
  }
  if (replaces && (is_taken || by_name) && newest != nullptr && !IsInWorkflow(*newest) &&
      (newest->state == JobState::kReady || newest->state == JobState::kDelayed)) {
    if (!is_taken) Use("replace after the window");
    return {.id = newest->id, .job = newest, .is_replaced = true};
  }
  if (!is_taken || (by_name && spec.dedup_window == LogDuration() &&
                    (last == nullptr || last->kin.depth == 0))) {
    if (names && last != nullptr) EarlierNamesakes(queue.id, key.second);
    return {};
  }
  return {.id = entry.job, .job = last, .was_cancelled = entry.note.was_cancelled != 0};
}

std::optional<ItemOutcome> Oracle::Repeat(const JobSpec& spec, const QueueRecord& queue,
                                          const Entry& entry, const Job** replaced) {
  const KeyHolder holder = FindKeyHolder(spec, queue, IsStrict(entry.batch));
  if (holder.is_replaced) *replaced = holder.job;
  if (holder.is_replaced || holder.id == JobId()) return std::nullopt;
  if (holder.was_cancelled && spec.dedup_scope != DedupScope::kWindow &&
      entry.guards.Guards(WarningCause::kDuplicateOfCancelledJob)) {
    Use("guard stops a duplicate of a cancelled job");
    return GuardedItem(WarningCause::kDuplicateOfCancelledJob, holder.id);
  }
  ItemOutcome item;
  item.job = holder.id;
  item.deduplicated = true;
  if (holder.job == nullptr) {
    KeyNote& note = dedups_.at({queue.id, std::string(spec.dedup_key)}).note;
    if (IsStrict(entry.batch) && note.left_unfinished != 0 && note.content != entry.batch.value()) {
      Use("duplicate of an unfinished job fails its batch");
      note.content = entry.batch.value();
      ++FindBatch(entry.batch)->counts.total;
      ++FindBatch(entry.batch)->counts.failed;
    }
    return item;
  }
  item.state = holder.job->state;
  item.state_known = true;
  item = JoinBatch(entry.batch, item);
  if (item.code == OutcomeCode::kOk && holder.job->keep_seconds < spec.keep_seconds)
    holder.job->keep_seconds = spec.keep_seconds;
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

void Oracle::GiveAlias(const DedupRecord& entry) {
  const std::string alias = "\xfe" + std::to_string(entry.job.value());
  dedups_[{entry.queue, alias}] = {entry.queue, entry.key, entry.job, LogTime::Never()};
  std::set<JobId> earlier;
  for (const auto& [place, other] : dedups_) {
    if (other.queue == entry.queue && other.key == entry.key) earlier.insert(other.job);
  }
  if (earlier.size() > 7) FreeKey(Find(*earlier.begin()));
}

void Oracle::TakeKey(const JobSpec& spec, const QueueRecord& queue, Job* job) {
  if (Job* const ended = EndedHolderOf(spec, queue)) ended->key_scope = DedupScope::kWindow;
  const std::string name(spec.dedup_key);
  const auto key = std::pair(queue.id, name);
  const DedupRecord old = dedups_[key];
  if (old.window_end != LogTime()) {
    Use("earlier job keeps its name");
    GiveAlias(old);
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
  LogTime end =
      now_ + (spec.dedup_window > LogDuration() ? spec.dedup_window : queue.options.dedup_window);
  if (spec.or_queue_window) end = std::max(end, now_ + queue.options.dedup_window);
  const bool names = spec.dedup_scope == DedupScope::kNaming;
  if (names && level_ >= FeatureLevel(10)) {
    contents_[job->id] = ContentOf(spec);
    if (LeavesWindowOpen(spec, queue)) outlasting_.insert(job->id);
  }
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
  FindKeyHolder(spec, queue, /*is_strict=*/false);
  const auto taken = dedups_.find({queue.id, std::string(spec.dedup_key)});
  if (taken != dedups_.end()) {
    const Job* const other = Find(taken->second.job);
    if (level_ < FeatureLevel(10) || other == nullptr || !IsBuriedWithKey(*other) ||
        other->flow.has_on_abort != 0) {
      return;
    }
    Use("kicked job takes a buried job's key");
  }
  dedups_.erase(parked);
  TakeKey(spec, queue, job);
}

}  // namespace holdfast
