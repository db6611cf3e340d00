// Commands that a shard's leader proposes without a client: deadlines, dead nodes, the feature
// level (queue/model/feature_level.h), and marks at which replicas are compared.
//
// Thread-safety: loop-bound with its shard. Ownership: all pointers outlive it.

#ifndef HOLDFAST_SERVER_ENGINE_SHARD_LEADER_COMMANDS_H_
#define HOLDFAST_SERVER_ENGINE_SHARD_LEADER_COMMANDS_H_

#include <cstdint>
#include <functional>
#include <string_view>
#include <utility>

#include "absl/functional/function_ref.h"
#include "absl/status/status.h"
#include "base/executor.h"
#include "base/types.h"
#include "queue/machine.h"
#include "replication/replicated_log.h"
#include "server/engine/shard/applier.h"
#include "server/engine/shard/pacing/expiry_steps.h"
#include "server/engine/shard/proposer.h"
#include "server/engine/shard/shard_leadership.h"

namespace holdfast {

class LeaderCommands {
 public:
  // `new_default_retry`: what a shard of a new cluster begins with (RaiseLevelCommand).
  // `on_loaded`: AddDue has more to do.
  LeaderCommands(const Executor* executor, const Machine* machine,
                 const ShardLeadership* leadership, Applier* applier, Proposer* proposer,
                 const RetryPolicy& new_default_retry, std::function<void()> on_loaded)
      : executor_(executor),
        machine_(machine),
        leadership_(leadership),
        applier_(applier),
        proposer_(proposer),
        new_default_retry_(new_default_retry),
        on_loaded_(std::move(on_loaded)) {}

  void BeginTerm() { proposed_level_ = kFirstLevel; }
  void EndTerm() {
    expiry_ = Expiry::kIdle;
    load_effort_ = 0;
  }

  // Adds what is due at `now` to the next entry. REQUIRES: the shard leads.
  void AddDue(LogTime now);
  // The entry built last was proposed at `position`.
  void Proposed(LogPosition position);
  void Applied(LogPosition position);
  // When a deadline is due next; Never() if none is, or while an Expire command is on its way
  // or has to wait.
  LogTime NextDeadline() const;

  // UNIMPLEMENTED, with what to do, if the command needs a higher level than the shard has.
  // Other errors: those of CheckTakenAtLevel.
  absl::Status CheckLevel(std::string_view command) const;

  // Ends the leases of this run of the node, and of earlier ones.
  void ExpireNode(const NodeRun& run);
  // The same for every node with leases here that `is_dead` names. False if there are none.
  bool ExpireNodes(absl::FunctionRef<bool(NodeId)> is_dead);

 private:
  // Of the one Expire command that may be under way.
  enum class Expiry : uint8_t { kIdle, kLoading, kQueued, kProposed };

  bool MayExpire() const;
  void AddLevel();
  void AddExpire(LogTime now);
  // True if it has begun to load rows for the command, which must then wait.
  bool LoadAhead(const Command& expire, LogTime now);
  void AddMark();

  const Executor* const executor_;
  const Machine* const machine_;
  const ShardLeadership* const leadership_;
  Applier* const applier_;
  Proposer* const proposer_;
  const RetryPolicy new_default_retry_;
  const std::function<void()> on_loaded_;
  int load_effort_ = 0;  // for the next Expire command
  Expiry expiry_ = Expiry::kIdle;
  DueOrder expire_order_ = DueOrder::kOldestFirst;  // of the last one
  bool has_backlog_ = false;                        // the last one left work undone
  LogIndex expire_index_;                           // where it is, if proposed
  int64_t expire_began_micros_ = 0;                 // monotonic
  ExpirySteps steps_;
  FeatureLevel proposed_level_ = kFirstLevel;  // in this term
  int64_t next_mark_micros_ = 0;               // not before; monotonic
};

}  // namespace holdfast

#endif  // HOLDFAST_SERVER_ENGINE_SHARD_LEADER_COMMANDS_H_
