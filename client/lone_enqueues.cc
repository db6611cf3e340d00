#include "client/lone_enqueues.h"

#include <grpc/support/time.h>

#include <algorithm>
#include <cstddef>
#include <optional>
#include <utility>

#include "client/doubt.h"
#include "client/status.h"

namespace holdfast {
namespace {

constexpr size_t kKeptStreamsMax = 16;
constexpr size_t kLoneQueuesMax = 1000;

absl::Duration TimeLeftOfAttempt(const grpc::ClientContext& context) {
  const gpr_timespec left = gpr_convert_clock_type(context.raw_deadline(), GPR_TIMESPAN);
  return absl::Seconds(left.tv_sec) + absl::Nanoseconds(left.tv_nsec);
}

}  // namespace

grpc::Status LoneEnqueues::Send(const Node& node, grpc::ClientContext* context,
                                const v1::EnqueueRequest& request, v1::EnqueueResponse* response,
                                absl::FunctionRef<grpc::Status()> call) {
  const MonotonicTime now = MonotonicTime::Now();
  Streams taken = Take(node, request.queue(), now);
  std::optional<grpc::Status> status;
  bool is_lost = false;
  if (!taken.empty()) {
    const absl::Duration patience = std::min(limits_.silence_max, TimeLeftOfAttempt(*context) / 2);
    status = taken.front().Send(request, now + patience, response);
    if (!status.has_value()) {
      is_lost = true;
      taken.clear();
      const absl::MutexLock lock(&mutex_);
      --streams_;
      rests_until_ = now + limits_.rest_after_failure;
    }
  }
  if (!status.has_value()) status = call();
  if (is_lost && !status->ok()) {
    if (const absl::Status error = FromGrpc(*status); !LeavesDoubt(error)) {
      status = UnknownDespite(error);
    }
  }
  const absl::MutexLock lock(&mutex_);
  streak_ = status->ok() ? streak_ + 1 : 0;
  idle_.splice(idle_.begin(), taken);
  return *std::move(status);
}

LoneEnqueues::Streams LoneEnqueues::Take(const Node& node, const std::string& queue,
                                         MonotonicTime now) {
  // Streams are opened and closed outside the lock.
  Streams taken;
  Streams dropped;
  {
    const absl::MutexLock lock(&mutex_);
    if (now - std::exchange(last_job_, now) > limits_.gap_max) streak_ = 0;
    const bool rests = now < rests_until_;
    const bool wants_stream = !IsHintDue(queue, now) && !rests && streak_ >= limits_.streak_min;
    for (auto next = idle_.begin(); next != idle_.end();) {
      const auto stream = next++;
      if (rests || stream->IsOld(now)) {
        dropped.splice(dropped.end(), idle_, stream);
      } else if (wants_stream && taken.empty() && stream->LeadsTo(node)) {
        taken.splice(taken.end(), idle_, stream);
      }
    }
    streams_ -= dropped.size();
    if (!wants_stream || !taken.empty() || streams_ >= kKeptStreamsMax) return taken;
    ++streams_;
  }
  taken.emplace_back(node);
  return taken;
}

bool LoneEnqueues::IsHintDue(const std::string& queue, MonotonicTime now) {
  if (hints_.size() >= kLoneQueuesMax) hints_.clear();
  NextHint& next = hints_[queue];
  if (next.jobs_left > 0) {
    --next.jobs_left;
    return false;
  }
  if (now < next.time) return false;
  next = {.time = now + limits_.time_per_hint, .jobs_left = limits_.jobs_per_hint};
  return true;
}

}  // namespace holdfast
