#include "server/engine/shard/overlay/flush_batch.h"

#include <algorithm>
#include <cstdint>
#include <map>
#include <optional>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "base/check.h"
#include "base/coding.h"
#include "base/mutant.h"
#include "queue/model/job.h"
#include "server/engine/codec/group_codec.h"
#include "server/engine/codec/place_codec.h"
#include "server/engine/codec/row_keys.h"

namespace holdfast {
namespace {

// The changes of kIndex, gathered by set, so that they come out in key order after sorting small
// numbers instead of long keys.
class IndexChanges {
 public:
  explicit IndexChanges(ShardId shard) : shard_(shard) {}

  void Put(const SetRef& set, std::string_view dedup_key, const DirtyDedup& dirty) {
    ChangesOf(set).push_back(
        {dirty.place, dedup_key, dirty.window_end.micros(), false, false, dirty.note});
  }
  void Put(const SetRef& set, SetKey place, GroupId group) {
    ChangesOf(set).push_back({place, {}, group.value(), false, true});
  }
  void Put(const SetRef& set, SetKey place, JobId job) {
    ChangesOf(set).push_back({place, {}, job.value(), false});
  }
  void Delete(const SetRef& set, SetKey place) { ChangesOf(set).push_back({place, {}, {}, true}); }

  void AddTo(StateBatch* batch) {
    std::string key;
    for (auto& [prefix, changes] : sets_) {
      // The turn that one group has left may be another's now, and a job's key may have become an
      // alias. So the delete comes first.
      const auto before = [](const Change& a, const Change& b) {
        return a.place != b.place ? a.place < b.place : a.is_delete && !b.is_delete;
      };
      if (!std::is_sorted(changes.begin(), changes.end(), before)) {
        std::sort(changes.begin(), changes.end(), before);
      }
      for (const Change& change : changes) {
        key = prefix;
        PutBigEndian64(&key, change.place.key);
        PutBigEndian64(&key, change.place.id);
        if (change.is_delete) {
          batch->Delete(Table::kIndex, key);
        } else if (change.is_group) {
          batch->Put(Table::kIndex, key, EncodeGroupIdRow(GroupId(change.member)));
        } else if (change.dedup_key.empty()) {
          batch->Put(Table::kIndex, key, EncodeJobIndexRow(change.place, JobId(change.member)));
        } else {
          batch->Put(Table::kIndex, key,
                     EncodeDedupIndexRow(change.dedup_key, LogTime::FromMicros(change.member),
                                         change.note));
        }
      }
    }
  }

 private:
  struct Change {
    SetKey place;
    std::string_view dedup_key;
    uint64_t member;  // the id of a job or a group, or the end of a key's window
    bool is_delete;
    bool is_group = false;
    KeyNote note = {};
  };
  struct Recent {
    SetRef set;
    std::vector<Change>* changes = nullptr;
  };

  std::vector<Change>& ChangesOf(const SetRef& set) {
    // Neighbours are mostly of the same few sets: one remembered of each kind.
    Recent& recent = recent_[static_cast<size_t>(set.kind)];
    if (recent.changes == nullptr || recent.set != set) {
      recent = {set, &sets_[IndexPrefix(shard_, set)]};
    }
    return *recent.changes;
  }

