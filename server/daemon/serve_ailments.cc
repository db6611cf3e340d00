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
  ServedMember* member = nullptr;
  GrpcServer* grpc = nullptr;
  bool hung = false;  // at the last look
  MonotonicTime planned = MonotonicTime::InfiniteFuture();

  void operator()() const {
    const MonotonicTime now = MonotonicTime::Now();
    if (now - kLookLateAfterPause > planned) member->data.log->NoteResumed();
    const bool hangs = member->membership->Get()->members.size() < 3 && member->data.log->Hangs();
    // At each look, because OnSickDisks may clear it when the cluster shrinks.
    if (hangs || hung) grpc->SetUnfit(hangs);
    if (hangs && !hung) LogHungLog(member->data.dir->identity().node);
    if (hung && !hangs) LogRecoveredLog(member->data.dir->identity().node);
    Executor* const loop = member->cluster->executor();
    const MonotonicTime next = now + absl::Microseconds(kLookForHungLogMicros);
    loop->RunAt(loop->MonotonicMicros() + kLookForHungLogMicros,
                HungLogWatch{.member = member, .grpc = grpc, .hung = hangs, .planned = next});
  }
};

}  // namespace

void PrepareAilments(ServedMember* member, ClusterNode::Options* options) {
  member->data.probe = std::make_unique<DiskProbe>(member->data.dir->path());
  options->placement_parts.checked_disk = {
      .sync = [member](Task done) { member->data.probe->Sync(std::move(done)); },
      .log_sync_micros =
          [member] { return absl::ToInt64Microseconds(member->data.log->LatestSync()); }};
  options->hooks.on_broken_link = LogBrokenLink;
  options->hooks.on_report_request = [member](const std::string& request,
                                              ForwardServer::Reply reply) {
    member->reporter->GetReportByDetour(request, std::move(reply));
  };
}

void OnSickDisks(NodeId changed, const ClusterFacts& facts, NodeId self, GrpcServer* grpc) {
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
  grpc->SetUnfit(is_sick(self) && 2 * sick < facts.size());
}

void WatchForHungLog(ServedMember* member, GrpcServer* grpc) {
  member->cluster->executor()->Post(HungLogWatch{.member = member, .grpc = grpc});
}

std::set<NodeId> SoundNodes(ClusterNode* cluster) {
  std::set<NodeId> nodes = cluster->NodesUp();
  const std::shared_ptr<const ClusterFacts> facts = cluster->placement()->facts();
  for (const auto& [id, heard] : *facts) {
    if (heard.ailments.has_sick_disk) nodes.erase(id);
  }
  const Ailments own = cluster->OwnAilments();
  for (const NodeId cut_off : own.broken_links) nodes.erase(cut_off);
  return nodes;
}

bool AskByDetour(const ServedMember& member, NodeId other,
                 const peer::v1::GetReportRequest& request,
                 ClusterMonitor::Options::Replied replied) {
  if (!std::ranges::binary_search(member.cluster->OwnAilments().broken_links, other)) return false;
  member.cluster->peers()->Forward(
      member.membership->Get()->ReplicaOf(other), ShardId(0),
      std::make_shared<const std::string>(NodeReporter::EncodeDetourRequest(request)),
      [replied = std::move(replied)](Forwarder::Result,
                                     std::shared_ptr<const std::string> reply) mutable {
        std::move(replied)(std::move(reply));
      });
  return true;
}

}  // namespace holdfast
