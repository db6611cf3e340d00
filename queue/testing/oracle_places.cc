// The oracle's jobs that go to the back of their queue.

#include <cstdint>
#include <set>
#include <string>

#include "queue/testing/oracle.h"

namespace holdfast {

void Oracle::SendBack(Job* job) {
  const QueueOptions& options = QueueOf(*job)->options;
  if (options.back_after_attempts == 0 || job->attempts < options.back_after_attempts) return;
  if (options.group_runs) return;
  if (HasGroup(*job) && options.group_failure != GroupFailure::kNext) return;
  if (HasGroup(*job) && QueueOf(*job)->push != nullptr) return;
  job->due = LogTime::FromMicros(next_sequence_++ * shards_ + shard_.value());
  Use(HasGroup(*job) ? "job goes to the back of its group" : "job goes to the back");
}

void Oracle::AdoptPlaces(uint64_t first) {
  if (report_ == nullptr) return;
  const uint64_t end = next_sequence_ * shards_ + shard_.value();
  std::set<uint64_t> taken;
  for (auto& [id, job] : jobs_) {
    if (job.state != JobState::kReady || job.due.micros() < first) continue;
    const uint64_t place = report_->place_of(id);
    if (place < first || place >= end || !taken.insert(place).second) {
      broken_rule_ += "job " + std::to_string(id.value()) + " is not at the back\n";
    }
    job.due = LogTime::FromMicros(place);
  }
}

}  // namespace holdfast
