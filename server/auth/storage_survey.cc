#include "server/auth/storage_survey.h"

#include <algorithm>
#include <cstdint>
#include <iterator>
#include <string_view>
#include <utility>

#include "queue/tables/outbox.h"
#include "server/auth/queue_lister.h"

namespace holdfast::auth {

void StorageSurvey::Start(std::vector<std::shared_ptr<Caller>> callers) {
  if (callers.empty()) return;
  callers_ = std::move(callers);
  started_ = MonotonicTime::Now();
  rest_min_ =
      std::clamp(absl::Milliseconds(10) * remote_shards_ * static_cast<int64_t>(callers_.size()),
                 absl::Milliseconds(500), absl::Seconds(30));
  CountRemoteShards();
  SurveyNextCaller();
}

void StorageSurvey::CountRemoteShards() {
  if (is_stopped_ || started_ < next_count_) return;
  next_count_ = started_ + absl::Seconds(30);
  engine_->Ask(ReplicasQuery(), [this,
                                 shards = engine_->Info().shards](const ReplicasResult& result) {
    if (!result.status.ok()) return;
    loop_->Post([this, remote = shards - std::ssize(result.replicas)] { remote_shards_ = remote; });
  });
}

void StorageSurvey::SurveyNextCaller() {
  if (callers_.empty()) {
    const MonotonicTime now = MonotonicTime::Now();
    next_round_ = now + std::max(rest_min_, 9 * (now - started_));
    return;
  }
  found_ = {};
  callers_.back()->usage().BeginSurvey();
  AddOutbox();
}

// Before the queues: a job that arrives in between then counts twice rather than not at all.
void StorageSurvey::AddOutbox() {
  if (is_stopped_) return;
  const auto add = [this](const LaneListResult& result) {
    for (const LaneView& lane : result.lanes) {
      const std::string_view target =
          LaneEnds{.target = lane.target, .source = lane.source}.target_queue();
      if (target.empty() || !callers_.back()->May(Permission::kEnqueue, target)) continue;
      found_.jobs += lane.entries;
      found_.bytes += lane.bytes;
    }
    AddPage("");
  };
  engine_->Ask(LaneListQuery{.stale = true}, [loop = loop_, add](LaneListResult result) {
    loop->Post([add, result = std::move(result)] { add(result); });
  });
}

void StorageSurvey::AddPage(const std::string& after) {
  if (is_stopped_) return;
  const auto add = [this](const QueueListResult& result) {
    for (const QueueRecord& queue : result.queues) {
      for (const uint64_t count : queue.counts) found_.jobs += count;
      found_.bytes += queue.bytes + queue.finished->bytes;
    }
    if (result.status.ok()) {
      if (result.more && !result.queues.empty()) return AddPage(result.queues.back().name);
      callers_.back()->usage().EndSurvey(found_);
    }
    callers_.pop_back();
    SurveyNextCaller();
  };
  ListMatchingQueues(engine_, callers_.back()->permissions().PatternsOf(Permission::kEnqueue),
                     {.after = after, .prefix = "", .limit = 500, .stale = true},
                     [loop = loop_, add](QueueListResult result) {
                       loop->Post([add, result = std::move(result)] { add(result); });
                     });
}

}  // namespace holdfast::auth
