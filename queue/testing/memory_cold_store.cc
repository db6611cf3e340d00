#include "queue/testing/memory_cold_store.h"

#include <algorithm>
#include <tuple>

#include "base/check.h"
#include "base/coding.h"
#include "queue/tables/outbox.h"

namespace holdfast {
namespace {

// Bytes that tell small rows apart.
std::string RowBytes(const SmallRowKey& key) {
  std::string bytes;
  PutFixed8(&bytes, static_cast<uint8_t>(key.index()));
  const auto put_holder = [&bytes](const Holder& holder) {
    PutBigEndian64(&bytes, holder.node.value());
    PutBigEndian64(&bytes, holder.incarnation);
    PutBigEndian64(&bytes, holder.n);
  };
  if (const auto* holder = std::get_if<HolderKey>(&key)) {
    put_holder(holder->holder);
  } else if (const auto* floor = std::get_if<NodeFloorKey>(&key)) {
    PutBigEndian64(&bytes, floor->node.value());
  } else if (const auto* request = std::get_if<RequestKey>(&key)) {
    PutBigEndian64(&bytes, request->expires.micros());
    PutBigEndian64(&bytes, request->digest_high);
    PutBigEndian64(&bytes, request->digest_low);
  } else if (const auto* session = std::get_if<SessionKey>(&key)) {
    PutBigEndian64(&bytes, session->session.value());
  } else if (const auto* outcome = std::get_if<SessionOutcomeKey>(&key)) {
    PutBigEndian64(&bytes, outcome->session.value());
    PutBigEndian64(&bytes, outcome->sequence);
  } else if (const auto* grave = std::get_if<GraveKey>(&key)) {
    PutFixed8(&bytes, static_cast<uint8_t>(grave->set.kind));
    PutBigEndian64(&bytes, grave->set.queue.value());
    PutBigEndian32(&bytes, grave->set.epoch);
    put_holder(grave->set.holder);
  } else if (const auto* entry = std::get_if<CatalogKey>(&key)) {
    bytes += entry->key;
  } else if (const auto* schedule = std::get_if<ScheduleKey>(&key)) {
    PutBytes(&bytes, schedule->queue);
    bytes += schedule->name;
  } else if (const auto* channel = std::get_if<ChannelKey>(&key)) {
    PutBigEndian64(&bytes, channel->peer.value());
  } else if (const auto* batch = std::get_if<BatchKey>(&key)) {
    PutBigEndian64(&bytes, batch->batch.value());
  }
  return bytes;
}

// Ttl sets are kept by queue alone: a job's places do not tell a ttl epoch.
SetRef Stored(SetRef set) {
  if (set.kind == SetKind::kTtl) set.epoch = 0;
  return set;
}

std::vector<std::pair<SetRef, SetKey>> IndexEntries(const Job& job) {
  const JobPlaces places = PlacesOf(job);
  std::vector<std::pair<SetRef, SetKey>> entries;
  SetRef state;
  state.kind = static_cast<SetKind>(places.state);
  state.queue = places.queue;
  state.epoch = places.epoch;
  entries.emplace_back(state, places.state_key);
  if (places.expires != LogTime::Never()) {
    SetRef ttl;
    ttl.kind = SetKind::kTtl;
    ttl.queue = places.queue;
    entries.emplace_back(ttl, SetKey{places.expires.micros(), job.id.value()});
  }
  if (!places.holder.none()) {
    SetRef held;
    held.kind = SetKind::kHeld;
    held.holder = places.holder;
    entries.emplace_back(held, SetKey{0, job.id.value()});
  }
  if (places.batch != BatchId()) {
    entries.emplace_back(SetRef{.kind = SetKind::kBatch, .batch = places.batch},
                         SetKey{0, job.id.value()});
  }
  if (!HasGroup(job)) return entries;
  SetRef of_group = state;
  of_group.kind = GroupSetKindOf(job.state);
  of_group.group = job.group;
  entries.emplace_back(of_group, places.state_key);
  of_group.kind = SetKind::kGroupRetries;
  if (places.is_retry) entries.emplace_back(of_group, places.state_key);
  return entries;
}

// nullopt: the group is no member of the set.
std::optional<SetKey> PlaceIn(const SetRef& set, const GroupRecord& group) {
  const GroupPlaces& places = group.places;
  if (group.queue != set.queue) return std::nullopt;
  if (set.kind == SetKind::kGroups) return SetKey{places.review, group.id.value()};
  if (set.kind == SetKind::kTurns && places.has_turn() && places.epoch == set.epoch)
    return places.turn;
  if (set.kind != SetKind::kGroupWakes || places.wake == LogTime::Never()) return std::nullopt;
  return SetKey{places.wake.micros(), group.id.value()};
}

template <class Map, class Key>
const typename Map::mapped_type* FindIn(const Map& map, const Key& key) {
  const auto it = map.find(key);
  return it == map.end() ? nullptr : &it->second;
}

template <class Changes, class Rows>
void OverwriteRows(const Changes& changes, Rows* rows) {
  for (const auto& [key, row] : changes) {
    rows->erase(key);
    if (row.has_value()) rows->emplace(key, *row);
  }
}

}  // namespace

// --- What changed.

void MemoryColdStore::JobChanged(JobId id, const JobPlaces* before, const Job* after) {
  CHECK(before != nullptr || after != nullptr);
  const Job* known = FindJob(id);
  CHECK_EQ(known != nullptr, before != nullptr);
  if (known != nullptr) CHECK(PlacesOf(*known) == *before);
  if (after != nullptr) CHECK_EQ(after->id, id);
  active_.jobs[id] = after == nullptr ? std::nullopt : std::optional<Job>(*after);
}

void MemoryColdStore::FailureChanged(JobId id, uint32_t slot, const FailureRecord* after) {
  if (after == nullptr) CHECK(FindJob(id) == nullptr);
  active_.failures[{id, slot}] = after == nullptr ? std::nullopt : std::optional(*after);
}

void MemoryColdStore::NoteChanged(JobId id, const JobNote* after) {
  CHECK(after != nullptr || HasNote(id));
  active_.notes[id] = after == nullptr ? std::nullopt : std::optional(*after);
}

void MemoryColdStore::StepAdded(JobId id, uint32_t number, const StepRow& row) {
  CHECK(!HasStep(id, number) && (number == 0 || HasStep(id, number - 1)));
  active_.steps[{id, number}] = row;
}

void MemoryColdStore::StepsGone(JobId id, uint32_t count) {
  CHECK(HasStep(id, count - 1) && !HasStep(id, count));
  for (uint32_t number = 0; number < count; ++number) active_.steps[{id, number}] = std::nullopt;
}

void MemoryColdStore::QueueChanged(QueueId id, const QueueRecord* after) {
  if (after != nullptr) CHECK_EQ(after->id, id);
  active_.queues[id] = after == nullptr ? std::nullopt : std::optional<QueueRecord>(*after);
}

void MemoryColdStore::DedupChanged(QueueId queue, std::string_view key, const DedupRecord* before,
                                   const DedupRecord* after) {
  CHECK(before != nullptr || after != nullptr);
  const DedupKey dedup_key(queue, std::string(key));
  const DedupRecord* known = FindDedup(dedup_key);
  CHECK_EQ(known != nullptr, before != nullptr);
  if (known != nullptr) {
    CHECK_EQ(known->job, before->job);
    CHECK_EQ(known->expires, before->expires);
  }
  active_.dedups[dedup_key] = after == nullptr ? std::nullopt : std::optional<DedupRecord>(*after);
}

void MemoryColdStore::GroupChanged(const GroupRecord& group, const GroupPlaces* before,
                                   bool exists) {
  const GroupRecord* known = FindGroup(group.id);
  CHECK_EQ(known != nullptr, before != nullptr);
  CHECK(before == nullptr ? exists : known->places == *before);
  active_.groups[group.id] = exists ? std::optional(group) : std::nullopt;
}

void MemoryColdStore::RowChanged(const SmallRowKey& key, const SmallRow* after) {
  if (after != nullptr) CHECK_EQ(after->index(), key.index());
  active_.rows[RowBytes(key)] = {key,
                                 after == nullptr ? std::nullopt : std::optional<SmallRow>(*after)};
}

// --- Reading.

const Job* MemoryColdStore::FindJob(JobId id) const {
  for (const Layer* layer : {&active_, &frozen_}) {
    if (const auto* change = FindIn(layer->jobs, id)) {
      return change->has_value() ? &**change : nullptr;
    }
  }
  return FindIn(jobs_, id);
}

std::vector<Job> MemoryColdStore::Jobs() const {
  std::map<JobId, std::optional<Job>> latest(jobs_.begin(), jobs_.end());
  for (const Layer* layer : {&frozen_, &active_}) {
    for (const auto& [id, job] : layer->jobs) latest[id] = job;
  }
  std::vector<Job> jobs;
  for (const auto& [id, job] : latest) {
    if (job.has_value()) jobs.push_back(*job);
  }
  return jobs;
}

std::vector<FailureRecord> MemoryColdStore::Failures(JobId id) const {
  std::vector<FailureRecord> records;
  for (uint32_t slot = 0; slot < kFailureSlots; ++slot) {
    for (const Slots* layer : {&active_.failures, &frozen_.failures, &failures_}) {
      const auto* row = FindIn(*layer, std::pair(id, slot));
      if (row == nullptr) continue;
      if (row->has_value()) records.push_back(**row);
      break;
    }
  }
  std::sort(records.begin(), records.end(),
            [](const auto& a, const auto& b) { return a.number < b.number; });
  return records;
}

bool MemoryColdStore::HasNote(JobId id) const {
  for (const Layer* layer : {&active_, &frozen_}) {
    if (const auto* change = FindIn(layer->notes, id)) return change->has_value();
  }
  return notes_.contains(id);
}

std::map<JobId, JobNote> MemoryColdStore::Notes() const {
  std::map<JobId, JobNote> latest = notes_;
  for (const Layer* layer : {&frozen_, &active_}) OverwriteRows(layer->notes, &latest);
  return latest;
}

bool MemoryColdStore::HasStep(JobId id, uint32_t number) const {
  for (const Layer* layer : {&active_, &frozen_}) {
    if (const auto* change = FindIn(layer->steps, std::pair(id, number)))
      return change->has_value();
  }
  return steps_.contains({id, number});
}

NumberedSteps MemoryColdStore::Steps() const {
  NumberedSteps latest = steps_;
  for (const Layer* layer : {&frozen_, &active_}) OverwriteRows(layer->steps, &latest);
  return latest;
}

const DedupRecord* MemoryColdStore::FindDedup(const DedupKey& key) const {
  for (const Layer* layer : {&active_, &frozen_}) {
    if (const auto* change = FindIn(layer->dedups, key)) {
      return change->has_value() ? &**change : nullptr;
    }
  }
  return FindIn(dedups_, key);
}

const GroupRecord* MemoryColdStore::FindGroup(GroupId id) const {
  for (const Layer* layer : {&active_, &frozen_}) {
    if (const auto* change = FindIn(layer->groups, id))
      return change->has_value() ? &**change : nullptr;
  }
  return FindIn(groups_, id);
}

std::map<GroupId, GroupRecord> MemoryColdStore::Groups() const {
  std::map<GroupId, GroupRecord> latest = groups_;
  for (const Layer* layer : {&frozen_, &active_}) {
    for (const auto& [id, group] : layer->groups) {
      latest.erase(id);
      if (group.has_value()) latest[id] = *group;
    }
  }
  return latest;
}

TravelState MemoryColdStore::Travels() const {
  Layer latest;
  latest.queues.insert(queues_.begin(), queues_.end());
  latest.rows.insert(rows_.begin(), rows_.end());
  for (const Layer* layer : {&frozen_, &active_}) {
    for (const auto& [id, queue] : layer->queues) latest.queues[id] = queue;
    for (const auto& [bytes, row] : layer->rows) latest.rows[bytes] = row;
  }
  TravelState state;
  for (const auto& [id, queue] : latest.queues) {
    if (!queue.has_value() || queue->lane.empty()) continue;
    const LaneEnds ends = ParseLaneName(queue->name).value_or(LaneEnds());
    state.lanes[id] = {id, std::string(ends.target), std::string(ends.source), *queue->lane,
                       queue->held_until};
    if (queue->held_until != LogTime()) state.lanes[id].fence = queue->flow->fence;
  }
  for (const auto& [bytes, entry] : latest.rows) {
    const auto& [key, row] = entry;
    if (!row.has_value()) continue;
    if (const auto* channel = std::get_if<ChannelKey>(&key)) {
      state.channels[channel->peer] = std::get<ChannelRow>(*row);
    } else if (const auto* batch = std::get_if<BatchKey>(&key)) {
      state.batches[batch->batch] = std::get<BatchRow>(*row);
    } else if (std::holds_alternative<OutboxKey>(key)) {
      state.outbox = std::get<OutboxRow>(*row);
    }
  }
  for (const Job& job : Jobs()) {
    if (IsOutboxEntry(job)) state.entries[job.id] = job;
  }
  return state;
}

void MemoryColdStore::AddGroup(GroupId id, Loaded* loaded) const {
  if (active_.groups.contains(id) || frozen_.groups.contains(id)) return;
  if (const GroupRecord* group = FindIn(groups_, id)) loaded->groups.push_back(*group);
}

void MemoryColdStore::ScanGroups(const Needs::Scan& scan, size_t visits_max, Loaded* loaded) const {
  std::map<SetKey, GroupId> members;
  for (const auto& [id, group] : groups_) {
    const std::optional<SetKey> place = PlaceIn(scan.set, group);
    if (place.has_value() && *place >= scan.from) CHECK(members.emplace(*place, id).second);
  }
  Loaded::Scan& found = loaded->scans.emplace_back();
  found.set = scan.set;
  found.from = scan.from;
  size_t visits = std::min(scan.limit, visits_max);
  found.exhausted = members.size() <= visits;
  for (auto it = members.begin(); it != members.end() && visits > 0; ++it, --visits) {
    found.last = it->first;
    AddGroup(it->second, loaded);
  }
}

Loaded::Scan MemoryColdStore::ScanJobs(const Needs::Scan& scan, size_t visits_max) const {
  Loaded::Scan found;
  found.set = scan.set;
  found.from = scan.from;
  found.exhausted = true;
  const auto* members = FindIn(sets_, Stored(scan.set));
  if (members == nullptr) return found;
  size_t visits = 0;
  for (auto it = members->lower_bound(scan.from); it != members->end(); ++it) {
    if (found.jobs.size() >= scan.limit || visits >= visits_max) {
      found.exhausted = false;
      break;
    }
    ++visits;
    found.last = it->first;
    if (IsUnflushed(it->second)) continue;
    found.jobs.push_back(jobs_.at(it->second));
  }
  return found;
}

Loaded::Scan MemoryColdStore::ScanDedups(const Needs::Scan& scan, size_t visits_max) const {
  Loaded::Scan found;
  found.set = scan.set;
  found.from = scan.from;
  found.exhausted = true;
  const auto* members = FindIn(dedup_sets_, scan.set.queue);
  if (members == nullptr) return found;
  size_t visits = 0;
  for (auto it = members->lower_bound(scan.from); it != members->end(); ++it) {
    if (found.dedups.size() >= scan.limit || visits >= visits_max) {
      found.exhausted = false;
      break;
    }
    ++visits;
    found.last = it->first;
    const DedupKey key(scan.set.queue, it->second);
    if (IsUnflushed(key)) continue;
    found.dedups.push_back(dedups_.at(key));
  }
  return found;
}

Loaded MemoryColdStore::Fetch(const Needs& needs, size_t visits_max) const {
  Loaded loaded;
  for (const JobId id : needs.jobs) {
    const Job* latest = FindJob(id);
    if (latest == nullptr) {
      loaded.absent_jobs.push_back(id);
    } else if (!IsUnflushed(id)) {
      loaded.jobs.push_back(*latest);
    }
  }
  for (const Needs::Dedup& need : needs.dedups) {
    const DedupKey key(need.queue, need.key);
    const DedupRecord* latest = FindDedup(key);
    if (latest != nullptr && IsUnflushed(key)) continue;
    Loaded::Dedup dedup{need.queue, need.key, latest != nullptr, {}};
    if (latest != nullptr) dedup.record = *latest;
    loaded.dedups.push_back(std::move(dedup));
  }
  for (const Needs::Scan& scan : needs.scans) {
    CHECK_GT(scan.limit, 0u);
    if (HasGroups(scan.set.kind)) {
      ScanGroups(scan, visits_max, &loaded);
      continue;
    }
    loaded.scans.push_back(scan.set.kind == SetKind::kDedup ? ScanDedups(scan, visits_max)
                                                            : ScanJobs(scan, visits_max));
  }
  AddKeysOf(loaded.jobs, &loaded.job_keys);
  for (const Loaded::Scan& scan : loaded.scans) AddKeysOf(scan.jobs, &loaded.job_keys);
  for (const Job& job : loaded.jobs) AddGroup(job.group, &loaded);
  for (const Loaded::Scan& scan : loaded.scans) {
    for (const Job& job : scan.jobs) AddGroup(job.group, &loaded);
  }
  for (const auto& [queue, name] : needs.groups) {
    GroupId found;
    for (const auto& [id, group] : Groups()) {
      if (group.queue == queue && group.name == name) found = id;
    }
    loaded.group_names.push_back({queue, name, found});
    AddGroup(found, &loaded);
  }
  return loaded;
}

void MemoryColdStore::AddKeysOf(const std::vector<Job>& jobs,
                                std::vector<DedupRecord>* keys) const {
  for (const Job& job : jobs) {
    if (!HoldsKey(job) || !dedup_sets_.contains(job.queue)) continue;
    const std::string* name = FindIn(dedup_sets_.at(job.queue), KeyPlaceOf(job.id));
    if (name == nullptr) continue;
    const DedupKey key(job.queue, *name);
    if (!IsUnflushed(key)) keys->push_back(dedups_.at(key));
  }
}

// --- Flushing.

void MemoryColdStore::StoreJob(JobId id, const std::optional<Job>& job) {
  if (const auto old = jobs_.find(id); old != jobs_.end()) {
    for (const auto& [set, key] : IndexEntries(old->second)) {
      CHECK_EQ(sets_[set].erase(key), 1u);
      if (sets_[set].empty()) sets_.erase(set);
    }
    jobs_.erase(old);
  }
  if (!job.has_value()) return;
  for (const auto& [set, key] : IndexEntries(*job)) CHECK(sets_[set].emplace(key, id).second);
  jobs_[id] = *job;
}

void MemoryColdStore::StoreDedup(const DedupKey& key, const std::optional<DedupRecord>& dedup) {
  const auto place = [](const DedupRecord& record) {
    return SetKey{record.expires.micros(), record.job.value()};
  };
  if (const auto old = dedups_.find(key); old != dedups_.end()) {
    CHECK_EQ(dedup_sets_[key.first].erase(place(old->second)), 1u);
    dedups_.erase(old);
  }
  if (!dedup.has_value()) return;
  CHECK(dedup_sets_[key.first].emplace(place(*dedup), key.second).second);
  dedups_[key] = *dedup;
}

void MemoryColdStore::BeginFlush() {
  CHECK(!in_flight_);
  in_flight_ = true;
  frozen_ = std::exchange(active_, Layer());
}

MemoryColdStore::FlushedIds MemoryColdStore::CompleteFlush() {
  CHECK(in_flight_);
  in_flight_ = false;
  const Layer done = std::exchange(frozen_, Layer());
  FlushedIds flushed;
  for (const auto& [id, job] : done.jobs) {
    StoreJob(id, job);
    if (active_.jobs.count(id) == 0) flushed.jobs.push_back(id);
  }
  for (const auto& [slot, record] : done.failures) failures_[slot] = record;
  OverwriteRows(done.notes, &notes_);
  OverwriteRows(done.steps, &steps_);
  // An alias takes over the place of its key.
  for (const auto& [key, dedup] : done.dedups) StoreDedup(key, std::nullopt);
  for (const auto& [key, dedup] : done.dedups) {
    StoreDedup(key, dedup);
    if (active_.dedups.count(key) == 0) flushed.dedups.push_back({key.first, key.second});
  }
  for (const auto& [id, group] : done.groups) {
    groups_.erase(id);
    if (group.has_value()) groups_[id] = *group;
    if (!active_.groups.contains(id)) flushed.groups.push_back(id);
  }
  for (const auto& [id, queue] : done.queues) {
    queues_.erase(id);
    if (queue.has_value()) queues_[id] = *queue;
  }
  for (const auto& [bytes, row] : done.rows) {
    rows_.erase(bytes);
    if (row.second.has_value()) rows_[bytes] = {row.first, *row.second};
  }
  return flushed;
}

void MemoryColdStore::DropUnflushed() {
  frozen_ = Layer();
  active_ = Layer();
  in_flight_ = false;
}

void MemoryColdStore::RestoreInto(Machine* machine) const {
  for (const auto& [id, queue] : queues_) machine->Restore(queue);
  for (const auto& [bytes, row] : rows_) machine->Restore(row.first, row.second);
}

}  // namespace holdfast
