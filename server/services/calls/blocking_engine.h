// The engine for threads that may wait. After 30 s or Cancel, a query gives up with UNAVAILABLE,
// and a command with UNKNOWN.
//
// Thread-safety: thread-safe, but never on a thread of the engine.

#ifndef HOLDFAST_SERVER_SERVICES_CALLS_BLOCKING_ENGINE_H_
#define HOLDFAST_SERVER_SERVICES_CALLS_BLOCKING_ENGINE_H_

#include <atomic>
#include <functional>
#include <iterator>
#include <string_view>
#include <utility>
#include <vector>

#include "absl/time/time.h"
#include "server/engine/engine.h"

namespace holdfast {

class BlockingEngine {
 public:
  explicit BlockingEngine(Engine* engine, std::function<bool()> is_placed = nullptr)
      : engine_(engine), is_placed_(std::move(is_placed)) {}

  // Whether another node may answer a query. If not, a stale query sees all that earlier ones saw.
  bool is_placed() const { return is_placed_ != nullptr && is_placed_(); }

  template <class Asked>
  typename Asked::Result Ask(Asked query) {
    return std::move(AskAll({Query(std::move(query))}).front());
  }
  // Runs the queries concurrently. One result for each, in order.
  std::vector<QueryResult> AskAll(std::vector<Query> queries);
  template <class Asked, class Result = typename Asked::Result>
  std::vector<Result> AskAll(const std::vector<Asked>& queries) {
    std::vector<QueryResult> results = AskAll(std::vector<Query>(queries.begin(), queries.end()));
    return {std::move_iterator(results.begin()), std::move_iterator(results.end())};
  }
  ExecuteResult Execute(const Command& command);
  ExecuteResult Enqueue(std::string_view queue, EnqueueEncoder command);
  // Waits before a retry. False after Cancel.
  bool Pause(absl::Duration duration) const;
  uint32_t shards() const { return engine_->Info().shards; }
  FeatureLevel level() const { return engine_->Info().level; }
  LogDuration wall_shift() const { return engine_->Info().wall_shift.Now(); }

  // Makes calls give up soon, now and from now on.
  void Cancel() { cancelled_ = true; }

 private:
  Engine* const engine_;
  const std::function<bool()> is_placed_;
  std::atomic<bool> cancelled_{false};
};

}  // namespace holdfast

#endif  // HOLDFAST_SERVER_SERVICES_CALLS_BLOCKING_ENGINE_H_
