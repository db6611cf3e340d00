#include "server/services/calls/running_logs.h"

#include <algorithm>
#include <string_view>
#include <utility>

namespace holdfast {
namespace {

size_t BytesOfLog(const RunningLogs::Log& log) {
  constexpr size_t kIndexBytes = 512;
  return log.text.size() + 3 * log.queue.size() + kIndexBytes;
}

// Begins between two characters.
std::string_view EndOfLog(std::string_view text) {
  text.remove_prefix(text.size() - std::min(text.size(), RunningLogs::kLogBytesMax));
  while (!text.empty() && (text.front() & 0xc0) == 0x80) text.remove_prefix(1);
  return text;
}

}  // namespace

ExecuteDone RunningLogs::Watch(Engine* engine, const v1::TouchRequest& request, MonotonicTime now,
                               ExecuteDone done) {
  const v1::Lease& lease = request.leases(0);
  Log log = {JobId(lease.job_id()), LeaseToken(lease.token()), std::string(EndOfLog(request.log())),
             now};
  return
      [this, engine, log = std::move(log), done = std::move(done)](ExecuteResult result) mutable {
        if (!result.status.ok() || result.outcome.items.size() != 1 ||
            result.outcome.items.front().code != OutcomeCode::kOk) {
          return std::move(done)(std::move(result));
        }
        log.queue = Find(log.job, log.token).value_or(Log()).queue;
        if (!log.queue.empty()) {
          Keep(std::move(log));
          return std::move(done)(std::move(result));
        }
        const JobQuery query = {.job = log.job, .stale = true, .with_payload = false};
        engine->Ask(query, [this, log = std::move(log), done = std::move(done),
                            result = std::move(result)](const JobResult& found) mutable {
          if (!found.jobs.empty()) log.queue = found.jobs.front().queue;
          Keep(std::move(log));
          std::move(done)(std::move(result));
        });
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
  const MonotonicTime now = log.time;
  // A later log may have overtaken this one during the read of its queue.
  const auto kept = by_job_.find(job);
  if (kept != by_job_.end() && now < kept->second->time) return;
  Drop(job);
  Share& share = shares_[log.queue];
  queues_by_bytes_.erase({share.bytes, log.queue});
  share.bytes += BytesOfLog(log);
  share.jobs.emplace(now, job);
  queues_by_bytes_.emplace(share.bytes, log.queue);
  bytes_ += BytesOfLog(log);
  by_job_[job] = logs_.insert(logs_.end(), std::move(log));
  while (bytes_ > kTotalBytesMax) Drop(NextToDrop(now));
}

JobId RunningLogs::NextToDrop(MonotonicTime now) const {
  if (now - logs_.front().time > kProtectedFor) return logs_.front().job;
  return shares_.at(queues_by_bytes_.rbegin()->second).jobs.begin()->second;
}

void RunningLogs::Drop(JobId job) {
  const auto found = by_job_.find(job);
  if (found == by_job_.end()) return;
  const Log& log = *found->second;
  Share& share = shares_.at(log.queue);
  queues_by_bytes_.erase({share.bytes, log.queue});
  share.bytes -= BytesOfLog(log);
  share.jobs.erase({log.time, job});
  if (share.jobs.empty()) {
    shares_.erase(log.queue);
  } else {
    queues_by_bytes_.emplace(share.bytes, log.queue);
  }
  bytes_ -= BytesOfLog(log);
  logs_.erase(found->second);
  by_job_.erase(found);
}

}  // namespace holdfast
