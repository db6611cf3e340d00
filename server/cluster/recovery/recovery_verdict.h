// Weighs all evidence against a forced recovery, of a whole node or of one shard.
//
// Every objection refuses the recovery, except:
//
//   - with --force, unless the node's start would discard the recovery anyway (kShardLives)
//   - in a drill, which is the unfenced recovery of a copy, and takes nothing from the cluster
//   - where noted below
//
// No I/O and no clocks. Thread-safety: a function without state.

#ifndef HOLDFAST_SERVER_CLUSTER_RECOVERY_RECOVERY_VERDICT_H_
#define HOLDFAST_SERVER_CLUSTER_RECOVERY_RECOVERY_VERDICT_H_

#include <cstdint>
#include <map>
#include <string>
#include <vector>

#include "base/types.h"
#include "server/cluster/recovery/recovery_check.h"

namespace holdfast {

struct RecoveryEvidence {
  enum class Scope : uint8_t { kShard, kNode, kNodeWithFence };
  // The end of the log from which a shard would continue.
  struct Kept {
    Term term = {};      // of the last entry, or the first term of the shard's generation
    LogIndex last = {};  // 0: it continues from a backup, or from nothing
    LogIndex committed = {};
  };

  Scope scope = Scope::kNode;
  bool is_forced = false;
  std::map<ShardId, Kept> kept = {};            // all shards to recover
  std::map<ShardId, ShardFinding> living = {};  // those of them that are not lost
  // As in RecoverySurvey.
  RespondingNodes responding = {};
  std::vector<NodeId> rejecting = {};
  std::vector<NodeId> recovered = {};
  bool original_runs = false;
  // From the data directory.
  bool was_copied = false;  // since a node last ran on it
  bool is_fenced = false;
};

struct RecoveryObjection {
  // The first one that applies determines what the operator should do instead.
  enum class Kind : uint8_t {
    kShardLives,
    kRecovered,
    kFenced,  // refuses only a fence, so that the jobs of a fenced node can be rescued
    kOriginalRuns,
    kHandshake,
    kMajority,  // refuses a fence only if every shard has one: otherwise no switch-over works
    kNewerData,
  };
  Kind kind = Kind::kShardLives;
  std::string fact = {};  // "node 1 has newer data of shard 3"
  NodeId node = {};       // that has taken over, or is ahead in the most shards
  bool refuses = true;
};

struct RecoveryVerdict {
  std::vector<RecoveryObjection> objections = {};  // by kind
  bool is_drill = false;

  // The first objection that refuses. nullptr: the recovery may proceed.
  const RecoveryObjection* refusal() const;
};

RecoveryVerdict WeighRecovery(const RecoveryEvidence& evidence);

}  // namespace holdfast

#endif  // HOLDFAST_SERVER_CLUSTER_RECOVERY_RECOVERY_VERDICT_H_
