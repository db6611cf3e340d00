#include "server/services/calls/running_logs.h"

#include <algorithm>
#include <string_view>
#include <utility>

namespace holdfast {
namespace {

size_t BytesOfLog(const RunningLogs::Log& log) {
  constexpr size_t kIndexBytes = 192;
  return log.text.size() + kIndexBytes;
}

// Begins between two characters.
std::string_view EndOfLog(std::string_view text) {
  text.remove_prefix(text.size() - std::min(text.size(), RunningLogs::kLogBytesMax));
  while (!text.empty() && (text.front() & 0xc0) == 0x80) text.remove_prefix(1);
  return text;
}

}  // namespace

ExecuteDone RunningLogs::Watch(const v1::TouchRequest& request, ExecuteDone done) {
  const v1::Lease& lease = request.leases(0);
  Log log = {JobId(lease.job_id()), LeaseToken(lease.token()), std::string(EndOfLog(request.log())),
             MonotonicTime::Now()};
  return [this, log = std::move(log), done = std::move(done)](ExecuteResult result) mutable {
    if (result.status.ok() && result.outcome.items.size() == 1 &&
        result.outcome.items.front().code == OutcomeCode::kOk) {
      Keep(std::move(log));
    }
    std::move(done)(std::move(result));
  };
}

std::optional<RunningLogs::Log> RunningLogs::Find(JobId job, LeaseToken token) const {
  absl::MutexLock lock(&mutex_);
  const auto found = by_job_.find(job);
  if (found == by_job_.end() || found->second->token != token) return std::nullopt;
  return *found->second;
}

void RunningLogs::Keep(Log log) {
  absl::MutexLock lock(&mutex_);
  const JobId job = log.job;
  Drop(job);
  bytes_ += BytesOfLog(log);
  by_job_[job] = logs_.insert(logs_.end(), std::move(log));
  while (bytes_ > kTotalBytesMax) Drop(logs_.front().job);
}

void RunningLogs::Drop(JobId job) {
  const auto found = by_job_.find(job);
  if (found == by_job_.end()) return;
  bytes_ -= BytesOfLog(*found->second);
  logs_.erase(found->second);
  by_job_.erase(found);
}

}  // namespace holdfast
