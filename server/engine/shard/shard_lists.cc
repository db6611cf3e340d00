#include "server/engine/shard/shard_lists.h"

#include <algorithm>
#include <cstddef>
#include <cstdint>
#include <memory>
#include <optional>
#include <string>
#include <tuple>
#include <utility>
#include <vector>

#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "queue/group_queries.h"
#include "queue/history_queries.h"
#include "queue/model/group_rules.h"
#include "queue/model/history.h"
#include "queue/travel_queries.h"
#include "server/engine/engine.h"
#include "server/engine/shard/overlay/cold_reader.h"

namespace holdfast {
namespace {

// Rows that have gone since the last flush are stepped over, in reads that grow to this size.
constexpr size_t kListedRowsMax = 4096;
constexpr size_t kExaminedGroupsAtOnce = 1000;

QueryResult ListOfMissingQueue() {
  QueryResult result;
  result.code = OutcomeCode::kQueueNotFound;
  return result;
}

// The first place that a list may include.
SetKey ListStart(SetKey after, SetOrder order) {
  if (order == SetOrder::kDescending) {
    if (after == SetKey()) return SetKey::Max();
    return after.id > 0 ? SetKey{after.key, after.id - 1} : SetKey{after.key - 1, UINT64_MAX};
  }
  if (after.id != UINT64_MAX) return after == SetKey() ? after : SetKey{after.key, after.id + 1};
  return after.key == UINT64_MAX ? SetKey::Max() : SetKey{after.key + 1, 0};
}

bool ComesBefore(SetKey a, SetKey b, SetOrder order) {
  return order == SetOrder::kAscending ? a < b : b < a;
}

// Ready jobs with and without a group lie in two ranges of keys (kGroupedReadyKeys). A scan may run
// from its own into the other. Returns the key's place in the list, or nullopt if it has.
std::optional<SetKey> ListKeyWithin(const Needs::Scan& scan, SetKey key) {
  if (StateOfSet(scan.set.kind) != JobState::kReady) return key;
  if (key.key / kGroupedReadyKeys != scan.from.key / kGroupedReadyKeys) return std::nullopt;
  return SetKey{key.key % kGroupedReadyKeys, key.id};
}

// Without the jobs that it names.
JobGroupView ViewOfGroup(const GroupRecord& group, const QueueRecord& queue, LogTime now) {
  const GroupState state = CurrentStateOf(group, *queue.groups);
  JobGroupView view = {.name = group.name, .counts = state.counts, .overrides = *state.overrides};
  const GroupWait wait = WaitOf(state, queue.options, now);
  const bool is_limit = wait >= GroupWait::kLimit && wait <= GroupWait::kRate;
  if (is_limit && state.jobs_in(JobState::kReady) == 0) return view;
  view.wait = wait;
  view.wait_end = EndOfWait(state, queue.options, now);
  return view;
}

bool IsListedBy(const GroupListQuery& query, const JobGroupView& view) {
  const bool waits = view.wait != GroupWait::kNone;
  const bool is_overridden = view.overrides.fields() != 0;
  // Such a group only waits for its review, or for its bucket to fill.
  if (view.counts == GroupState().counts && !waits && !is_overridden) return false;
  return (waits || !query.only_waiting) && (is_overridden || !query.only_overridden) &&
         (query.name.empty() || query.name == view.name);
}

// A group that may be among the first of an order.
struct RankedGroup {
  uint64_t rank = 0;
  GroupId id;
  JobGroupView view;
};

// A group's record has no times of jobs, but ids rise with time. So for kAge, this is a lower bound
// of the id of its next job. Any job is younger than its group.
uint64_t RankWithoutJobs(const GroupRecord& group, const JobGroupView& view, GroupOrder order) {
  if (order == GroupOrder::kBacklog) return RankOfGroup(view, order);
  if (view.counts[static_cast<size_t>(JobState::kReady)] == 0) return UINT64_MAX;
  const GroupState& state = group.state;
  return state.first.key == state.last_key ? state.first.id : group.id.value();
}

// Keeps the candidates whose jobs will be read. Returns the lowest rank of the others, if any.
std::optional<uint64_t> TrimCandidates(const GroupListQuery& query,
                                       std::vector<RankedGroup>* groups) {
  const size_t kept =
      query.limit + (query.order == GroupOrder::kAge ? GroupListQuery::kSpareCandidates : 0);
  if (groups->size() <= kept) return std::nullopt;
  const auto end = groups->begin() + static_cast<std::ptrdiff_t>(kept);
  std::nth_element(groups->begin(), end, groups->end(),
                   [](const RankedGroup& a, const RankedGroup& b) {
                     return std::tie(a.rank, a.view.name) < std::tie(b.rank, b.view.name);
                   });
  const uint64_t rank = end->rank;
  groups->erase(end, groups->end());
  return rank;
}

// `dropped`: the lowest RankWithoutJobs of the groups that are not in the result.
void SortRankedGroups(const GroupListQuery& query, uint64_t dropped, QueryResult* result) {
  std::vector<JobGroupView>& groups = result->groups;
  std::sort(groups.begin(), groups.end(), [&query](const JobGroupView& a, const JobGroupView& b) {
    const uint64_t of_a = RankOfGroup(a, query.order);
    const uint64_t of_b = RankOfGroup(b, query.order);
    return std::tie(of_a, a.name) < std::tie(of_b, b.name);
  });
  if (groups.size() > query.limit) groups.resize(query.limit);
  if (query.order != GroupOrder::kAge || groups.empty()) return;
  const JobId last = groups.back().next_job;
  result->more |= dropped < (last == JobId() ? UINT64_MAX : last.value());
}

std::optional<SetKind> SetOfHoldingJobs(GroupWait wait) {
  if (wait == GroupWait::kBuried) return SetKind::kGroupBuried;
  if (wait == GroupWait::kRetry) return SetKind::kGroupRetries;
  if (wait == GroupWait::kLimit || wait == GroupWait::kRun) return SetKind::kGroupReserved;
  return std::nullopt;
}

void NoteFirstJob(const Job& job, JobGroupView* view) {
  if (job.state == JobState::kReady) {
    view->next_job = job.id;
    view->next_created = job.created;
    return;
  }
  view->holding_job = job.id;
  if (job.state != JobState::kBuried) view->wait_end = job.due;
}

}  // namespace

template <class Read, class Then>
void ShardLists::ReadStored(Read read, Then then) {
  parts_.reader->Post([this, read = std::move(read), then = std::move(then),
                       snapshot = parts_.applier->snapshot(),
                       releases = parts_.overlay->releases()]() mutable {
    auto rows = read(*snapshot);
    snapshot.reset();
    parts_.executor->Post(
        [this, rows = std::move(rows), then = std::move(then), releases]() mutable {
          parts_.applier->Drain();
          then(std::move(rows), releases == parts_.overlay->releases());
        });
  });
}

// --- Jobs.

JobView ShardLists::ViewOf(const Job& job, const std::vector<GroupRecord>& loaded) const {
  const QueueRecord* queue = parts_.machine->FindQueue(job.queue);
  JobView view = {.job = job, .queue = queue == nullptr ? "" : queue->name, .payload = {}};
  if (IsFinished(job)) {
    if (queue != nullptr) view.queue = OwnerNameOf(*queue);
    view.keeps_record = true;
    return view;
  }
  view.keeps_record = queue != nullptr && KeepsRecord(job, queue->options);
  if (IsInBatch(job)) view.batch = TravelQueries(*parts_.machine).BatchNameOf(job);
  if (!HasGroup(job)) return view;
  const GroupRecord* group = GroupQueries(*parts_.machine).FindHot(job.group);
  if (group == nullptr) {
    const auto found = std::find_if(loaded.begin(), loaded.end(),
                                    [&job](const GroupRecord& has) { return has.id == job.group; });
    if (found != loaded.end()) group = &*found;
  }
  if (group != nullptr) view.group = group->name;
  return view;
}

void ShardLists::ListJobs(const JobListQuery& query, QueryDone done) {
  JobPage page = {.queue = query.queue,
                  .kind = static_cast<SetKind>(query.state),
                  .after = query.after,
                  .order = query.order,
                  .limit = query.limit,
                  .finished = query.finished};
  if (query.group.empty()) return FindJobs(std::move(page), std::move(done));
  page.kind = GroupSetKindOf(query.state);
  FindGroups({.queue = query.queue, .scan = {.prefix = query.group, .limit = 1}},
             [this, page = std::move(page), name = query.group, done = std::move(done)](
                 QueryResult result, const std::vector<GroupRecord>& groups) mutable {
               result.more = false;
               if (groups.empty() || groups[0].name != name) {
                 return std::move(done)(std::move(result));
               }
               page.group = groups[0].id;
               FindJobs(std::move(page), std::move(done));
             });
}

std::vector<Needs::Scan> ShardLists::ScansOf(const JobPage& page) const {
  const Machine& machine = *parts_.machine;
  const QueueRecord* queue = page.finished ? HistoryQueries(machine).FindHistory(page.queue)
                                           : machine.FindQueue(page.queue);
  if (queue == nullptr) return {};
  const JobState state = StateOfSet(page.kind);
  Needs::Scan scan = {.set = parts_.machine->StateSet(queue->id, state),
                      .from = ListStart(page.after, page.order),
                      .limit = std::max(page.limit + 1, page.rows),
                      .order = page.order};
  scan.set.kind = page.kind;
  scan.set.group = page.group;
  if (state != JobState::kReady) return {scan};
  scan.from = std::min(scan.from, SetKey{kGroupedReadyKeys - 1, UINT64_MAX});
  std::vector<Needs::Scan> scans;
  if (page.kind == SetKind::kReady) scans.push_back(scan);
  scan.from.key += kGroupedReadyKeys;
  if (scans.empty() || !queue->groups.empty()) scans.push_back(scan);
  return scans;
}

void ShardLists::FindJobs(JobPage page, QueryDone done) {
  std::vector<Needs::Scan> scans = ScansOf(page);
  if (scans.empty()) return std::move(done)(ListOfMissingQueue());
  if (parts_.machine->IsFullyHot(scans[0].set)) {
    return MergeJobs(std::move(page), scans, Loaded(), std::move(done));
  }
  Needs needs;
  needs.scans = scans;
  ReadStored(
      [shard = parts_.shard, needs = std::move(needs)](const StateSnapshot& snapshot) {
        bool stopped_early = false;  // MergeJobs sees that from the scans
        return FetchNeeds(snapshot, shard, needs, &stopped_early);
      },
      [this, page = std::move(page), asked = std::move(scans), done = std::move(done)](
          absl::StatusOr<Loaded> stored, bool is_current) mutable {
        if (!stored.ok()) return std::move(done)(FailedQuery(stored.status()));
        const std::vector<Needs::Scan> due = ScansOf(page);
        if (!is_current || due.empty() || due[0].set != asked[0].set) {
          return FindJobs(std::move(page), std::move(done));
        }
        const DirtyOverlay& overlay = *parts_.overlay;
        // The queue may have got its first group meanwhile, whose jobs are in memory.
        MergeJobs(std::move(page), due.size() > asked.size() ? due : asked,
                  *FilterLoaded(*std::move(stored), overlay.releases(), overlay), std::move(done));
      });
}

void ShardLists::MergeJobs(JobPage page, const std::vector<Needs::Scan>& scans, Loaded stored,
                           QueryDone done) {
  const SetOrder order = page.order;
  std::vector<Job> jobs;
  std::optional<SetKey> end;  // beyond it, the store may have members that memory lacks
  for (size_t i = 0; i < scans.size(); ++i) {
    const Needs::Scan& scan = scans[i];
    std::vector<Job> found = parts_.machine->HotRange(scan.set, scan.from, page.limit + 1, order);
    if (i < stored.scans.size()) {
      const Loaded::Scan& rows = stored.scans[i];
      found.insert(found.end(), rows.jobs.begin(), rows.jobs.end());
      const std::optional<SetKey> last = ListKeyWithin(scan, rows.last);
      if (!rows.exhausted && last && (!end || ComesBefore(*last, *end, order))) end = last;
    }
    for (const Job& job : found) {
      if (ListKeyWithin(scan, PlacesOf(job).state_key)) jobs.push_back(job);
    }
  }
  std::erase_if(jobs,
                [&](const Job& job) { return end && ComesBefore(*end, ListKeyOf(job), order); });
  if (jobs.empty() && end) {  // the read ended among deleted rows, or its members have gone since
    page.after = *end;
    page.rows = std::min(4 * scans[0].limit, kListedRowsMax);
    return FindJobs(std::move(page), std::move(done));
  }
  std::sort(jobs.begin(), jobs.end(), [order](const Job& a, const Job& b) {
    return ComesBefore(ListKeyOf(a), ListKeyOf(b), order);
  });
  const auto same = [](const Job& a, const Job& b) { return a.id == b.id; };
  jobs.erase(std::unique(jobs.begin(), jobs.end(), same), jobs.end());
  QueryResult result;
  result.more = end.has_value() || jobs.size() > page.limit;
  jobs.resize(std::min(jobs.size(), page.limit));
  for (const Job& job : jobs) result.jobs.push_back(ViewOf(job, stored.groups));
  std::move(done)(std::move(result));
}

// --- Groups.

void ShardLists::FindGroups(GroupPage page, GroupsDone done) {
  const QueueRecord* queue = parts_.machine->FindQueue(page.queue);
  if (queue == nullptr) return std::move(done)(ListOfMissingQueue(), {});
  page.scan.queue = queue->id;
  page.scan.from = std::max(page.scan.from, page.scan.prefix);
  if (GroupQueries(*parts_.machine).AreAllHot(queue->id)) {
    return MergeGroups(page, {.exhausted = true}, std::move(done));
  }
  const auto read = [shard = parts_.shard, scan = page.scan](const StateSnapshot& snapshot) {
    return ScanGroupsByName(snapshot, shard, scan);
  };
  ReadStored(read, [this, page = std::move(page), done = std::move(done)](
                       absl::StatusOr<StoredGroups> stored, bool is_current) mutable {
    if (!stored.ok()) return std::move(done)(FailedQuery(stored.status()), {});
    const QueueRecord* same = parts_.machine->FindQueue(page.scan.queue);
    if (!is_current || same == nullptr) return FindGroups(std::move(page), std::move(done));
    MergeGroups(page, *std::move(stored), std::move(done));
  });
}

void ShardLists::MergeGroups(const GroupPage& page, StoredGroups stored, GroupsDone done) {
  const GroupNameScan& scan = page.scan;
  const GroupQueries memory(*parts_.machine);
  QueryResult result;
  result.more = !stored.exhausted;
  if (result.more) result.last_group = std::move(stored.last);
  std::vector<GroupRecord> groups = memory.HotGroups(scan.queue, scan.from, scan.limit + 1);
  std::erase_if(groups, [&](const GroupRecord& group) {
    return !group.name.starts_with(scan.prefix) || (result.more && group.name > result.last_group);
  });
  for (GroupRecord& group : stored.groups) {
    if (parts_.overlay->IsDirty(group.id) || memory.FindHot(group.id) != nullptr) continue;
    groups.push_back(std::move(group));
  }
  std::sort(groups.begin(), groups.end(),
            [](const GroupRecord& a, const GroupRecord& b) { return a.name < b.name; });
  if (groups.size() > scan.limit) {
    groups.resize(scan.limit);
    result.more = true;
    result.last_group = groups.back().name;
  }
  std::move(done)(std::move(result), std::move(groups));
}

struct ShardLists::GroupListing {
  GroupListQuery query;
  LogTime now;
  QueryDone done;
  QueryResult result;
  std::vector<GroupId> ids;  // of result.groups
  size_t examined = 0;
  size_t awaited = 0;  // lists of jobs
  std::vector<RankedGroup> candidates;
  std::optional<uint64_t> dropped;  // the lowest rank that is no longer among them
};

void ShardLists::ListGroups(const GroupListQuery& query, LogTime now, QueryDone done) {
  const auto listing = std::make_shared<GroupListing>();
  listing->query = query;
  listing->now = now;
  listing->done = std::move(done);
  const bool filters = query.only_waiting || query.only_overridden;
  GroupNameScan scan = {.prefix = query.prefix,
                        .from = query.after.empty() ? "" : query.after + '\0',
                        .limit = filters ? kExaminedGroupsAtOnce : query.limit};
  if (!query.name.empty()) {
    scan.from = std::max(scan.from, query.name);
    scan.limit = 1;
  } else if (query.order != GroupOrder::kName) {
    scan.limit = kExaminedGroupsAtOnce;
    return RankGroups(listing, {.queue = query.queue, .scan = std::move(scan)});
  }
  ExamineGroups(listing, {.queue = query.queue, .scan = std::move(scan)});
}

void ShardLists::ExamineGroups(const std::shared_ptr<GroupListing>& listing, GroupPage page) {
  GroupPage next = page;
  FindGroups(std::move(page), [this, listing, next = std::move(next)](
                                  QueryResult found,
                                  const std::vector<GroupRecord>& groups) mutable {
    if (!found.status.ok() || found.code != OutcomeCode::kOk) {
      return std::move(listing->done)(std::move(found));
    }
    const GroupListQuery& query = listing->query;
    const QueueRecord& queue = *parts_.machine->FindQueue(query.queue);
    QueryResult& result = listing->result;
    const bool has_none = query.only_overridden && queue.groups->overridden.groups == 0;
    result.more = found.more && query.name.empty() && !has_none;
    result.last_group = found.last_group;
    for (const GroupRecord& group : groups) {
      JobGroupView view = ViewOfGroup(group, queue, std::max(listing->now, parts_.machine->now()));
      if (!IsListedBy(query, view)) continue;
      if (result.groups.size() == query.limit) {
        result.more = true;
        result.last_group = result.groups.back().name;
        break;
      }
      result.groups.push_back(std::move(view));
      listing->ids.push_back(group.id);
    }
    listing->examined += next.scan.limit;
    if (!result.more || result.groups.size() == query.limit ||
        listing->examined >= GroupListQuery::kExaminedMax) {
      return AddJobsOfGroups(listing);
    }
    next.scan.from = result.last_group + '\0';
    next.scan.limit = kExaminedGroupsAtOnce;
    ExamineGroups(listing, std::move(next));
  });
}

void ShardLists::RankGroups(const std::shared_ptr<GroupListing>& listing, GroupPage page) {
  GroupPage next = page;
  FindGroups(std::move(page), [this, listing, next = std::move(next)](
                                  QueryResult found,
                                  const std::vector<GroupRecord>& groups) mutable {
    if (!found.status.ok() || found.code != OutcomeCode::kOk) {
      return std::move(listing->done)(std::move(found));
    }
    const GroupListQuery& query = listing->query;
    const QueueRecord& queue = *parts_.machine->FindQueue(query.queue);
    for (const GroupRecord& group : groups) {
      JobGroupView view = ViewOfGroup(group, queue, std::max(listing->now, parts_.machine->now()));
      const uint64_t rank = RankWithoutJobs(group, view, query.order);
      // Names ascend, so this group would lose a tie.
      if (listing->dropped.has_value() && rank >= *listing->dropped) continue;
      if (IsListedBy(query, view)) listing->candidates.push_back({rank, group.id, std::move(view)});
    }
    if (const auto dropped = TrimCandidates(query, &listing->candidates))
      listing->dropped = dropped;
    listing->examined += next.scan.limit;
    listing->result.more = found.more;
    if (!found.more || listing->examined >= GroupListQuery::kRankedMax)
      return FinishRanking(listing);
    next.scan.from = found.last_group + '\0';
    // Groups in memory need no read, so only this lets the shard's other work run in between.
    parts_.executor->Post([this, listing, rest = std::move(next)]() mutable {
      RankGroups(listing, std::move(rest));
    });
  });
}

void ShardLists::FinishRanking(const std::shared_ptr<GroupListing>& listing) {
  for (RankedGroup& group : listing->candidates) {
    listing->ids.push_back(group.id);
    listing->result.groups.push_back(std::move(group.view));
  }
  QueryDone inner = std::move(listing->done);
  listing->done = [query = listing->query, dropped = listing->dropped.value_or(UINT64_MAX),
                   done = std::move(inner)](QueryResult result) mutable {
    SortRankedGroups(query, dropped, &result);
    std::move(done)(std::move(result));
  };
  AddJobsOfGroups(listing);
}

void ShardLists::AddJobsOfGroups(const std::shared_ptr<GroupListing>& listing) {
  const auto arrived = [listing] {
    if (--listing->awaited == 0) std::move(listing->done)(std::move(listing->result));
  };
  const auto find = [&](size_t place, SetKind kind) {
    ++listing->awaited;
    FindJobs({.queue = listing->query.queue, .kind = kind, .group = listing->ids[place]},
             [listing, place, arrived](const QueryResult& found) {
               listing->result.status.Update(found.status);
               if (!found.jobs.empty()) {
                 NoteFirstJob(found.jobs[0].job, &listing->result.groups[place]);
               }
               arrived();
             });
  };
  listing->awaited = 1;
  for (size_t place = 0; place < listing->ids.size(); ++place) {
    const JobGroupView& view = listing->result.groups[place];
    if (view.counts[static_cast<size_t>(JobState::kReady)] > 0) find(place, SetKind::kGroupReady);
    if (const std::optional<SetKind> kind = SetOfHoldingJobs(view.wait)) find(place, *kind);
  }
  arrived();
}

}  // namespace holdfast
