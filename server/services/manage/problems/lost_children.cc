#include "server/services/manage/problems/lost_children.h"

#include <algorithm>
#include <cstddef>
#include <cstdint>
#include <set>
#include <span>
#include <string>
#include <utility>
#include <vector>

#include "absl/functional/function_ref.h"
#include "queue/model/command.h"
#include "queue/model/job.h"
#include "queue/model/workflow.h"
#include "queue/tables/outbox.h"
#include "server/engine/engine.h"
#include "server/engine/open_calls.h"

namespace holdfast {
namespace {

constexpr size_t kChildQueriesInFlightMax = 100;
constexpr int kLanePagesSearchedMax = 10;

// A parent with open calls whose children have not been found yet.
struct SuspectParent {
  SuspendedParent* parent = nullptr;
  Kinship kin = {};
  LogTime since = {};
  size_t found = 0;  // children
  std::vector<OpenCalls::Call> absent = {};
  bool is_settled = false;  // the search learns no more about it

  bool Calls(const std::string& queue) const {
    return std::ranges::find(absent, queue, &OpenCalls::Call::queue) != absent.end();
  }
};

bool IsInSameSuspension(const JobResult& read, const SuspendedParent& parent) {
  return !read.jobs.empty() && IsSuspended(read.jobs.front().job) &&
         read.jobs.front().job.due == parent.due;
}

// Each step drops the suspects that it has settled.
class LostChildSearch {
 public:
  explicit LostChildSearch(BlockingEngine* engine) : engine_(engine), shards_(engine->shards()) {}

  void Run(std::span<SuspendedParent> parents) {
    ReadCalls(parents);
    LookInQueues();
    for (const std::string& queue : CalledQueues()) LookAmongSentChildren(queue);
    LookInQueues();
    LookAmongPurgedJobs();
    for (const std::string& queue : CalledQueues()) LookAmongEndedChildren(queue);
    LookAtParents();
  }

 private:
  template <class Asked>
  std::vector<typename Asked::Result> AskInParts(const std::vector<Asked>& queries) {
    std::vector<typename Asked::Result> results;
    for (std::span<const Asked> left = queries; !left.empty();) {
      const auto part = left.first(std::min(left.size(), kChildQueriesInFlightMax));
      for (auto& result : engine_->AskAll(std::vector<Asked>(part.begin(), part.end()))) {
        results.push_back(std::move(result));
      }
      left = left.subspan(part.size());
    }
    return results;
  }

  std::set<std::string> CalledQueues() const {
    std::set<std::string> queues;
    for (const SuspectParent& suspect : suspects_) {
      for (const OpenCalls::Call& call : suspect.absent) queues.insert(call.queue);
    }
    return queues;
  }

  // All parents are in one shard.
  std::string ShardOfParents() const {
    return ShardEnd(ShardId(static_cast<uint32_t>(suspects_.front().parent->id.value() % shards_)));
  }

  void ReadCalls(std::span<SuspendedParent> parents) {
    std::vector<StepListQuery> queries;
    for (const SuspendedParent& parent : parents) queries.push_back({.job = parent.id});
    std::vector<StepListResult> pages = AskInParts(queries);
    for (size_t i = 0; i < parents.size(); ++i) AddSuspect(&parents[i], std::move(pages[i]));
  }

  void AddSuspect(SuspendedParent* parent, StepListResult page) {
    for (OpenCalls calls; page.status.ok() && calls.Add(page.step_rows).ok();) {
      if (!IsInSameSuspension(page, *parent)) {
        parent->fate = ParentFate::kResumes;
        return;
      }
      const Kinship kin = page.jobs.front().job.kin;
      if (calls.rows() >= kin.steps) {
        return suspects_.push_back({.parent = parent,
                                    .kin = kin,
                                    .since = SuspendedSince(page.jobs.front().job),
                                    .absent = calls.Open()});
      }
      if (page.step_rows.empty()) return;
      page = engine_->Ask(StepListQuery{.job = parent->id, .first = calls.rows()});
    }
  }

