// One shard's queries on their way to other nodes.
//
// A query changes nothing, so it is sent as often as needed, and the first answer to any attempt
// counts. A linearizable one goes to the leader, and again after a refusal or an election. A stale
// one tries the leader and then each other replica once, and does not wait for an election.
//
// Bounds: the constants below. Thread-safety: loop-bound with its shard. Ownership: the pointers
// outlive it, and it outlives the tasks that it has posted.

#ifndef HOLDFAST_SERVER_ENGINE_ROUTING_REMOTE_READS_H_
#define HOLDFAST_SERVER_ENGINE_ROUTING_REMOTE_READS_H_

#include <cstddef>
#include <cstdint>
#include <map>
#include <memory>
#include <string>
#include <utility>
#include <vector>

#include "absl/container/btree_set.h"
#include "absl/functional/any_invocable.h"
#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "base/executor.h"
#include "base/types.h"
#include "server/engine/routing/forward/forwarder.h"
#include "server/engine/routing/read_route.h"

namespace holdfast {

class RemoteReads {
 public:
  // Then UNAVAILABLE, as for a read barrier.
  static constexpr int64_t kWaitMicrosMax = 5'000'000;
  // A stale query goes to the next replica after so long without an answer.
  static constexpr int64_t kPatienceMicros = 500'000;
  static constexpr size_t kInFlightMax = 256;
  // Including those in flight. More are answered RESOURCE_EXHAUSTED.
  static constexpr size_t kCallsMax = 100'000;

  // Gets a reply whose status is OK, or nullptr if the local replica can answer now.
  using Done = absl::AnyInvocable<void(absl::StatusOr<std::shared_ptr<const std::string>>) &&>;

  RemoteReads(Executor* executor, Forwarder* forwarder, const ReadRoute* route)
      : executor_(executor), forwarder_(forwarder), route_(route) {}

  void Ask(std::string request, Freshness freshness, Done done);
  void OnRouteChanged();
  // Answers everything UNAVAILABLE, now and from now on.
  void Stop();

 private:
  struct Call {
    std::shared_ptr<const std::string> request = nullptr;
    Freshness freshness = Freshness::kLinearizable;
    Done done = nullptr;
    int64_t deadline_micros = 0;
    int64_t due_micros = 0;  // its place in due_
    uint32_t attempts = 0;
    uint32_t unanswered = 0;            // attempts
    ReplicaId sent_to = {};             // by the attempt that counts as in flight; 0: none does
    std::vector<ReplicaId> tried = {};  // if stale
    absl::Status refusal = {};          // the last one
  };
  using Calls = std::map<uint64_t, Call>;

  void Enqueue(Calls::iterator it);
  void Pump();
  void Send(Calls::iterator it);
  // 0: none.
  ReplicaId NextTarget(const Call& call) const;
  void OnReply(uint64_t number, uint32_t attempt, std::shared_ptr<const std::string> reply);
  void LeaveFlight(Call* call);
  void SetDue(Calls::iterator it, int64_t at_micros);
  void SetTimer();
  void OnTimer();
  void GiveUp(Calls::iterator it);
  void Finish(Calls::iterator it, absl::StatusOr<std::shared_ptr<const std::string>> reply);

  Executor* const executor_;
  Forwarder* const forwarder_;
  const ReadRoute* const route_;
  Calls calls_;  // by number
  uint64_t calls_made_ = 0;
  absl::btree_set<uint64_t> unsent_;                   // they wait for room
  absl::btree_set<std::pair<int64_t, uint64_t>> due_;  // each call's next attempt or deadline
  absl::btree_set<int64_t> timers_;                    // that have not fired
  size_t in_flight_ = 0;
  bool pumping_ = false;
  bool stopped_ = false;
};

}  // namespace holdfast

#endif  // HOLDFAST_SERVER_ENGINE_ROUTING_REMOTE_READS_H_
