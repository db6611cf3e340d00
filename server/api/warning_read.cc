#include "server/api/warning_read.h"

#include <atomic>
#include <memory>
#include <utility>

#include "base/executor.h"

namespace holdfast {
namespace {

// The first of the response and the timeout ends it.
class WarningRead {
 public:
  explicit WarningRead(QueryDone done) : done_(std::move(done)) {}

  void End(QueryResult result) {
    if (!has_ended_.exchange(true)) std::exchange(done_, nullptr)(std::move(result));
  }

 private:
  std::atomic<bool> has_ended_{false};
  QueryDone done_;
};

}  // namespace

void AskForWarning(Engine* engine, const rpc::Call* call, Query query, QueryDone done,
                   absl::Duration timeout) {
  const auto read = std::make_shared<WarningRead>(std::move(done));
  Executor* const loop = call->loop();
  // In one task, so that the timeout cannot end the call and its confined engine during Ask.
  auto ask = [engine, loop, read, timeout, query = std::move(query)] {
    loop->RunAt(loop->MonotonicMicros() + absl::ToInt64Microseconds(timeout),
                [read] { read->End(FailedQuery(absl::UnavailableError("timed out"))); });
    engine->Ask(query, [read](QueryResult result) {
      read->End(result.status.ok() ? std::move(result) : FailedQuery(result.status));
    });
  };
  if (loop->IsCurrent()) return ask();
  loop->Post(std::move(ask));
}

}  // namespace holdfast
