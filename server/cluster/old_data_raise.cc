#include "server/cluster/old_data_raise.h"

#include <grpcpp/client_context.h>

#include <cstdint>
#include <map>
#include <memory>
#include <vector>

#include "absl/strings/str_cat.h"
#include "absl/strings/str_join.h"
#include "absl/synchronization/blocking_counter.h"
#include "absl/time/time.h"
#include "base/grpc_deadline.h"
#include "base/logging.h"
#include "base/printable.h"
#include "proto/holdfast/peer/v1/peer.grpc.pb.h"
#include "queue/model/feature_level.h"
#include "server/cluster/members/known_members.h"
#include "server/cluster/members/members_codec.h"
#include "server/cluster/peers/node_channel.h"

namespace holdfast {
namespace {

constexpr int64_t kRetryMicros = 500'000;
constexpr absl::Duration kStartPatience = absl::Seconds(1);

absl::Status CheckNoneIsOlder(FeatureLevel level, const ClusterMonitor::Reports& reports) {
  for (const auto& [node, heard] : reports) {
    const v1::NodeStatus& status = heard.report.status();
    if (!heard.status.ok() || FeatureLevel(status.feature_level_max()) >= kNewestLevel) continue;
    return absl::FailedPreconditionError(absl::StrCat(
        "the cluster has feature level ", level.value(), ", and node ", node.value(), " runs ",
        Printable(status.version()),
        ". This version runs beside an older one only from feature level ",
        kOldestServedLevel.value(),
        " on. Either start the old version here again, and finish holdfast cluster upgrade with "
        "0.5.0 on all nodes. Or stop all nodes, and then start this version on all of them"));
  }
  return absl::OkStatus();
}

// The reports of the other members that respond in time.
ClusterMonitor::Reports AskMembers(const Identity& self, const MembersView& members,
                                   const SecureDialer* dialer) {
  struct Call {
    std::unique_ptr<peer::v1::Report::Stub> stub;
    grpc::ClientContext context;
    peer::v1::NodeReport report;
  };
  PeerPlaces places = members.Places();
  places.erase(self.node);
  peer::v1::GetReportRequest request;
  request.set_members_version(members.version);
  std::map<NodeId, Call> calls;
  absl::BlockingCounter unanswered(static_cast<int>(places.size()));
  for (const auto& [node, place] : places) {
    Call& call = calls[node];
    call.stub = peer::v1::Report::NewStub(MakeNodeChannel(place.address, "", dialer));
    call.context.set_deadline(GrpcDeadline(kStartPatience));
    call.stub->async()->GetReport(&call.context, &request, &call.report,
                                  [&](const grpc::Status&) { unanswered.DecrementCount(); });
  }
  unanswered.Wait();
  ClusterMonitor::Reports reports;
  for (auto& [node, call] : calls) {
    if (call.report.cluster_id() != self.cluster.cluster_id) continue;
    reports[NodeId(call.report.node_id())].report = std::move(call.report);
  }
  return reports;
}

}  // namespace

bool OldDataRaise::IsNeeded() const { return parts_.membership->Get()->level < kOldestServedLevel; }

void OldDataRaise::Start() {
  if (stopped_ || !IsNeeded()) return;
  parts_.monitor->Ask([this](const ClusterMonitor::Reports& reports) { Judge(reports); });
}

void OldDataRaise::Judge(const ClusterMonitor::Reports& reports) {
  // The monitor has taken over any newer table from the reports.
  const Membership::View members = parts_.membership->Get();
  if (stopped_ || members->level >= kOldestServedLevel) return;
  if (const absl::Status status = CheckNoneIsOlder(members->level, reports); !status.ok()) {
    return parts_.on_older_member(status);
  }
  std::vector<uint64_t> missing;
  for (const auto& [node, heard] : reports) {
    const ClusterMember* const member = members->Find(node);
    const bool stays = member != nullptr && member->state != MemberState::kLeaving;
    if (stays && !heard.status.ok()) missing.push_back(node.value());
  }
  if (!missing.empty()) {
    return RetryLater(absl::StrCat("That waits for node ", absl::StrJoin(missing, " and node "),
                                   ". Start this version there, or remove a lost node with "
                                   "holdfast cluster remove"));
  }
  parts_.upgrade->Raise(
      kOldestServedLevel, [this, from = members->level](const absl::StatusOr<MembersView>& raised) {
        if (!raised.ok()) {
          return RetryLater(absl::StrCat("The last attempt failed: ", raised.status().message()));
        }
        LogEvent(Severity::kInfo, "data_raised",
                 absl::StrCat("the cluster has raised its data from feature level ", from.value(),
                              " to ", raised->level.value()));
      });
}

void OldDataRaise::RetryLater(std::string obstacle) {
  bool is_new = false;
  {
    absl::MutexLock lock(&mutex_);
    is_new = std::exchange(obstacle_, obstacle) != obstacle;
  }
  if (stopped_) return;
  if (const std::string finding = Finding(); is_new && !finding.empty()) {
    LogEvent(Severity::kWarning, "raise_waits", finding);
  }
  parts_.executor->Post([this] {
    parts_.executor->RunAt(parts_.executor->MonotonicMicros() + kRetryMicros, [this] { Start(); });
  });
}

std::string OldDataRaise::Finding() const {
  const FeatureLevel level = parts_.membership->Get()->level;
  if (level >= kOldestServedLevel) return "";
  absl::MutexLock lock(&mutex_);
  return absl::StrCat("no job moves until the cluster has raised its data from level ",
                      level.value(), " to feature level ", kOldestServedLevel.value(),
                      obstacle_.empty() ? "" : ". ", obstacle_);
}

absl::Status CheckNoOlderMemberRuns(const DataDir& data, const SecureDialer* dialer) {
  // The start itself reports a table that it cannot read.
  const absl::StatusOr<MembersView> members = KnownMembers(data);
  if (!members.ok() || members->level >= kOldestServedLevel) return absl::OkStatus();
  const ClusterMonitor::Reports reports = AskMembers(data.identity(), *members, dialer);
  // This node may have stopped just before it learned of the end of `cluster upgrade`.
  for (const auto& [node, heard] : reports) {
    const absl::StatusOr<MembersView> newer = DecodeMembers(heard.report.members());
    if (newer.ok() && newer->level >= kOldestServedLevel) return absl::OkStatus();
  }
  return CheckNoneIsOlder(members->level, reports);
}

}  // namespace holdfast
