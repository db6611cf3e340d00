#include "queue/tables/dedup_table.h"

#include "base/check.h"

namespace holdfast {
namespace {

// A restored job can have a second entry, for its restore key. The map has that under a number
// that no job has, so all other entries keep their short keys.
JobId SecondSlotOf(JobId job) { return JobId(~job.value()); }

}  // namespace

DedupTable DedupTable::Cold(uint64_t members) {
  DedupTable table;
  table.order_ = PagedSet::Cold(members);
  return table;
}

DedupTable::Item* DedupTable::Find(std::string_view key) {
  const auto it = by_key_.find(key);
  return it == by_key_.end() ? nullptr : &*it;
}

const DedupTable::Item* DedupTable::Find(std::string_view key) const {
  const auto it = by_key_.find(key);
  return it == by_key_.end() ? nullptr : &*it;
}

const DedupTable::Item& DedupTable::At(SetKey place) const {
  auto it = by_job_.find(JobId(place.id));
  if (it == by_job_.end() || PlaceOf(it->second->second) != place) {
    it = by_job_.find(SecondSlotOf(JobId(place.id)));
  }
  CHECK(it != by_job_.end());
  return *it->second;
}

void DedupTable::Insert(std::string_view key, const Entry& entry) {
  const auto [it, inserted] = by_key_.emplace(std::string(key), entry);
  CHECK(inserted);
  const bool has_slot = by_job_.emplace(entry.job, &*it).second ||
                        by_job_.emplace(SecondSlotOf(entry.job), &*it).second;
  CHECK(has_slot);
}

SetKey DedupTable::Erase(std::string_view key) {
  const auto it = by_key_.find(key);
  CHECK(it != by_key_.end());
  const SetKey place = PlaceOf(it->second);
  const auto first = by_job_.find(it->second.job);
  if (first != by_job_.end() && first->second == &*it) {
    by_job_.erase(first);
  } else {
    by_job_.erase(SecondSlotOf(it->second.job));
  }
  by_key_.erase(it);
  return place;
}

void DedupTable::Add(std::string_view key, JobId job, LogTime expires, LogTime window_end,
                     KeyNote note) {
  const Entry entry{job, expires, window_end, note, true};
  Insert(key, entry);
  order_.Add(PlaceOf(entry));
}

void DedupTable::Load(const DedupRecord& record) {
  const Entry entry{record.job, record.expires, record.window_end, record.note, false};
  Insert(record.key, entry);
  order_.Load(PlaceOf(entry));
}

void DedupTable::Remove(std::string_view key) { order_.Remove(Erase(key)); }

void DedupTable::Evict(std::string_view key) { order_.Evict(Erase(key)); }

}  // namespace holdfast
