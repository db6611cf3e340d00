#include "server/services/metrics/queue_warnings.h"

#include <algorithm>
#include <cstddef>
#include <cstdint>
#include <map>
#include <set>
#include <string>
#include <utility>
#include <vector>

#include "absl/strings/str_cat.h"
#include "base/logging.h"

namespace holdfast {
namespace {

constexpr size_t kNewQueueWarningsMax = 10;
constexpr size_t kOpenQueueWarningsMax = 100;

void LogProblemEnd(ProblemKind kind, const std::string& queue) {
  if (kind == ProblemKind::kQueueLate) {
    return LogEvent(Severity::kInfo, "queue_recovered",
                    absl::StrCat("queue '", queue, "' is no longer late"), {{"queue", queue}});
  }
  const std::string name = TypeOfProblem(kind).name;
  LogEvent(Severity::kInfo, "problem_ended",
           absl::StrCat("the problem ", name, " of queue '", queue, "' has ended"),
           {{"queue", queue}, {"kind", name}});
}

void UpdateWarnings(const QueueTrends& trends, ProblemKind kind,
                    const std::vector<const QueueTrend*>& affected, std::set<std::string>* warned) {
  std::set<std::string> recovered = std::exchange(*warned, {});
  std::vector<const QueueTrend*> fresh;
  for (const QueueTrend* queue : affected) {
    if (recovered.erase(queue->sample.name) > 0) {
      warned->insert(queue->sample.name);
    } else {
      fresh.push_back(queue);
    }
  }
  for (const std::string& name : recovered) LogProblemEnd(kind, name);
  const size_t count =
      std::min({fresh.size(), kNewQueueWarningsMax, kOpenQueueWarningsMax - warned->size()});
  std::partial_sort(fresh.begin(), fresh.begin() + static_cast<ptrdiff_t>(count), fresh.end(),
                    [](const QueueTrend* a, const QueueTrend* b) {
                      return a->sample.oldest_ready > b->sample.oldest_ready;
                    });
  fresh.resize(count);
  for (const QueueTrend* queue : fresh) {
    const QueueSample& sample = queue->sample;
    warned->insert(sample.name);
    LogEvent(Severity::kWarning, TypeOfProblem(kind).name, trends.Describe(*queue, kind),
             {{"queue", sample.name},
              {"age_seconds", static_cast<uint64_t>(sample.oldest_ready.micros() / 1'000'000)},
              {"ready", sample.count(JobState::kReady)},
              {"reserved", sample.count(JobState::kReserved)},
              {kind == ProblemKind::kQueueLate ? "late_queues" : "affected_queues",
               uint64_t{affected.size()}}});
  }
}

}  // namespace

void QueueWarnings::ForgetMoved(const QueueTrends& before, const QueueTrends& now) {
  for (auto& open : warned_) {
    std::erase_if(open.second, [&](const std::string& name) {
      if (const QueueTrend* const queue = now.Find(name)) {
        return open.first == ProblemKind::kQueueNoWorkers && !queue->sample.sees_workers;
      }
      const QueueTrend* const old = before.Find(name);
      return old != nullptr && !now.shards.contains(old->sample.shard);
    });
  }
}

void QueueWarnings::Observe(const QueueTrends& trends) {
  std::map<ProblemKind, std::vector<const QueueTrend*>> affected;
  for (const auto& open : warned_) affected.try_emplace(open.first);
  for (const QueueTrend& queue : trends.queues) {
    for (const QueueProblem& problem : queue.problems) {
      if (TypeOfProblem(problem.kind).urgency != Urgency::kNotice)
        affected[problem.kind].push_back(&queue);
    }
  }
  for (const auto& [kind, queues] : affected) UpdateWarnings(trends, kind, queues, &warned_[kind]);
}

}  // namespace holdfast
