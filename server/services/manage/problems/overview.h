// Answers GetOverview and sorted queue lists from the node's snapshot. Sums and rankings are
// computed once for each survey, however many console pages are open.
//
// Bounds: 16 rankings. Thread-safety: thread-compatible, on a thread that may block.

#ifndef HOLDFAST_SERVER_SERVICES_MANAGE_PROBLEMS_OVERVIEW_H_
#define HOLDFAST_SERVER_SERVICES_MANAGE_PROBLEMS_OVERVIEW_H_

#include <cstdint>
#include <map>
#include <optional>
#include <span>
#include <string>
#include <vector>

#include "proto/holdfast/manage/v1/manage.pb.h"
#include "proto/holdfast/v1/holdfast.pb.h"
#include "server/api/failure.h"
#include "server/auth/caller.h"
#include "server/engine/routing/leader_table.h"
#include "server/services/calls/blocking_engine.h"
#include "server/services/manage/problems/problem_finder.h"
#include "server/services/metrics/monitor_snapshot.h"

namespace holdfast {

inline constexpr uint32_t kOverviewProblemsMax = 100;

class Overviews {
 public:
  Overviews(BlockingEngine* engine, const LeaderTable* leaders)
      : engine_(engine), leaders_(leaders) {}

  void Fill(const auth::Caller& caller, const MonitorSnapshot& snapshot,
            std::span<const FoundProblem> found, const manage::v1::GetOverviewRequest& request,
            manage::v1::Overview* out);
  // The snapshot selects the queues. Their counts and options come from stale reads. In a placed
  // cluster, a queue whose shard does not answer has only its name, shard, last counts and
  // activity.
  std::optional<Failure> Rank(const auth::Caller& caller, const MonitorSnapshot& snapshot,
                              const v1::ListQueuesRequest& request, v1::ListQueuesResponse* out);

 private:
  using Ranking = std::vector<const QueueTrend*>;

  // Forgets what was derived from an older survey.
  void Use(const MonitorSnapshot& snapshot);
  const Ranking& RankingOf(const v1::ListQueuesRequest& request);

  BlockingEngine* const engine_;
  const LeaderTable* const leaders_;
  std::weak_ptr<const QueueTrends> trends_;
  std::optional<manage::v1::Overview> summary_;  // of all queues
  std::map<std::string, Ranking> rankings_;      // point into trends_
};

}  // namespace holdfast

#endif  // HOLDFAST_SERVER_SERVICES_MANAGE_PROBLEMS_OVERVIEW_H_
