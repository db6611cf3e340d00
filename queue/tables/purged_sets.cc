#include "queue/tables/purged_sets.h"

#include <utility>

#include "base/check.h"

namespace holdfast {

void PurgedSets::AddJobs(const SetRef& ref, PagedSet jobs) {
  jobs_ += jobs.total();
  sets_[ref].jobs = std::move(jobs);
  changed_.Mark(ref);
}

void PurgedSets::AddDedups(const SetRef& ref, DedupTable dedups) {
  sets_[ref].dedups = std::move(dedups);
  changed_.Mark(ref);
}

void PurgedSets::AddGroups(const SetRef& ref, PagedSet groups) {
  sets_[ref].jobs = std::move(groups);
  changed_.Mark(ref);
}

void PurgedSets::Restore(const SetRef& ref, const GraveRow& row) {
  Members& members = sets_[ref];
  if (ref.kind == SetKind::kDedup) {
    members.dedups = DedupTable::Cold(row.members);
  } else {
    members.jobs = PagedSet::Cold(row.members);
    if (ref.kind != SetKind::kGroups) jobs_ += row.members;
  }
}

PagedSet* PurgedSets::Find(const SetRef& ref) {
  const auto set = sets_.find(ref);
  return set == sets_.end() ? nullptr : &set->second.order(ref.kind);
}

const PagedSet* PurgedSets::Find(const SetRef& ref) const {
  return const_cast<PurgedSets*>(this)->Find(ref);
}

DedupTable* PurgedSets::FindDedups(QueueId queue) {
  const auto set = sets_.find(SetRef{SetKind::kDedup, queue, 0, Holder()});
  return set == sets_.end() ? nullptr : &set->second.dedups;
}

void PurgedSets::RemoveJob(const SetRef& ref, SetKey place) {
  const auto set = sets_.find(ref);
  CHECK(set != sets_.end());
  set->second.jobs.Remove(place);
  --jobs_;
  EndIfEmpty(set);
}

void PurgedSets::RemoveDedup(const SetRef& ref, std::string_view key) {
  const auto set = sets_.find(ref);
  CHECK(set != sets_.end());
  set->second.dedups.Remove(key);
  EndIfEmpty(set);
}

void PurgedSets::RemoveGroup(const SetRef& ref, SetKey place) {
  const auto set = sets_.find(ref);
  CHECK(set != sets_.end());
  set->second.jobs.Remove(place);
  EndIfEmpty(set);
}

void PurgedSets::EndIfEmpty(Sets::iterator set) {
  changed_.Mark(set->first);
  if (set->second.order(set->first.kind).total() == 0) sets_.erase(set);
}

}  // namespace holdfast
