// The groups of one queue in byte order of their names, after `after` (exclusive).

#ifndef HOLDFAST_SERVER_ENGINE_QUERIES_GROUP_LIST_QUERY_H_
#define HOLDFAST_SERVER_ENGINE_QUERIES_GROUP_LIST_QUERY_H_

#include <array>
#include <cstddef>
#include <cstdint>
#include <string>
#include <vector>

#include "base/types.h"
#include "queue/model/group_record.h"
#include "queue/model/job.h"
#include "server/engine/queries/query_parts.h"

namespace holdfast {

struct JobGroupView {
  std::string name = {};
  std::array<uint64_t, kJobStates> counts = {};
  // A limit, a run or a rate counts as a wait only if the group has ready jobs.
  GroupWait wait = GroupWait::kNone;
  LogTime wait_end = LogTime::Never();
  JobId holding_job = {};  // with kBuried, kRetry, kLimit and kRun
  JobId next_job = {};     // its first ready job; 0: none
  LogTime next_created = {};
  GroupOverrides overrides = {};

  uint64_t jobs() const { return counts[0] + counts[1] + counts[2] + counts[3]; }

  static void Fields(auto& io, auto& value) {
    auto& [name, counts, wait, wait_end, holding_job, next_job, next_created, overrides] = value;
    constexpr uint8_t kHasOverrides = 64;
    auto kind = static_cast<uint8_t>(static_cast<int>(wait) |
                                     (overrides.fields() == 0 ? 0 : kHasOverrides));
    io(name, counts, kind, wait_end, holding_job, next_job, next_created);
    const auto own_kind = static_cast<uint8_t>(kind & ~kHasOverrides);
    if (kind != own_kind) io(overrides);
    io.Require(own_kind < kGroupWaits && (overrides.fields() == 0) == (kind == own_kind));
    io.Assign(wait, static_cast<GroupWait>(own_kind));
  }
};
enum class GroupOrder : uint8_t { kName, kBacklog, kAge };
// Lower ranks come first. REQUIRES: the order is not kName.
inline uint64_t RankOfGroup(const JobGroupView& group, GroupOrder order) {
  if (order == GroupOrder::kBacklog) return UINT64_MAX - group.jobs();
  return group.next_job == JobId() ? UINT64_MAX : group.next_created.micros();
}
struct GroupsPart {
  std::vector<JobGroupView> groups;
  std::string last_group;  // pass as `after` for the next page
};
using GroupListResult = ResultWith<QueryStatus, GroupsPart, PagePart>;

struct GroupListQuery {
  using Result = GroupListResult;
  static constexpr size_t kExaminedMax = 10'000;
  // With an order: the groups that are compared, and for kAge, those beyond `limit` whose next job
  // is read.
  static constexpr size_t kRankedMax = 125'000;
  static constexpr size_t kSpareCandidates = 200;

  std::string queue = {};
  std::string name = {};  // only this one; empty: any
  std::string prefix = {};
  std::string after = {};
  bool only_waiting = false;  // then a page may be empty, and still have `more`
  uint32_t limit = 100;       // [1, 1000]
  bool stale = false;
  bool only_overridden = false;  // pages are as with only_waiting
  // Unless kName, the result has the first groups by RankOfGroup, and `more` means that a limit may
  // have hidden some of them.
  GroupOrder order = GroupOrder::kName;

  QueryTraits Traits() const {
    return {.subject = QuerySubject::kJobs, .route = queue, .stale = stale};
  }
  static void Fields(auto& io, auto& value) {
    auto& [queue, name, prefix, after, only_waiting, limit, stale, only_overridden, order] = value;
    io(queue, name, prefix, after);
    io.FlagPair(only_waiting, only_overridden);
    io(limit);
    auto own_order = static_cast<uint8_t>(order);
    bool has_order = own_order != 0;
    io.FlagPair(stale, has_order);
    if (has_order) io(own_order);
    io.RequirePageLimit(limit);
    io.Require(has_order == (own_order != 0) &&
               own_order <= static_cast<uint8_t>(GroupOrder::kAge));
    io.Assign(order, static_cast<GroupOrder>(own_order));
  }
  void ReadAsync(ShardQueries* shard, QueryDone done) const;
};

}  // namespace holdfast

#endif  // HOLDFAST_SERVER_ENGINE_QUERIES_GROUP_LIST_QUERY_H_
