#include "server/daemon/serve_readiness.h"

#include <cstdint>
#include <optional>
#include <set>
#include <string>

#include "absl/status/status.h"
#include "server/daemon/serve_placement.h"

namespace holdfast {
namespace {

constexpr int64_t kLookForLeadersMicros = 20'000;
// By then, a shard without a majority has stopped. Before, its nodes may only be slow to connect.
constexpr int64_t kWaitForAllShardsMicros = 10'000'000;

uint32_t CountLeaders(const ServedMember& member) {
  const LeaderTable& leaders = *member.engine->leaders();
  uint32_t led = 0;
  for (uint32_t shard = 0; shard < leaders.shards(); ++shard) {
    if (leaders.NodeOf(ShardId(shard)) != NodeId()) ++led;
  }
  return led;
}

// A load balancer must not take the healthy queues of a placed cluster down with the stopped ones.
bool ServesSomeShards(const ServedMember& member) {
  return member.cluster->placement()->table()->is_placed() && CountLeaders(member) > 0;
}

// Of all shards that the node keeps, and of most shards.
bool KnowsEnoughLeaders(const ServedMember& member) {
  const LeaderTable& leaders = *member.engine->leaders();
  const std::optional<std::set<uint32_t>> kept =
      ShardsKeptBy(member.data.dir->identity().node, member);
  for (uint32_t shard = 0; shard < leaders.shards(); ++shard) {
    const bool is_kept = !kept.has_value() || kept->contains(shard);
    if (is_kept && leaders.NodeOf(ShardId(shard)) == NodeId()) return false;
  }
  return 2 * CountLeaders(member) > leaders.shards();
}

// During an outage, the node serves what it can. Tokens from files work without shard 0.
bool MayCatchUp(const ServedMember& member, int64_t waited_micros) {
  if (member.raise->IsNeeded()) return false;
  if (waited_micros < kWaitForAllShardsMicros || !ServesSomeShards(member)) {
    return KnowsEnoughLeaders(member) && member.process.auth->IsReady();
  }
  return member.process.auth->IsReady() || !member.cluster->QuorumLoss().empty();
}

// A node that serves before it has caught up would let a rolling restart leave the next majority
// with a copy that is behind. The second round takes what came during the first.
void CatchUpTwice(ServedMember* member, GrpcServer* grpc, int64_t since_micros, int rounds) {
  Executor* const loop = member->engine->first_loop();
  const auto look_again = [=] {
    loop->RunAt(loop->MonotonicMicros() + kLookForLeadersMicros,
                [=] { CatchUpTwice(member, grpc, since_micros, 0); });
  };
  if (!MayCatchUp(*member, loop->MonotonicMicros() - since_micros)) return look_again();
  if (rounds == 2) return grpc->SetReady();
  member->engine->CatchUp([=](const absl::Status& status) {
    loop->Post([=, ok = status.ok()] {
      if (!ok) return look_again();
      CatchUpTwice(member, grpc, since_micros, rounds + 1);
    });
  });
}

}  // namespace

void WatchReadiness(ServedMember* member, GrpcServer* grpc) {
  Executor* const loop = member->engine->first_loop();
  loop->Post([=] { CatchUpTwice(member, grpc, loop->MonotonicMicros(), 0); });
}

std::string WhyNotReady(const ServedMember& member, const GrpcServer& grpc) {
  const v1::NodeInfo info = grpc.Info();
  if (info.draining()) return "the node is stopping";
  if (std::string loss = member.cluster->QuorumLoss(); !loss.empty() && !ServesSomeShards(member)) {
    return loss;
  }
  if (std::string finding = member.raise->Finding(); !finding.empty()) return finding;
  if (grpc.is_unfit()) return "the disk is sick: it hangs or crawls";
  if (member.disk_watch->RefusesAlone()) return "the disk is full, but other nodes accept jobs";
  return info.ready() ? "" : "the node is looking for leaders or catching up";
}

}  // namespace holdfast
