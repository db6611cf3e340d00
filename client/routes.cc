#include "client/routes.h"

#include <iterator>
#include <optional>

#include "absl/strings/str_cat.h"

namespace holdfast {
namespace {

constexpr size_t kRouteKeysMax = 10'000;
constexpr size_t kRouteNodesMax = 32;
constexpr absl::Duration kAvoidRouteFor = absl::Seconds(30);
constexpr absl::Duration kKeepIdleRouteFor = absl::Minutes(1);
constexpr absl::Duration kSweepRoutesEvery = absl::Seconds(1);

// No queue has such a name.
template <class Held>
std::string RouteKeyOfLease(const Held& lease, uint32_t shards) {
  return absl::StrCat("#", lease.job_id() % shards);
}

template <class Held>
std::string RouteKeyOfLeases(const google::protobuf::RepeatedPtrField<Held>& leases,
                             uint32_t shards) {
  for (const Held& lease : leases) {
    if (lease.job_id() % shards != leases[0].job_id() % shards) return "";
  }
  return leases.empty() ? "" : RouteKeyOfLease(leases[0], shards);
}

}  // namespace

std::string RouteKeyOf(const v1::EnqueueRequest& request, uint32_t) { return request.queue(); }
std::string RouteKeyOf(const v1::EnqueuePendingRequest& request, uint32_t) {
  return request.queue();
}
std::string RouteKeyOf(const v1::SettlePendingRequest& request, uint32_t shards) {
  return RouteKeyOfLeases(request.jobs(), shards);
}
std::string RouteKeyOf(const v1::ReserveRequest& request, uint32_t) {
  return request.queues_size() == 1 ? request.queues(0) : "";
}
std::string RouteKeyOf(const v1::DeleteRequest& request, uint32_t shards) {
  return RouteKeyOfLeases(request.leases(), shards);
}
std::string RouteKeyOf(const v1::ReleaseRequest& request, uint32_t shards) {
  return RouteKeyOfLeases(request.leases(), shards);
}
std::string RouteKeyOf(const v1::TouchRequest& request, uint32_t shards) {
  return RouteKeyOfLeases(request.leases(), shards);
}
std::string RouteKeyOf(const v1::BuryRequest& request, uint32_t shards) {
  return RouteKeyOfLeases(request.leases(), shards);
}
std::string RouteKeyOf(const v1::CompleteRequest& request, uint32_t shards) {
  return RouteKeyOfLease(request.lease(), shards);
}

std::shared_ptr<Node> Routes::Find(const std::string& key) {
  const MonotonicTime now = MonotonicTime::Now();
  const absl::MutexLock lock(&mutex_);
  Sweep(now);
  const auto address = addresses_.find(key);
  if (address == addresses_.end()) return nullptr;
  const auto found = leaders_.find(address->second);
  if (found == leaders_.end()) return nullptr;
  Leader& leader = found->second;
  Conclude(&leader, now);
  if (leader.is_avoided || leader.check != nullptr) return nullptr;
  leader.keep_until = now + kKeepIdleRouteFor;
  return leader.node;
}

void Routes::Learn(const std::string& key, const HintOfLeader& hint) {
  if (key.empty() || hint.address.empty()) return;
  const MonotonicTime now = MonotonicTime::Now();
  shards_.store(hint.shards, std::memory_order_relaxed);
  const absl::MutexLock lock(&mutex_);
  Sweep(now);
  if (addresses_.size() >= kRouteKeysMax) addresses_.clear();
  addresses_[key] = hint.address;
  if (leaders_.count(hint.address) > 0 || leaders_.size() >= kRouteNodesMax) return;
  Leader& leader = leaders_[hint.address];
  leader.node = std::make_shared<Node>(hint.address, options_);
  leader.check = std::make_unique<HintProbe>(*leader.node, key);
  leader.cluster = hint.cluster;
  leader.keep_until = now + kKeepIdleRouteFor;
}

void Routes::Avoid(const Node& node) {
  const absl::MutexLock lock(&mutex_);
  const auto found = leaders_.find(node.endpoint());
  if (found == leaders_.end()) return;
  found->second.is_avoided = true;
  found->second.keep_until = MonotonicTime::Now() + kAvoidRouteFor;
}

void Routes::Conclude(Leader* leader, MonotonicTime now) {
  if (leader->check == nullptr || !leader->check->is_done()) return;
  const std::optional<HintOfLeader> hint = leader->check->hint();
  const bool is_usable = hint.has_value() && hint->cluster == leader->cluster &&
                         leader->node != nullptr &&
                         leader->node->check()->Judge(leader->check->info()).ok();
  leader->check.reset();
  if (is_usable) return;
  leader->is_avoided = true;
  leader->keep_until = now + kAvoidRouteFor;
  leader->node.reset();
}

void Routes::Sweep(MonotonicTime now) {
  if (now < next_sweep_) return;
  next_sweep_ = now + kSweepRoutesEvery;
  for (auto at = leaders_.begin(); at != leaders_.end();) {
    Leader& leader = at->second;
    Conclude(&leader, now);
    const bool is_held = leader.node.use_count() > 1;
    // Its channel would keep connecting.
    if (leader.is_avoided && !is_held) leader.node.reset();
    // A stream or a long poll has outlived the failure, so the node works.
    if (is_held && now >= leader.keep_until) leader.is_avoided = false;
    at = is_held || now < leader.keep_until ? std::next(at) : leaders_.erase(at);
  }
}

}  // namespace holdfast
