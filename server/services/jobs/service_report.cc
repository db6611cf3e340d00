// HoldfastService::ReportLeases: one command for each shard of the stream's queues.

#include <algorithm>
#include <cstddef>
#include <cstdint>
#include <map>
#include <memory>
#include <optional>
#include <string>
#include <utility>
#include <vector>

#include "absl/base/thread_annotations.h"
#include "absl/strings/str_cat.h"
#include "absl/synchronization/mutex.h"
#include "server/api/validation.h"
#include "server/services/calls/unary.h"
#include "server/services/jobs/service.h"
#include "server/services/jobs/stream_key.h"

namespace holdfast {
namespace {

// Finishes the call when the last shard has responded and drops its reference.
class ReportOutcome {
 public:
  explicit ReportOutcome(rpc::Call* call) : call_(call) {}
  ~ReportOutcome() { call_->Finish(failure_.has_value() ? failure_->ToGrpc() : grpc::Status::OK); }

  void Add(const ExecuteResult& result) {
    absl::MutexLock lock(&mutex_);
    if (!failure_.has_value()) failure_ = WholeFailure(result, 0);
  }

 private:
  rpc::Call* const call_;
  absl::Mutex mutex_;
  std::optional<Failure> failure_ ABSL_GUARDED_BY(mutex_);
};

}  // namespace

void HoldfastService::ReportLeases(rpc::Call* call, const v1::ReportLeasesRequest* request,
                                   v1::ReportLeasesResponse*) {
  const std::optional<Holder> holder = HolderOfStreamKey(request->stream_key());
  if (!holder.has_value() || !holder->is_reportable()) {
    return Refuse(call, {"stream_key", "is not the stream_key of a Work stream's first response"});
  }
  std::vector<std::string> queues;
  if (const Violation violation = CheckQueueNames("queues", request->queues(), &queues)) {
    return Refuse(call, *violation);
  }
  if (const auto count = static_cast<size_t>(request->leases_size()); count > kReportedLeasesMax) {
    return Refuse(call, {"leases", absl::StrCat("has ", count, " items, more than ",
                                                kReportedLeasesMax, "; nothing was done")});
  }
  const uint32_t shards = std::max(environment_.engine->Info().shards, 1u);
  std::map<uint64_t, ReportCommand> commands;
  for (const std::string& queue : queues) {
    commands.try_emplace(ShardOfQueue(queue, shards).value(), ReportCommand{queue, *holder});
  }
  for (const v1::Lease& lease : request->leases()) {
    const auto command = commands.find(lease.job_id() % shards);
    if (command == commands.end()) continue;
    command->second.received.push_back({JobId(lease.job_id()), LeaseToken(lease.token())});
  }
  // A shard without a leader must not hold up the others.
  const auto outcome = std::make_shared<ReportOutcome>(call);
  for (auto& [shard, command] : commands) {
    EngineOf(call)->Execute(
        {.request = {}, .body = std::move(command)},
        [outcome = outcome](const ExecuteResult& result) mutable {
          std::exchange(outcome, nullptr)->Add(result);
        },
        ClientOf(call));
  }
}

}  // namespace holdfast