  void LookInQueues() {
    std::vector<JobKeyQuery> queries;
    for (const SuspectParent& suspect : suspects_) {
      for (const OpenCalls::Call& call : suspect.absent) {
        queries.push_back({.queue = call.queue,
                           .dedup_key = ChildKey(suspect.parent->id, call.name),
                           .with_payload = false});
      }
    }
    const std::vector<JobResult> children = AskInParts(queries);
    auto child = children.begin();
    for (SuspectParent& suspect : suspects_) {
      for (OpenCalls::Call& call : std::exchange(suspect.absent, {})) {
        suspect.is_settled |= !child->status.ok();
        child->jobs.empty() ? suspect.absent.push_back(std::move(call)) : void(++suspect.found);
        ++child;
      }
      // A call stays open if a later run of the handler no longer makes it, but does not count.
      if (suspect.absent.empty() || suspect.found >= suspect.kin.open_children) {
        suspect.parent->fate = ParentFate::kResumes;
        suspect.is_settled = true;
      }
    }
    std::erase_if(suspects_, [](const SuspectParent& suspect) { return suspect.is_settled; });
  }

  // Only their payloads name their parents. But a suspension creates its children's outbox entries,
  // and a lane is in order of creation.
  void LookAmongSentChildren(const std::string& queue) {
    if (suspects_.empty()) return;
    const std::string lane =
        LaneName({.target = ChildrenTarget(queue), .source = ShardOfParents()});
    const JobListResult first =
        engine_->Ask(JobListQuery{.queue = lane, .state = kHiddenState, .after = {}});
    if (first.status.ok() && first.jobs.empty()) return;
    std::erase_if(suspects_, [&](const SuspectParent& suspect) {
      return suspect.Calls(queue) &&
             (!first.status.ok() || first.jobs.front().job.created <= suspect.since);
    });
  }

  // No query finds a purged child until its shard has collected it.
  void LookAmongPurgedJobs() {
    if (suspects_.empty()) return;
    const TotalsResult all = engine_->Ask(TotalsQuery());
    if (!all.status.ok() || all.totals.garbage_jobs > 0) suspects_.clear();
  }

  void LookAmongEndedChildren(const std::string& queue) {
    if (suspects_.empty()) return;
    const std::string purged = ShardEnd(ShardOfQueue(queue, shards_));
    std::set<JobId> parents;
    bool is_complete = true;
    const std::string ending(kEndingTarget);
    for (const std::string& target :
         {ending, std::string(kStoppingTarget), ending, ShardOfParents()}) {
      for (const std::string& source : {queue, purged}) {
        is_complete &= AddParentsIn(LaneName({.target = target, .source = source}), &parents);
      }
    }
    std::erase_if(suspects_, [&](const SuspectParent& suspect) {
      return parents.contains(suspect.parent->id) || (!is_complete && suspect.Calls(queue));
    });
  }

  // False if it could not read the whole lane.
  bool AddParentsIn(const std::string& lane, std::set<JobId>* parents) {
    JobListQuery query = {.queue = lane, .state = kHiddenState, .after = {}, .limit = 1000};
    for (int page = 0; page < kLanePagesSearchedMax; ++page) {
      const JobListResult entries = engine_->Ask(query);
      if (!entries.status.ok()) return false;
      for (const JobView& entry : entries.jobs) parents->insert(ParentOf(entry.job));
      if (!entries.more) return true;
      query.after = entries.last;
    }
    return false;
  }

  void LookAtParents() {
    std::vector<JobQuery> queries;
    queries.reserve(suspects_.size());
    for (const SuspectParent& suspect : suspects_) {
      queries.push_back({.job = suspect.parent->id, .with_payload = false});
    }
    const std::vector<JobResult> reads = AskInParts(queries);
    for (size_t i = 0; i < reads.size(); ++i) {
      SuspendedParent& parent = *suspects_[i].parent;
      if (!reads[i].status.ok()) continue;
      if (!IsInSameSuspension(reads[i], parent)) {
        parent.fate = ParentFate::kResumes;
      } else if (reads[i].jobs.front().job.kin == suspects_[i].kin) {
        parent.fate = ParentFate::kStranded;
      }
    }
  }

  BlockingEngine* const engine_;
  const uint32_t shards_;
  std::vector<SuspectParent> suspects_;
};

}  // namespace

void JudgeParents(BlockingEngine* engine, std::span<SuspendedParent> parents) {
  LostChildSearch(engine).Run(parents);
}

}  // namespace holdfast
