// Watches and steers the placement of a cluster's shards, as an operator would.
//
// Its pins only swap nodes within a zone. So every shard keeps a majority without any one zone,
// also during a move.
//
// Bounds: kPinsMax pins at a time.

#ifndef HOLDFAST_TESTS_CLUSTER_CHAOS_SHARD_PLACER_H_
#define HOLDFAST_TESTS_CLUSTER_CHAOS_SHARD_PLACER_H_

#include <cstdint>
#include <deque>
#include <functional>
#include <map>
#include <set>
#include <string>
#include <vector>

#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "absl/time/time.h"
#include "base/prng.h"
#include "proto/holdfast/placement/v1/placement.pb.h"
#include "tests/cluster/chaos/cluster.h"

namespace holdfast::testing {

using PlacementView = placement::v1::PlacementView;
using ShardPlacement = placement::v1::ShardPlacement;

// The shard's voters once its move has ended. Nodes count from 0, as in Cluster.
std::set<int> VotersOf(const ShardPlacement& shard);
// The shards whose voters include the node.
std::set<uint32_t> ShardsOf(const PlacementView& view, int node);

// Errors of all methods: those of Cluster::Retry. A timeout comes with the latest placement.
// Thread-safety: thread-compatible. Ownership: the cluster outlives it.
class ShardPlacer {
 public:
  static constexpr size_t kPinsMax = 2;

  struct Move {
    uint32_t shard = 0;
    std::set<int> from = {};  // all voters before it
    std::set<int> to = {};    // all voters after it
  };
  using Check = std::function<absl::Status(const PlacementView&)>;

  explicit ShardPlacer(Cluster* cluster) : cluster_(*cluster) {}

  // Long enough to move every shard, one after the other.
  absl::Duration patience() const;

  // Asks one of `nodes` that runs, another one each time. UNAVAILABLE: it does not answer, or its
  // view is older than an earlier one.
  absl::StatusOr<PlacementView> Look(const std::vector<int>& nodes);
  // Looks at any node until `check` accepts a view, and returns that view.
  absl::StatusOr<PlacementView> Await(const std::string& what, const Check& check);
  // Waits until nothing moves or waits, and each shard has its number of replicas.
  absl::StatusOr<PlacementView> AwaitSettled();
  // Waits until every shard would keep a majority without `nodes`, before and after its move.
  absl::Status AwaitDispensable(const std::vector<int>& nodes);
  // Waits until one of `nodes` leads each shard, as they see it.
  absl::Status AwaitLeadersAmong(const std::vector<int>& nodes);

  // Pins a random shard, with at least one other voter. Returns before the move begins.
  absl::StatusOr<Move> PinElsewhere(Prng* random);
  // Removes the oldest pin if there would be too many.
  absl::Status Pin(uint32_t shard, const std::set<int>& nodes);
  absl::Status UnpinAll();
  // Waits a few seconds at most for any move to be in progress. False: none was seen.
  absl::StatusOr<bool> AwaitAnyMove();
  // `holdfast cluster ARGUMENTS`, repeated until it succeeds.
  absl::Status Order(const std::vector<std::string>& arguments);

  // Both count only what the views have shown, so they may be too low.
  uint64_t moves_completed() const { return moves_completed_; }
  // Of these, moves to a node that had kept the shard before.
  uint64_t moves_back() const { return moves_back_; }

 private:
  struct Homes {
    std::set<int> present = {};
    std::set<int> ever = {};
  };

  absl::StatusOr<PlacementView> AwaitAt(const std::vector<int>& nodes, const std::string& what,
                                        const Check& check);
  void CountMoves(const PlacementView& view);
  absl::Status UnpinOldest();

  Cluster& cluster_;
  PlacementView latest_;
  size_t looks_ = 0;
  std::deque<uint32_t> pinned_;      // oldest first
  std::map<uint32_t, Homes> homes_;  // by shard
  uint64_t moves_completed_ = 0;
  uint64_t moves_back_ = 0;
};

}  // namespace holdfast::testing

#endif  // HOLDFAST_TESTS_CLUSTER_CHAOS_SHARD_PLACER_H_
