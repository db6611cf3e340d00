#include "server/engine/queries/group_list_query.h"

#include <algorithm>
#include <cstddef>
#include <cstdint>
#include <memory>
#include <optional>
#include <tuple>
#include <utility>
#include <vector>

#include "queue/model/group_rules.h"
#include "server/engine/shard/shard_queries.h"

namespace holdfast {
namespace {

constexpr size_t kExaminedGroupsAtOnce = 1000;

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

struct GroupListing {
  ShardQueries* shard = nullptr;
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

void AddJobsOfGroups(const std::shared_ptr<GroupListing>& listing) {
  const auto arrived = [listing] {
    if (--listing->awaited == 0) std::move(listing->done)(std::move(listing->result));
  };
  const auto find = [&](size_t place, SetKind kind) {
    ++listing->awaited;
    listing->shard->lists()->FindJobs(
        {.queue = listing->query.queue, .kind = kind, .group = listing->ids[place]},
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

void ExamineGroups(const std::shared_ptr<GroupListing>& listing, ShardLists::GroupPage page) {
  ShardLists::GroupPage next = page;
  listing->shard->lists()->FindGroups(
      std::move(page), [listing, next = std::move(next)](
                           QueryResult found, const std::vector<GroupRecord>& groups) mutable {
        if (!found.status.ok() || found.code != OutcomeCode::kOk) {
          return std::move(listing->done)(std::move(found));
        }
        const GroupListQuery& query = listing->query;
        const Machine& machine = listing->shard->machine();
        const QueueRecord& queue = *machine.FindQueue(query.queue);
        QueryResult& result = listing->result;
        const bool has_none = query.only_overridden && queue.groups->overridden.groups == 0;
        result.more = found.more && query.name.empty() && !has_none;
        result.last_group = found.last_group;
        for (const GroupRecord& group : groups) {
          JobGroupView view = ViewOfGroup(group, queue, std::max(listing->now, machine.now()));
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

void FinishRanking(const std::shared_ptr<GroupListing>& listing) {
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

void RankGroups(const std::shared_ptr<GroupListing>& listing, ShardLists::GroupPage page) {
  ShardLists::GroupPage next = page;
  listing->shard->lists()->FindGroups(
      std::move(page), [listing, next = std::move(next)](
                           QueryResult found, const std::vector<GroupRecord>& groups) mutable {
        if (!found.status.ok() || found.code != OutcomeCode::kOk) {
          return std::move(listing->done)(std::move(found));
        }
        const GroupListQuery& query = listing->query;
        const Machine& machine = listing->shard->machine();
        const QueueRecord& queue = *machine.FindQueue(query.queue);
        for (const GroupRecord& group : groups) {
          JobGroupView view = ViewOfGroup(group, queue, std::max(listing->now, machine.now()));
          const uint64_t rank = RankWithoutJobs(group, view, query.order);
          // Names ascend, so this group would lose a tie.
          if (listing->dropped.has_value() && rank >= *listing->dropped) continue;
          if (IsListedBy(query, view))
            listing->candidates.push_back({rank, group.id, std::move(view)});
        }
        if (const auto dropped = TrimCandidates(query, &listing->candidates)) {
          listing->dropped = dropped;
        }
        listing->examined += next.scan.limit;
        listing->result.more = found.more;
        if (!found.more || listing->examined >= GroupListQuery::kRankedMax) {
          return FinishRanking(listing);
        }
        next.scan.from = found.last_group + '\0';
        // Groups in memory need no read, so only this lets the shard's other work run in between.
        listing->shard->parts().executor->Post(
            [listing, rest = std::move(next)]() mutable { RankGroups(listing, std::move(rest)); });
      });
}

}  // namespace

void GroupListQuery::ReadAsync(ShardQueries* shard, QueryDone done) const {
  if (FindVisibleQueue(shard->machine(), queue) == nullptr) {
    QueryResult missing = shard->ResultNow();
    missing.code = OutcomeCode::kQueueNotFound;
    return std::move(done)(std::move(missing));
  }
  const auto listing = std::make_shared<GroupListing>();
  listing->shard = shard;
  listing->query = *this;
  listing->now = shard->TimeNow();
  listing->done = [now = listing->now, done = std::move(done)](QueryResult result) mutable {
    result.now = now;
    std::move(done)(std::move(result));
  };
  const bool filters = only_waiting || only_overridden;
  GroupNameScan scan = {.prefix = prefix,
                        .from = after.empty() ? "" : after + '\0',
                        .limit = filters ? kExaminedGroupsAtOnce : limit};
  if (!name.empty()) {
    scan.from = std::max(scan.from, name);
    scan.limit = 1;
  } else if (order != GroupOrder::kName) {
    scan.limit = kExaminedGroupsAtOnce;
    return RankGroups(listing, {.queue = queue, .scan = std::move(scan)});
  }
  ExamineGroups(listing, {.queue = queue, .scan = std::move(scan)});
}

}  // namespace holdfast
