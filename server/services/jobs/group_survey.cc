#include "server/services/jobs/group_survey.h"

#include <algorithm>
#include <atomic>
#include <cstddef>
#include <cstdint>
#include <iterator>
#include <memory>
#include <numeric>
#include <set>
#include <string>
#include <tuple>
#include <utility>
#include <vector>

#include "absl/status/status.h"
#include "queue/model/command.h"
#include "queue/model/records.h"
#include "server/api/failure.h"
#include "server/api/message_group.h"
#include "server/api/validation.h"
#include "server/services/jobs/backlog_sums.h"

namespace holdfast {
namespace {

constexpr int kSurveyedQueuePagesMax = 10;
constexpr size_t kSurveyedAtOnceMax = 32;
// The unit of cost is a look at one group.
constexpr uint64_t kSurveyCostOfQuery = 50;
constexpr uint64_t kSurveyCostOfJob = 5;
constexpr uint64_t kSurveyCostAtOnceMax = 20'000;
constexpr uint64_t kSurveyCostMax = 200'000;
constexpr uint64_t kSummedGroupsTarget = 4000;  // each costs the read of a job

class GroupSurvey : public std::enable_shared_from_this<GroupSurvey> {
 public:
  GroupSurvey(const GroupSurveyCall& call, GroupListQuery query)
      : call_(call), query_(std::move(query)), depth_(query_.limit) {}

  // A page token has "QUEUE" to continue after that queue, or "QUEUE GROUP" to continue within it.
  void Start() {
    std::string after = std::exchange(query_.after, {});
    if (const size_t space = after.find(' '); space != std::string::npos && space > 0) {
      resumed_group_ = after.substr(space + 1);
      after.resize(space);
      resumed_queue_ = after;
      // The queue must come from the list, because only that checks the caller's permission.
      --after.back();
      after += '\x7f';
    }
    ListQueuesAfter(std::move(after));
  }

 private:
  struct Surveyed {
    std::string queue;
    uint64_t jobs = 0;
    uint64_t groups = 0;
    std::string gap = {};  // if set, the only group to ask for
  };

  bool is_ranked() const { return query_.order != GroupOrder::kName; }
  bool is_summed() const {
    return query_.order == GroupOrder::kBacklog && query_.name.empty() && !query_.only_waiting &&
           !query_.only_overridden;
  }

  uint64_t CostOf(uint64_t groups) const {
    uint64_t examined = query_.limit;
    uint64_t read = depth_;
    if (query_.only_waiting || query_.only_overridden) examined = GroupListQuery::kExaminedMax;
    if (is_ranked()) examined = GroupListQuery::kRankedMax;
    if (query_.order == GroupOrder::kAge) read += GroupListQuery::kSpareCandidates;
    if (!query_.name.empty()) groups = 1;
    return kSurveyCostOfQuery + std::min(groups, examined) +
           kSurveyCostOfJob * std::min(groups, read);
  }

  void ListQueuesAfter(std::string after) {
    const QueueListQuery list = {.after = std::move(after),
                                 .prefix = {},
                                 .limit = kPageSizeMax,
                                 .stale = query_.stale,
                                 .partial = call_.request->allow_partial()};
    call_.engine->Ask(
        list, [self = shared_from_this()](const QueueListResult& page) { self->OnQueues(page); });
  }

  void OnQueues(const QueueListResult& page) {
    if (!page.status.ok()) return call_.call->Finish(FailureOf(page.status).ToGrpc());
    missing_.insert(page.missing_shards.begin(), page.missing_shards.end());
    for (const QueueRecord& queue : page.queues) {
      const GroupTotals& totals = *queue.groups;
      if ((query_.only_overridden ? totals.overridden.groups : totals.groups) == 0) continue;
      const uint64_t jobs = std::reduce(std::begin(queue.counts), std::end(queue.counts));
      queues_.push_back({queue.name, jobs, totals.groups});
    }
    rest_ = page.more && !page.queues.empty() ? page.queues.back().name : "";
    if (!is_ranked()) return AskNextQueues();
    if (!rest_.empty() && ++queue_pages_ < kSurveyedQueuePagesMax) return ListQueuesAfter(rest_);
    std::stable_sort(queues_.begin(), queues_.end(),
                     [](const Surveyed& a, const Surveyed& b) { return a.jobs > b.jobs; });
    if (is_summed() && queues_.size() > 1) depth_ = DepthForSums();
    AskNextQueues();
  }

  // The largest sum may consist of groups that lead in no queue, so read more than a page of each.
  uint32_t DepthForSums() const {
    for (uint32_t depth = kPageSizeMax; depth > query_.limit; depth /= 2) {
      uint64_t groups = 0;
      for (const Surveyed& each : queues_) groups += std::min<uint64_t>(each.groups, depth);
      if (groups <= kSummedGroupsTarget) return depth;
    }
    return query_.limit;
  }

  // With this, no queue from `next_` on can change the result.
  bool HasLargestBacklogs() const {
    return query_.order == GroupOrder::kBacklog && found_.size() == query_.limit &&
           queues_[next_].jobs < found_.back().view.jobs();
  }

