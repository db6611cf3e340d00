#include "server/daemon/serve_standbys.h"

#include <algorithm>
#include <cstdint>
#include <map>

#include "absl/time/time.h"
#include "base/monotonic_time.h"
#include "server/cluster/status/cluster_status.h"
#include "server/daemon/serve_placement.h"

namespace holdfast {
namespace {

constexpr absl::Duration kScrapeWaitsForRound = absl::Seconds(3);

// Includes those that have not joined.
std::map<NodeId, DiskId> DisksOfStandbys(const Membership& membership) {
  std::map<NodeId, DiskId> disks;
  const Membership::View view = membership.Get();
  for (const auto& [id, member] : view->members) {
    if (member.is_standby) disks[id] = member.disk;
  }
  return disks;
}

// A round ends with its slowest member, so the other reports have aged by then.
absl::Duration TimeSinceRequest(const ClusterMonitor::Heard& heard, int64_t wall_micros) {
  const int64_t half_trip = heard.clock.uncertainty_micros;
  const int64_t sent = heard.report.wall_micros() - heard.clock.micros - half_trip;
  // The wall clock may have been set back meanwhile.
  return absl::Microseconds(std::max(wall_micros - sent, 2 * half_trip));
}

}  // namespace

StandbyMetrics::Round StandbyRoundOf(const ClusterMonitor::Reports& reports,
                                     const ServedMember& member) {
  const Identity& identity = member.data.dir->identity();
  StandbyMetrics::Round round = {.standbys = DisksOfStandbys(*member.membership),
                                 .shards = identity.cluster.shards};
  if (round.standbys.empty()) return round;
  if (NodesToWatch(member).has_value()) round.watched = ShardsKeptBy(identity.node, member);
  const MonotonicTime now = MonotonicTime::Now();
  const int64_t wall_micros = member.cluster->executor()->WallMicros();
  for (const auto& [other, heard] : reports) {
    if (heard.status.ok()) {
      round.reports[other] = {heard.report.status(), now - TimeSinceRequest(heard, wall_micros)};
    } else {
      round.silent.insert(other);
      if (!DamageOf(heard.status).empty()) round.damaged.insert(other);
    }
  }
  return round;
}

void RefreshStandbyMetrics(const std::function<bool()>& is_draining, ServedMember* member) {
  const MonotonicTime now = MonotonicTime::Now();
  // The series of the last standby end at once.
  if (DisksOfStandbys(*member->membership).empty()) return member->standby_metrics.Observe({}, now);
  // A node that stops may have stopped its monitor.
  if (NodesToWatch(*member).has_value() || is_draining()) return;
  member->monitor->Ask([](const ClusterMonitor::Reports&) {});
  member->standby_metrics.AwaitRound(now, kScrapeWaitsForRound);
}

}  // namespace holdfast
