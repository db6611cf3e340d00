#include "server/daemon/serve_ailments.h"

#include <algorithm>
#include <cstdint>
#include <memory>
#include <string>
#include <utility>

#include "absl/strings/str_cat.h"
#include "absl/time/time.h"
#include "base/logging.h"
#include "base/monotonic_time.h"

namespace holdfast {
namespace {

constexpr int64_t kLookForHungLogMicros = 1'000'000;
// A look that is so late means that the process stood still.
constexpr absl::Duration kLookLateAfterPause = absl::Seconds(2);

void LogBrokenLink(NodeId other, NodeId via) {
  if (via == NodeId()) {
    return LogEvent(Severity::kInfo, "detour_ended",
                    absl::StrCat("the detour to node ", other.value(), " has ended"),
                    {{"member", other.value()}});
  }
  LogEvent(Severity::kWarning, "link_broken",
           absl::StrCat("node ", other.value(), " is up but cannot be reached directly. ",
                        "Messages go through node ", via.value(), ": check the network"),
           {{"member", other.value()}, {"via", via.value()}});
}

void OnSickDisks(ServedNode* node, NodeId changed, const ClusterFacts& facts) {
  const auto is_sick = [&facts](NodeId member) {
    const auto heard = facts.find(member);
    return heard != facts.end() && heard->second.ailments.has_sick_disk;
  };
  LogEvent(is_sick(changed) ? Severity::kError : Severity::kInfo,
           is_sick(changed) ? "disk_sick" : "disk_well",
           absl::StrCat("the disk of node ", changed.value(),
                        is_sick(changed) ? " hangs or crawls, so that node hands over its shards"
                                         : " is no longer reported as sick"),
           {{"member", changed.value()}});
  // A load balancer must never lose most nodes this way.
  const auto sick = static_cast<size_t>(
      std::ranges::count_if(facts, [&](const auto& heard) { return is_sick(heard.first); }));
  node->grpc->SetUnfit(is_sick(node->data->identity().node) && 2 * sick < facts.size());
}

void LogHungLog(NodeId self) {
  LogEvent(Severity::kError, "disk_sick",
           absl::StrCat("the disk of node ", self.value(), " hangs, so that node is not ready"),
           {{"member", self.value()}});
}

void LogRecoveredLog(NodeId self) {
  LogEvent(Severity::kInfo, "disk_well",
           absl::StrCat("the disk of node ", self.value(), " no longer hangs"),
           {{"member", self.value()}});
}

// Runs on the loop of OnSickDisks, which never waits for the disk for long.
struct HungLogWatch {
  ServedNode* node = nullptr;
  bool hung = false;  // at the last look
  MonotonicTime planned = MonotonicTime::InfiniteFuture();

  void operator()() const {
    const MonotonicTime now = MonotonicTime::Now();
    if (now - kLookLateAfterPause > planned) node->log->NoteResumed();
    const bool hangs = node->membership->Get()->members.size() < 3 && node->log->Hangs();
    // At each look, because OnSickDisks may clear it when the cluster shrinks.
    if (hangs || hung) node->grpc->SetUnfit(hangs);
    if (hangs && !hung) LogHungLog(node->data->identity().node);
    if (hung && !hangs) LogRecoveredLog(node->data->identity().node);
    Executor* const loop = node->cluster->executor();
    const MonotonicTime next = now + absl::Microseconds(kLookForHungLogMicros);
    loop->RunAt(loop->MonotonicMicros() + kLookForHungLogMicros,
                HungLogWatch{.node = node, .hung = hangs, .planned = next});
  }
};

}  // namespace

void PrepareAilments(ServedNode* node, ClusterNode::Options* options) {
  node->probe = std::make_unique<DiskProbe>(node->data->path());
  options->placement_parts.checked_disk = {
      .sync = [node](Task done) { node->probe->Sync(std::move(done)); },
      .log_sync_micros = [node] { return absl::ToInt64Microseconds(node->log->LatestSync()); }};
  options->placement_parts.on_sick_disks = [node](NodeId changed, const ClusterFacts& facts) {
    OnSickDisks(node, changed, facts);
  };
  options->hooks.on_broken_link = LogBrokenLink;
  options->hooks.on_report_request = [node](const std::string& request,
                                            ForwardServer::Reply reply) {
    node->reporter->GetReportByDetour(request, std::move(reply));
  };
}

void WatchForHungLog(ServedNode* node) {
  node->cluster->executor()->Post(HungLogWatch{.node = node});
}

std::set<NodeId> SoundNodes(const ServedNode& node) {
  std::set<NodeId> nodes = node.cluster->NodesUp();
  const std::shared_ptr<const ClusterFacts> facts = node.cluster->placement()->facts();
  for (const auto& [member, heard] : *facts) {
    if (heard.ailments.has_sick_disk) nodes.erase(member);
  }
  const Ailments own = node.cluster->OwnAilments();
  for (const NodeId cut_off : own.broken_links) nodes.erase(cut_off);
  return nodes;
}

bool AskByDetour(const ServedNode& node, NodeId other, const peer::v1::GetReportRequest& request,
                 ClusterMonitor::Options::Replied replied) {
  if (!std::ranges::binary_search(node.cluster->OwnAilments().broken_links, other)) return false;
  node.cluster->peers()->Forward(
      node.membership->Get()->ReplicaOf(other), ShardId(0),
      std::make_shared<const std::string>(NodeReporter::EncodeDetourRequest(request)),
      [replied = std::move(replied)](Forwarder::Result,
                                     std::shared_ptr<const std::string> reply) mutable {
        std::move(replied)(std::move(reply));
      });
  return true;
}

}  // namespace holdfast
