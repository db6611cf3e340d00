#include "tests/sim/lost_nodes.h"

#include <functional>
#include <utility>

#include "queue/model/command.h"
#include "server/engine/codec/command_codec.h"
#include "server/engine/shard/pacing/submission.h"

namespace holdfast::sim {

void ReportLostNodes(EngineCluster* cluster, ShardId shard, const std::function<bool()>& suspects) {
  EngineNode* const leader = cluster->Find(kLeaderSlot, shard);
  if (leader == nullptr) return;
  leader->loop().Post([cluster, leader, suspects, works = leader->at(shard).shard().works()] {
    for (const NodeRun& run : works->machine().OpenRuns()) {
      if (run.incarnation >= kNeverLost) continue;
      const EngineNode* const node = cluster->Find(run.node.value() - 1, ShardId());
      // See holder_registry.h for the numbers.
      const bool has_restarted = run.incarnation >> 20 < node->incarnation();
      if (!has_restarted && (node == leader || !suspects())) continue;
      Submission submission;
      submission.command =
          EncodeCommand({.request = {}, .body = NodeLostCommand{run.node, run.incarnation}});
      works->Submit(std::move(submission));
    }
  });
}

}  // namespace holdfast::sim
