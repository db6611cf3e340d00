#include "cli/kubernetes/pre_stop.h"

#include <netdb.h>
#include <sys/socket.h>

#include <algorithm>

#include "absl/status/statusor.h"
#include "absl/synchronization/notification.h"
#include "base/monotonic_time.h"

namespace holdfast {
namespace {

// Lets the clients' Service drop the pod before its ports close.
constexpr absl::Duration kPreStopDelay = absl::Seconds(3);
constexpr absl::Duration kPreStopPause = absl::Seconds(2);
constexpr absl::Duration kPreStopCallTimeout = absl::Seconds(5);
constexpr absl::Duration kPreStopAloneFor = absl::Seconds(40);
constexpr int kPreStopFailuresMax = 3;

enum class DnsPresence : uint8_t { kPresent, kAbsent, kUnknown };

DnsPresence PresenceInDns(const std::string& name) {
  addrinfo* found = nullptr;
  const int error = getaddrinfo(name.c_str(), nullptr, nullptr, &found);
  if (error == EAI_NONAME || error == EAI_NODATA) return DnsPresence::kAbsent;
  if (error != 0) return DnsPresence::kUnknown;
  freeaddrinfo(found);
  return DnsPresence::kPresent;
}

// A DNS outage must not end the wait. But without an upstream resolver, every missing name is an
// error too, so a name that always exists tells the two apart.
bool IsMissingFromDns(const std::string& name) {
  const DnsPresence presence = PresenceInDns(name);
  if (presence != DnsPresence::kUnknown) return presence == DnsPresence::kAbsent;
  return PresenceInDns("kubernetes.default.svc") == DnsPresence::kPresent;
}

// Connects again each time, because the pods behind a name change.
absl::StatusOr<v1::ClusterView> ViewOfClusterAt(Client::Options options,
                                                const std::string& endpoint) {
  options.endpoint = endpoint;
  options.timeout = kPreStopCallTimeout;
  return Client(options).Call(&v1::Cluster::Stub::GetCluster, v1::GetClusterRequest());
}

}  // namespace

bool QuorumNeedsNode(const v1::ClusterView& view, uint64_t node) {
  const auto& members = view.members();
  const auto member = std::ranges::find(members, node, &v1::Member::node_id);
  if (member == members.end() || member->can_stop()) return false;
  // A demoted node keeps its votes for a moment.
  if (member->has_standby() &&
      std::ranges::none_of(member->status().replicas(), &v1::ReplicaStatus::votes)) {
    return false;
  }
  if (std::ranges::count(members, v1::MEMBER_STATE_VOTER, &v1::Member::state) < 3) return false;
  if (!member->stop_obstacle().empty()) return true;
  // The cluster gave no advice, as below feature level 6. So wait for a whole cluster.
  return member->connected() && std::ranges::count(view.shards(), v1::SHARD_HEALTH_OK,
                                                   &v1::ShardStatus::health) < view.shards_size();
}

void AwaitSafeStop(const PreStopOptions& options, const Client::Options& local) {
  const std::string ready_pods = options.name + "-ready";
  MonotonicTime last_in_company = MonotonicTime::Now();
  absl::Notification().WaitForNotificationWithTimeout(kPreStopDelay);
  for (int failures = 0; failures < kPreStopFailuresMax;) {
    if (PresenceInDns(options.name + "-nodes") == DnsPresence::kAbsent) return;
    // Other nodes know better: one that is cut off sees no leader, although nobody needs it.
    absl::StatusOr<v1::ClusterView> view;
    if (!IsMissingFromDns(ready_pods)) {
      view = ViewOfClusterAt(local, ready_pods + ":7400");
      last_in_company = MonotonicTime::Now();
    }
    if (MonotonicTime::Now() - last_in_company > options.alone_for.value_or(kPreStopAloneFor)) {
      return;
    }
    if (!view.ok()) view = ViewOfClusterAt(local, local.endpoint);
    if (view.ok() && !QuorumNeedsNode(*view, options.node)) return;
    failures = view.ok() ? 0 : failures + 1;
    absl::Notification().WaitForNotificationWithTimeout(kPreStopPause);
  }
}

}  // namespace holdfast
