#include "server/services/calls/blocking_engine.h"

#include <atomic>
#include <cstddef>
#include <memory>
#include <string_view>
#include <utility>
#include <vector>

#include "absl/status/status.h"
#include "absl/synchronization/notification.h"
#include "absl/time/time.h"
#include "base/monotonic_time.h"

namespace holdfast {
namespace {

// The state is shared, because the engine may answer after the caller has given up.
template <class Result>
class PendingAnswer {
 public:
  auto Callback() const {
    return [state = state_](Result result) {
      state->result = std::move(result);
      state->done.Notify();
    };
  }

  Result Await(const std::atomic<bool>& cancelled, absl::StatusCode otherwise) const {
    while (!cancelled && MonotonicTime::Now() < deadline_) {
      if (state_->done.WaitForNotificationWithTimeout(absl::Milliseconds(50)))
        return std::move(state_->result);
    }
    Result result;
    result.status = absl::Status(
        otherwise, cancelled ? "The node is stopping." : "The shard did not answer in time.");
    return result;
  }

 private:
  struct State {
    Result result;
    absl::Notification done;
  };
  std::shared_ptr<State> state_ = std::make_shared<State>();
  MonotonicTime deadline_ = MonotonicTime::Now() + absl::Seconds(30);
};

}  // namespace

std::vector<QueryResult> BlockingEngine::AskAll(std::vector<Query> queries) {
  const std::vector<PendingAnswer<QueryResult>> answers(queries.size());
  for (size_t i = 0; i < queries.size() && !cancelled_; ++i) {
    engine_->Ask(std::move(queries[i]), answers[i].Callback());
  }
  std::vector<QueryResult> results;
  results.reserve(answers.size());
  for (const auto& answer : answers)
    results.push_back(answer.Await(cancelled_, absl::StatusCode::kUnavailable));
  return results;
}

bool BlockingEngine::Pause(absl::Duration duration) const {
  absl::Notification().WaitForNotificationWithTimeout(duration);
  return !cancelled_;
}

ExecuteResult BlockingEngine::Execute(const Command& command) {
  const PendingAnswer<ExecuteResult> answer;
  if (!cancelled_) engine_->Execute(command, answer.Callback(), kNoClient);
  return answer.Await(cancelled_, absl::StatusCode::kUnknown);
}

ExecuteResult BlockingEngine::Enqueue(std::string_view queue, EnqueueEncoder command) {
  const PendingAnswer<ExecuteResult> answer;
  if (!cancelled_) engine_->Enqueue(queue, std::move(command), answer.Callback(), kNoClient);
  return answer.Await(cancelled_, absl::StatusCode::kUnknown);
}

}  // namespace holdfast