  const ShardId shard_;
  std::map<std::string, std::vector<Change>> sets_;  // by the set's prefix of keys
  Recent recent_[kSetKinds];
};

bool Has(const IndexPlaces& places, const IndexPlace& place) {
  return std::find(places.begin(), places.end(), place) != places.end();
}

void AddJob(const Generation& generation, JobId id, const DirtyJob& dirty, IndexChanges* index,
            StateBatch* batch) {
  const std::string key = JobRowKey(generation.shard(), id);
  const IndexPlaces start =
      dirty.start == nullptr ? IndexPlaces() : IndexPlacesOf(id, *dirty.start);
  if (dirty.row == nullptr) {
    batch->Delete(Table::kJob, key);
    batch->Delete(Table::kPayload, key);
    for (const IndexPlace& place : start) index->Delete(place.set, place.key);
    return;
  }
  const absl::StatusOr<Job> job = DecodeJobRow(id, dirty.row_bytes());
  CHECK(job.ok());
  batch->PutReference(Table::kJob, key, dirty.row_bytes());
  if (!dirty.payload.none()) {
    CHECK_EQ(dirty.payload.size, job->payload_size_bytes);
    batch->PutReference(Table::kPayload, key, generation.PayloadOf(dirty));
  } else {
    // A job must not become durable without its payload.
    CHECK(dirty.start != nullptr || job->payload_size_bytes == 0);
  }
  const IndexPlaces now = IndexPlacesOf(id, PlacesOf(*job));
  for (const IndexPlace& place : start) {
    if (!Has(now, place)) index->Delete(place.set, place.key);
  }
  for (const IndexPlace& place : now) {
    if (!Has(start, place)) index->Put(place.set, place.key, id);
  }
}

// Puts each note right after its job's payload, so that the batch needs no sorting.
void AddJobsAndNotes(const Generation& generation, IndexChanges* index, StateBatch* batch) {
  std::vector<std::pair<JobId, std::string_view>> notes;
  if (!MutantIs(Mutant::kNotesNotFlushed)) {
    generation.ForEachNote([&](JobId id, std::string_view row) { notes.emplace_back(id, row); });
  }
  auto next = notes.begin();
  const auto add_notes_before = [&](JobId end) {
    for (; next != notes.end() && next->first < end; ++next) {
      const std::string key = NoteRowKey(generation.shard(), next->first);
      if (next->second.empty()) {
        batch->Delete(Table::kPayload, key);
      } else {
        batch->PutReference(Table::kPayload, key, next->second);
      }
    }
  };
  generation.ForEachJob([&](JobId id, const DirtyJob& dirty) {
    add_notes_before(id);
    AddJob(generation, id, dirty, index, batch);
  });
  add_notes_before(JobId(UINT64_MAX));
}

void AddDedup(const Generation& generation, std::string_view whole_key, const DirtyDedup& dirty,
              IndexChanges* index, StateBatch* batch) {
  ByteReader in(whole_key);
  uint64_t queue_value = 0;
  std::string_view dedup_key;
  CHECK(in.BigEndian64(&queue_value) && in.Skip(in.remaining(), &dedup_key));
  const QueueId queue(queue_value);
  const SetRef set = {SetKind::kDedup, queue, 0, Holder()};
  const std::string key = DedupRowKey(generation.shard(), queue, dedup_key);
  if (dirty.at_start && !(dirty.present && dirty.place == dirty.start)) {
    index->Delete(set, dirty.start);
  }
  if (!dirty.present) return batch->Delete(Table::kMeta, key);
  index->Put(set, dedup_key, dirty);
  const DedupRecord record = {queue,
                              std::string(dedup_key),
                              JobId(dirty.place.id),
                              LogTime::FromMicros(dirty.place.key),
                              dirty.window_end,
                              dirty.note};
  batch->Put(Table::kMeta, key, EncodeDedupRow(record));
}

void AddGroups(const Generation& generation, IndexChanges* index, StateBatch* batch) {
  const ShardId shard = generation.shard();
  for (const auto& [id, dirty] : generation.groups().by_id()) {
    const bool is_gone = dirty.row.empty();
    const IndexPlaces start =
        dirty.start ? IndexPlacesOf(id, dirty.queue, *dirty.start) : IndexPlaces();
    const IndexPlaces now = is_gone ? IndexPlaces() : IndexPlacesOf(id, dirty.queue, dirty.places);
    for (const IndexPlace& place : start) {
      if (!Has(now, place)) index->Delete(place.set, place.key);
    }
    for (const IndexPlace& place : now) {
      if (!Has(start, place)) index->Put(place.set, place.key, id);
    }
    const std::string key = GroupRowKey(shard, id);
    is_gone ? batch->Delete(Table::kMeta, key) : batch->PutReference(Table::kMeta, key, dirty.row);
  }
  for (const auto& [name, dirty] : generation.groups().by_name()) {
    const std::string key = GroupNameKey(shard, name.first, name.second);
    if (dirty.group == GroupId()) {
      batch->Delete(Table::kMeta, key);
    } else {
      batch->Put(Table::kMeta, key, EncodeGroupIdRow(dirty.group));
    }
  }
}

void AddMeta(const Generation& generation, const AppliedRow& applied, StateBatch* batch) {
  const ShardId shard = generation.shard();
  batch->Put(Table::kMeta, LayoutKey(shard), EncodeLayoutRow(kLayoutVersion));
  batch->Put(Table::kMeta, AppliedKey(shard), EncodeAppliedRow(applied));
  if (applied.first_parts == "") {
    batch->Delete(Table::kMeta, FirstPartsKey(shard));
  } else if (applied.first_parts.has_value()) {
    batch->Put(Table::kMeta, FirstPartsKey(shard), *applied.first_parts);
  }
  if (const std::optional<GlobalsRow>& globals = generation.globals(); globals.has_value()) {
    batch->Put(Table::kMeta, SmallRowKeyBytes(shard, GlobalsKey()), EncodeSmallRow(*globals));
  }
  generation.requests().AddTo(shard, batch);
  for (const auto& [key, row] : generation.rows()) {
    if (MutantIs(Mutant::kFailuresNotFlushed) &&
        key >= MetaRange(shard, MetaKind::kFailure).begin) {
      continue;
    }
    if (row.has_value()) {
      batch->Put(Table::kMeta, key, *row);
    } else {
      batch->Delete(Table::kMeta, key);
    }
  }
  for (const auto& [id, record] : generation.queues()) {
    const std::string key = QueueRowKey(shard, id);
    if (record != nullptr) {
      batch->Put(Table::kMeta, key, EncodeQueueRow(*record));
    } else {
      batch->Delete(Table::kMeta, key);
    }
  }
}

}  // namespace

void AddToBatch(const Generation& generation, const AppliedRow& applied, StateBatch* batch) {
  IndexChanges index(generation.shard());
  AddMeta(generation, applied, batch);
  for (const auto& [key, dirty] : generation.dedups()) {
    AddDedup(generation, key, dirty, &index, batch);
  }
  AddGroups(generation, &index, batch);
  if (!MutantIs(Mutant::kStepsNotInSnapshot)) generation.steps().AddTo(generation.shard(), batch);
  AddJobsAndNotes(generation, &index, batch);
  index.AddTo(batch);
}

}  // namespace holdfast
