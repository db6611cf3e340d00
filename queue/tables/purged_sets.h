// Sets whose members all ended at once, by a purge or by the deletion of their queue.
//
// The members wait to be collected, a few at a time; nobody else can see them. A set's durable row
// is a GraveRow.
//
// Invariants: each set has at least one member.
// Thread-safety: thread-compatible.

#ifndef HOLDFAST_QUEUE_TABLES_PURGED_SETS_H_
#define HOLDFAST_QUEUE_TABLES_PURGED_SETS_H_

#include <cstdint>
#include <string_view>
#include <vector>

#include "absl/container/btree_map.h"
#include "base/types.h"
#include "queue/model/job.h"
#include "queue/model/records.h"
#include "queue/tables/changed_keys.h"
#include "queue/tables/dedup_table.h"
#include "queue/tables/paged_set.h"

namespace holdfast {

class PurgedSets {
 public:
  // REQUIRES: the set has members, and its name is of one of the four states.
  void AddJobs(const SetRef& ref, PagedSet jobs);
  // REQUIRES: the table has members.
  void AddDedups(const SetRef& ref, DedupTable dedups);
  // The same for all groups of a deleted queue.
  void AddGroups(const SetRef& ref, PagedSet groups);
  // From a durable row. The members are all cold.
  void Restore(const SetRef& ref, const GraveRow& row);

  bool empty() const { return sets_.empty(); }
  // How many jobs wait to be collected.
  uint64_t jobs() const { return jobs_; }
  // The set to collect next. REQUIRES: !empty().
  const SetRef& First() const { return sets_.begin()->first; }
  // nullptr if there is no such set. The pointer ends when the last member is removed.
  PagedSet* Find(const SetRef& ref);
  const PagedSet* Find(const SetRef& ref) const;
  DedupTable* FindDedups(QueueId queue);
  // Visits each set in the order in which they are collected, until `visit(ref, set)` returns
  // false.
  template <class Visitor>
  void Visit(Visitor visit) const {
    for (const auto& [ref, members] : sets_) {
      if (!visit(ref, members.order(ref.kind))) return;
    }
  }

  // A hot member has been collected; an empty set ends. REQUIRES: the set has that member.
  void RemoveJob(const SetRef& ref, SetKey place);
  void RemoveDedup(const SetRef& ref, std::string_view key);
  void RemoveGroup(const SetRef& ref, SetKey place);

  std::vector<SetRef> TakeChanged() { return changed_.Take(); }

 private:
  struct Members {
    PagedSet jobs;      // every kind but kDedup; of kGroups, they are groups
    DedupTable dedups;  // kDedup

    PagedSet& order(SetKind kind) { return kind == SetKind::kDedup ? dedups.order() : jobs; }
    const PagedSet& order(SetKind kind) const {
      return kind == SetKind::kDedup ? dedups.order() : jobs;
    }
  };
  using Sets = absl::btree_map<SetRef, Members>;

  void EndIfEmpty(Sets::iterator set);

  Sets sets_;
  ChangedKeys<SetRef> changed_;
  uint64_t jobs_ = 0;
};

}  // namespace holdfast

#endif  // HOLDFAST_QUEUE_TABLES_PURGED_SETS_H_
