#include "server/cluster/feature_upgrade.h"

#include <algorithm>
#include <cstdint>
#include <string>
#include <utility>
#include <vector>

#include "absl/strings/str_cat.h"
#include "absl/strings/str_join.h"

namespace holdfast {
namespace {

// A round may have begun before the level was to be prepared.
constexpr int kRounds = 3;

// Why some members are not ready, as `why` says of each that answered; "": all are.
template <class Why>
std::string NotReady(FeatureLevel level, const MembersView& members,
                     const ClusterMonitor::Reports& reports, NodeId self, const Why& why) {
  std::vector<std::string> reasons;
  for (const auto& [node, member] : members.members) {
    // An invited node shows what it supports when it joins.
    if (node == self || member.disk == DiskId()) continue;
    const auto heard = reports.find(node);
    const bool responds = heard != reports.end() && heard->second.status.ok();
    // A lost member may stay until another node has room for its replicas. No job of old data would
    // move that long. If it returns with an older version, it stops at the entry of the raise.
    if (!responds && member.state == MemberState::kLeaving && level <= kOldestServedLevel) continue;
    std::string reason = "does not answer";
    if (responds) {
      reason = why(heard->second.report);
    } else if (heard != reports.end()) {
      absl::StrAppend(&reason, " (", std::string(heard->second.status.message()), ")");
    }
    if (!reason.empty()) reasons.push_back(absl::StrCat("node ", node.value(), " ", reason));
  }
  return absl::StrJoin(reasons, "; ");
}

absl::Status CannotRaise(FeatureLevel level, const std::string& reasons) {
  return absl::FailedPreconditionError(
      absl::StrCat("not every member is ready for feature level ", level.value(), ": ", reasons,
                   ". Start the new version on all members, then try again"));
}

}  // namespace

void FeatureUpgrade::Raise(FeatureLevel level, ClusterAdmin::Done done) {
  if (level > kNewestLevel) {
    return std::move(done)(absl::InvalidArgumentError(
        absl::StrCat("feature level ", level.value(),
                     " is unknown to this version, which supports ", kNewestLevel.value())));
  }
  const Membership::View members = parts_.admin->membership().Get();
  if (members->level >= level) return std::move(done)(*members);
  parts_.monitor->Ask([this, level, members,
                       done = std::move(done)](const ClusterMonitor::Reports& reports) mutable {
    const std::string reasons = NotReady(
        level, *members, reports, parts_.self, [level](const peer::v1::NodeReport& report) {
          // Builds of the first level do not tell it.
          const uint32_t supports = std::max(report.status().feature_level_max(), 1u);
          if (supports >= level.value()) return std::string();
          return absl::StrCat("runs ", report.status().version(), ", which supports level ",
                              supports);
        });
    if (!reasons.empty()) return std::move(done)(CannotRaise(level, reasons));
    if (absl::Status status = CheckAuthSettings(level, *members, reports); !status.ok()) {
      return std::move(done)(std::move(status));
    }
    parts_.blocking->Post([this, level, done = std::move(done)]() mutable {
      if (absl::Status status = parts_.prepare(level); !status.ok()) {
        return std::move(done)(std::move(status));
      }
      parts_.monitor->PrepareLevel(level);
      Prepare(level, kRounds, std::move(done));
    });
  });
}

absl::Status FeatureUpgrade::CheckAuthSettings(FeatureLevel level, const MembersView& members,
                                               const ClusterMonitor::Reports& reports) const {
  if (level < kLevelOfClosedNodes) return absl::OkStatus();
  std::vector<uint64_t> lacking;
  for (const auto& [node, member] : members.members) {
    const auto heard = reports.find(node);
    const bool lacks = node == parts_.self
                           ? parts_.security->LacksAuthSetting()
                           : heard != reports.end() && heard->second.status.ok() &&
                                 heard->second.report.security().lacks_auth_setting();
    if (lacks) lacking.push_back(node.value());
  }
  if (lacking.empty()) return absl::OkStatus();
  return absl::FailedPreconditionError(absl::StrCat(
      "feature level ", kLevelOfClosedNodes.value(), " needs the setting auth on ",
      lacking.size() == 1 ? "node " : "nodes ", absl::StrJoin(lacking, ", "),
      ". Without it, the next start would fail or lock out clients that have no token. Restart "
      "with --auth required, or with --auth optional to stay open, then try again"));
}

void FeatureUpgrade::Prepare(FeatureLevel level, int rounds_left, ClusterAdmin::Done done) {
  parts_.monitor->Ask([this, level, rounds_left,
                       done = std::move(done)](const ClusterMonitor::Reports& reports) mutable {
    const std::string reasons = NotReady(
        level, *parts_.admin->membership().Get(), reports, parts_.self,
        [level](const peer::v1::NodeReport& report) {
          const bool ready = report.prepared_level() >= level.value();
          return std::string(ready ? "" : "has not stored the level in its data directory yet");
        });
    if (reasons.empty()) {
      return parts_.admin->Change({.kind = MemberChange::Kind::kLevel, .level = level},
                                  std::move(done));
    }
    if (rounds_left > 1) return Prepare(level, rounds_left - 1, std::move(done));
    std::move(done)(CannotRaise(level, reasons));
  });
}

}  // namespace holdfast
