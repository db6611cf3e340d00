#include "server/engine/routing/lease_notifier.h"

#include <algorithm>
#include <memory>
#include <string>
#include <utility>

#include "base/mutant.h"
#include "server/engine/routing/forward/watch_codec.h"
#include "server/engine/shard/pacing/fair_share.h"

namespace holdfast {

void LeaseNotifier::Add(const EndedLease& lease, uint64_t lost_incarnation) {
  const NodeId node = lease.holder.node;
  const auto [it, is_new] = backlogs_.try_emplace(node);
  Backlog& backlog = it->second;
  backlog.lost_incarnation = std::max(backlog.lost_incarnation, lost_incarnation);
  // A dead node must not take the room of the others.
  const ShareUse use = {.total = static_cast<int64_t>(leases_) + 1,
                        .own = static_cast<int64_t>(backlog.leases.size()) + 1};
  if (IsFairShare(use, int64_t{kLeasesMax}) && !MutantIs(Mutant::kLeaseNoticeNotSent)) {
    backlog.leases.push_back(lease);
    ++leases_;
  }
  // Posted, so that the leases of one entry share a request.
  if (is_new) loop_->Post([this, node] { Send(node); });
}

void LeaseNotifier::Send(NodeId node) {
  Backlog& backlog = backlogs_.at(node);
  const ReplicaId to = is_stopped_ ? ReplicaId() : forwarder_->ReplicaOfNode(node);
  if (to == ReplicaId() || backlog.failures >= kFailuresMax) {
    leases_ -= backlog.leases.size();
    backlogs_.erase(node);
    return;
  }
  const size_t count = std::min(backlog.leases.size(), kLeasesPerNoticeMax);
  const auto end = backlog.leases.begin() + static_cast<ptrdiff_t>(count);
  LeaseNotice notice = {.node = node, .lost_incarnation = backlog.lost_incarnation};
  notice.leases.assign(backlog.leases.begin(), end);
  auto bytes = std::make_shared<const std::string>(EncodeLeaseNotice(notice));
  forwarder_->Forward(to, shard_, std::move(bytes),
                      [this, node, count, lost = notice.lost_incarnation](
                          Forwarder::Result result, const std::shared_ptr<const std::string>&) {
                        Sent(node, {.leases = count, .lost_incarnation = lost}, result);
                      });
}

void LeaseNotifier::Sent(NodeId node, Batch batch, Forwarder::Result result) {
  Backlog& backlog = backlogs_.at(node);
  if (result != Forwarder::Result::kNotSent) {
    backlog.leases.erase(backlog.leases.begin(),
                         backlog.leases.begin() + static_cast<ptrdiff_t>(batch.leases));
    leases_ -= batch.leases;
  }
  if (result != Forwarder::Result::kReplied) {
    ++backlog.failures;
    return loop_->RunAt(loop_->MonotonicMicros() + kRetryMicros, [this, node] { Send(node); });
  }
  backlog.failures = 0;
  if (!backlog.leases.empty() || backlog.lost_incarnation > batch.lost_incarnation) {
    return Send(node);
  }
  backlogs_.erase(node);
}

}  // namespace holdfast
