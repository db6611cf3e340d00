#include "tests/cluster/chaos/progress_probes.h"

#include <algorithm>
#include <utility>

#include "absl/strings/str_cat.h"
#include "absl/time/clock.h"
#include "queue/model/command.h"

namespace holdfast::testing {
namespace {

constexpr absl::Duration kProbesApart = absl::Milliseconds(100);
constexpr absl::Duration kProbeTimeout = absl::Seconds(15);

template <class Request, class Response>
bool SendProbe(v1::Holdfast::StubInterface* stub,
               grpc::Status (v1::Holdfast::StubInterface::*method)(grpc::ClientContext*,
                                                                   const Request&, Response*),
               const Request& request, Response* response) {
  grpc::ClientContext context;
  context.set_deadline(absl::ToChronoTime(absl::Now() + kProbeTimeout));
  return (stub->*method)(&context, request, response).ok();
}

bool EnqueueProbe(const std::string& queue, v1::Holdfast::StubInterface* stub) {
  v1::EnqueueRequest request;
  request.set_queue(queue);
  request.add_jobs();
  v1::EnqueueResponse response;
  return SendProbe(stub, &v1::Holdfast::StubInterface::Enqueue, request, &response) &&
         !response.results(0).has_error();
}

bool WorkOnProbes(const v1::ReserveRequest& request, v1::Holdfast::StubInterface* stub) {
  v1::ReserveResponse reserved;
  if (!SendProbe(stub, &v1::Holdfast::StubInterface::Reserve, request, &reserved)) return false;
  if (reserved.jobs().empty()) return false;
  v1::DeleteRequest done;
  for (const auto& job : reserved.jobs()) *done.add_leases() = job.lease();
  v1::DeleteResponse deleted;
  return SendProbe(stub, &v1::Holdfast::StubInterface::Delete, done, &deleted);
}

}  // namespace

std::string QueueInShard(const std::string& kind, uint32_t shard, uint32_t shards) {
  for (int number = 0;; ++number) {
    std::string name = absl::StrCat(kind, "-", number);
    if (ShardOfQueue(name, shards) == ShardId(shard)) return name;
  }
}

ProgressProbes::ProgressProbes(const std::vector<std::string>& addresses,
                               const std::set<uint32_t>& probed, uint32_t shards)
    : longest_(probed.size() + 1) {
  const auto start = [&](const Attempt& attempt) {
    const size_t number = threads_.size();
    threads_.emplace_back([this, attempt, number, address = addresses[number % addresses.size()]] {
      Repeat(address, attempt, &longest_[number]);
    });
  };
  v1::ReserveRequest reserve;
  reserve.set_max_jobs(200);
  reserve.mutable_wait()->set_seconds(1);
  reserve.mutable_lease()->set_seconds(20);
  for (uint32_t shard = 0; shard < shards; ++shard) {
    const bool is_probed = probed.contains(shard);
    const std::string queue = QueueInShard(is_probed ? "progress" : "idle", shard, shards);
    reserve.add_queues(queue);
    if (is_probed) start(std::bind_front(EnqueueProbe, queue));
  }
  start(std::bind_front(WorkOnProbes, reserve));
}

void ProgressProbes::Repeat(const std::string& address, const Attempt& attempt,
                            absl::Duration* longest) const {
  absl::Time last = absl::Now();
  const auto connection = Connection::Open(address);
  while (!stop_.WaitFor(kProbesApart)) {
    if (!connection.ok() || !attempt((*connection)->stub())) continue;
    const absl::Time now = absl::Now();
    *longest = std::max(*longest, now - std::exchange(last, now));
  }
  *longest = std::max(*longest, absl::Now() - last);
}

ProgressProbes::Pauses ProgressProbes::Stop() {
  stop_.Set();
  for (std::thread& thread : std::exchange(threads_, {})) thread.join();
  Pauses pauses = {.enqueue = absl::ZeroDuration(), .work = longest_.back()};
  for (size_t i = 0; i + 1 < longest_.size(); ++i) {
    pauses.enqueue = std::max(pauses.enqueue, longest_[i]);
  }
  return pauses;
}

}  // namespace holdfast::testing
