#include "server/metrics/age_warnings.h"

#include <algorithm>
#include <cstddef>
#include <cstdint>
#include <set>
#include <string>
#include <utility>
#include <vector>

#include "absl/strings/str_cat.h"
#include "server/config/logging.h"

namespace holdfast {
namespace {

constexpr size_t kNewAgeWarningsMax = 10;
constexpr size_t kOpenAgeWarningsMax = 100;

void WarnOfAge(const QueueSample& queue, uint64_t late_queues) {
  const auto seconds = static_cast<uint64_t>(queue.oldest_ready.micros() / 1'000'000);
  const uint64_t reserved = queue.jobs[static_cast<size_t>(JobState::kReserved)];
  LogEvent(Severity::kWarning, "queue_late",
           absl::StrCat(
               "a job of queue '", queue.name, "' has been ready for ", seconds, " s: ",
               reserved == 0 ? "no worker is taking its jobs" : "its workers are not keeping up"),
           {{"queue", queue.name},
            {"age_seconds", seconds},
            {"ready", queue.jobs[static_cast<size_t>(JobState::kReady)]},
            {"reserved", reserved},
            {"late_queues", late_queues}});
}

}  // namespace

void AgeWarnings::Observe(const std::vector<QueueSample>& queues) {
  if (!enabled()) return;
  std::set<std::string> recovered = std::exchange(warned_, {});
  std::vector<const QueueSample*> late;
  for (const QueueSample& queue : queues) {
    if (queue.paused || queue.oldest_ready.micros() < limit_.micros() / 2) continue;
    if (recovered.erase(queue.name) > 0) {
      warned_.insert(queue.name);
    } else if (queue.oldest_ready > limit_) {
      late.push_back(&queue);
    }
  }
  for (const std::string& name : recovered) {
    LogEvent(Severity::kInfo, "queue_recovered",
             absl::StrCat("queue '", name, "' is no longer late"), {{"queue", name}});
  }
  const size_t late_queues = late.size() + warned_.size();
  const size_t count =
      std::min({late.size(), kNewAgeWarningsMax, kOpenAgeWarningsMax - warned_.size()});
  std::partial_sort(
      late.begin(), late.begin() + static_cast<ptrdiff_t>(count), late.end(),
      [](const QueueSample* a, const QueueSample* b) { return a->oldest_ready > b->oldest_ready; });
  for (size_t i = 0; i < count; ++i) {
    WarnOfAge(*late[i], late_queues);
    warned_.insert(late[i]->name);
  }
}

}  // namespace holdfast