  void AskNextQueues() {
    if (next_ == queues_.size() || HasLargestBacklogs()) return EndPass();
    if (spent_ >= kSurveyCostMax || (!is_ranked() && found_.size() == query_.limit)) {
      rest_ = queues_[next_ - 1].queue;
      return EndPass();
    }
    const size_t begin = next_;
    for (const uint64_t before = spent_;
         next_ < queues_.size() && next_ - begin < kSurveyedAtOnceMax &&
         spent_ - before < kSurveyCostAtOnceMax;
         ++next_) {
      spent_ += CostOf(queues_[next_].groups);
    }
    const size_t count = next_ - begin;
    pages_.assign(count, {});
    awaited_ = count;
    // The last response starts the next round on its own thread, so `count` must stay local.
    for (size_t i = 0; i < count; ++i) {
      GroupListQuery query = query_;
      query.queue = queues_[begin + i].queue;
      query.limit = depth_;
      if (fills_gaps_) query.name = queues_[begin + i].gap;
      if (query.queue == resumed_queue_) query.after = resumed_group_;
      call_.engine->Ask(std::move(query), [self = shared_from_this(), i](GroupListResult page) {
        self->pages_[i] = std::move(page);
        if (--self->awaited_ == 0) self->OnGroups();
      });
    }
  }

  void OnGroups() {
    const size_t begin = next_ - pages_.size();
    for (size_t i = 0; i < pages_.size(); ++i) {
      GroupListResult& page = pages_[i];
      const std::string& queue = queues_[begin + i].queue;
      if (absl::IsUnavailable(page.status) && call_.request->allow_partial()) {
        missing_.insert(ShardOfQueue(queue, call_.engine->Info().shards));
        continue;
      }
      if (!page.status.ok()) return call_.call->Finish(FailureOf(page.status).ToGrpc());
      if (is_summed()) {
        AddToSums(queues_[begin + i], page);
        continue;
      }
      for (JobGroupView& view : page.groups) found_.push_back({queue, std::move(view)});
      if (is_ranked()) {
        is_incomplete_ |= page.more;
      } else if (found_.size() > query_.limit) {
        found_.resize(query_.limit);
        rest_ = found_.back().queue + " " + found_.back().view.name;
        return Respond();
      } else if (page.more) {
        rest_ = queue + " " + page.last_group;
        return Respond();
      }
    }
    if (is_ranked()) KeepFirstRanks();
    AskNextQueues();
  }

  void AddToSums(const Surveyed& asked, const GroupListResult& page) {
    is_incomplete_ |= page.more;
    if (page.groups.empty()) return;
    if (fills_gaps_) return sums_.FillGap(asked.queue, page.groups.front());
    const bool is_cut = page.groups.size() == depth_ && asked.groups > depth_;
    sums_.AddQueue(asked.queue, page.groups, is_cut ? page.groups.back().jobs() : 0);
  }

  // Sums need a second pass, which looks up the largest groups where the first has not seen them.
  void EndPass() {
    if (!is_summed()) return Respond();
    if (!std::exchange(fills_gaps_, true)) {
      queues_.clear();
      for (BacklogSums::Gap& gap : sums_.KeepLargest(query_.limit)) {
        queues_.push_back(
            {.queue = std::move(gap.queue), .groups = 1, .gap = std::move(gap.group)});
      }
      next_ = 0;
      spent_ = 0;
      return AskNextQueues();
    }
    BacklogSums::Ranking ranking = sums_.Finish();
    found_ = std::move(ranking.groups);
    is_incomplete_ |= !ranking.is_certain;
    KeepFirstRanks();
    Respond();
  }

  void KeepFirstRanks() {
    std::sort(found_.begin(), found_.end(), [this](const GroupOfQueue& a, const GroupOfQueue& b) {
      const uint64_t of_a = RankOfGroup(a.view, query_.order);
      const uint64_t of_b = RankOfGroup(b.view, query_.order);
      return std::tie(of_a, a.queue, a.view.name) < std::tie(of_b, b.queue, b.view.name);
    });
    if (found_.size() > query_.limit) found_.resize(query_.limit);
  }

  void Respond() {
    v1::ListGroupsResponse* const response = call_.response;
    for (const GroupOfQueue& each : found_) {
      v1::JobGroup* const group = response->add_groups();
      FillGroup(each.view, call_.shift, group);
      group->set_queue(each.queue);
    }
    for (const ShardId shard : missing_) response->add_missing_shards(shard.value());
    if (is_ranked()) {
      response->set_incomplete(is_incomplete_ || !rest_.empty());
    } else if (!rest_.empty()) {
      response->set_next_page_token(GroupPageToken(*call_.request, rest_));
    }
    call_.call->Finish(grpc::Status::OK);
  }

  const GroupSurveyCall call_;
  GroupListQuery query_;
  uint32_t depth_;  // the groups to read from each queue
  std::string resumed_queue_;
  std::string resumed_group_;
  int queue_pages_ = 0;
  std::vector<Surveyed> queues_;
  size_t next_ = 0;  // the first of them that has not been asked
  uint64_t spent_ = 0;
  std::vector<GroupListResult> pages_;  // of the queries in flight; each writes only its own
  std::atomic<size_t> awaited_ = 0;
  std::vector<GroupOfQueue> found_;  // with sums, empty until the end
  BacklogSums sums_;
  bool fills_gaps_ = false;
  std::set<ShardId> missing_;
  std::string rest_;  // where a further page would continue. Empty: nothing is left
  bool is_incomplete_ = false;
};

}  // namespace

void SurveyGroups(const GroupSurveyCall& call, GroupListQuery query) {
  std::make_shared<GroupSurvey>(call, std::move(query))->Start();
}

}  // namespace holdfast
