#include "server/services/backup/cluster_cut.h"

#include <algorithm>
#include <utility>

#include "absl/base/thread_annotations.h"
#include "absl/strings/str_cat.h"
#include "absl/synchronization/mutex.h"
#include "base/status_macros.h"

namespace holdfast {
namespace {

absl::Status ShareError(ShardId shard, NodeId node, const absl::Status& why) {
  return absl::Status(why.code(), absl::StrCat("cannot back up shard ", shard.value(),
                                               " from node ", node.value(), ": ", why.message()));
}

}  // namespace

// Shared with the thread that answers.
struct ClusterCut::Call {
  absl::Mutex mutex;
  bool has_ended ABSL_GUARDED_BY(mutex) = false;
  absl::StatusOr<backup::v1::PinShareResponse> answer ABSL_GUARDED_BY(mutex);
};

ClusterCut::ClusterCut(Parts parts, uint64_t backup_id, BackupFreshness freshness)
    : parts_(std::move(parts)),
      backup_id_(backup_id),
      freshness_(freshness),
      search_(parts_.clocks, parts_.engine, this, freshness),
      renewed_micros_(parts_.clocks->MonotonicMicros()) {}

absl::StatusOr<bool> ClusterCut::Poll() {
  RenewIfDue();
  absl::StatusOr<bool> is_cut = search_.Poll();
  if (!is_cut.ok()) Abandon();
  return is_cut;
}

void ClusterCut::Abandon() {
  search_.Abandon();
  for (const auto& [node, share] : shares_) Hold(node, share, Holding::kRelease);
  shares_.clear();
}

void ClusterCut::BeginPins() {
  sources_ = parts_.sources();
  for (auto& [node, share] : shares_) share.shards.clear();  // so that Assign replaces them all
  Assign();
}

void ClusterCut::Assign() {
  std::map<NodeId, std::vector<ShardId>> wanted;
  for (uint32_t i = 0; i < sources_.size(); ++i) {
    if (!sources_[i].empty()) wanted[sources_[i].front()].emplace_back(i);
  }
  std::erase_if(shares_, [&](const auto& share) {
    if (wanted.contains(share.first)) return false;
    Hold(share.first, share.second, Holding::kRelease);
    return true;
  });
  for (auto& [node, shards] : wanted) {
    Share& share = shares_[node];
    if (share.shards == shards) continue;
    share = Share();
    share.shards = std::move(shards);
    share.attempt = ++attempts_;
    share.begun_micros = parts_.clocks->MonotonicMicros();
  }
}

void ClusterCut::AskForPin(NodeId node, Share* share) {
  backup::v1::PinShareRequest request;
  request.set_backup_id(backup_id_);
  request.set_attempt(share->attempt);
  request.set_stale(freshness_ == BackupFreshness::kStale);
  for (const ShardId shard : share->shards) request.add_shards(shard.value());
  share->call = std::make_shared<Call>();
  parts_.peers->Pin(node, std::move(request),
                    [call = share->call](absl::StatusOr<backup::v1::PinShareResponse> answer) {
                      absl::MutexLock lock(&call->mutex);
                      call->has_ended = true;
                      call->answer = std::move(answer);
                    });
}

absl::Status ClusterCut::Exclude(NodeId node, const std::vector<ShardId>& shards,
                                 const absl::Status& why) {
  for (const ShardId shard : shards) {
    std::vector<NodeId>& sources = sources_[shard.value()];
    std::erase(sources, node);
    if (sources.empty()) return ShareError(shard, node, why);
  }
  return absl::OkStatus();
}

absl::Status ClusterCut::TakeAnswer(NodeId node, Share* share) {
  absl::StatusOr<backup::v1::PinShareResponse> answer;
  {
    absl::MutexLock lock(&share->call->mutex);
    if (!share->call->has_ended) return absl::OkStatus();
    answer = share->call->answer;
  }
  share->call = nullptr;
  if (!answer.ok()) return Exclude(node, share->shards, answer.status());
  if (answer->pin_id() != 0) {
    share->pin = *std::move(answer);
    return absl::OkStatus();
  }
  std::vector<ShardId> refused = share->shards;
  std::erase_if(refused, [&answer](ShardId shard) {
    return std::ranges::count(answer->refused(), shard.value()) == 0;
  });
  if (!refused.empty()) return Exclude(node, refused, absl::UnavailableError(answer->refusal()));
  const int64_t now = parts_.clocks->MonotonicMicros();
  if (now - share->begun_micros < patience_micros_) return absl::OkStatus();
  // Its replica may be far behind, or may have been dropped since its barrier.
  for (const ShardId shard : share->shards) {
    std::vector<NodeId>& sources = sources_[shard.value()];
    std::rotate(sources.begin(), sources.begin() + 1, sources.end());
  }
  share->begun_micros = now;
  patience_micros_ *= 2;
  return absl::OkStatus();
}

absl::StatusOr<std::optional<uint64_t>> ClusterCut::PollPins() {
  for (uint32_t i = 0; i < sources_.size(); ++i) {
    if (!sources_[i].empty()) continue;
    return absl::UnavailableError(absl::StrCat("no member has a copy of shard ", i));
  }
  for (auto& [node, share] : shares_) {
    if (share.call != nullptr) RETURN_IF_ERROR(TakeAnswer(node, &share));
  }
  Assign();
  uint64_t traffic = 0;
  bool are_pinned = true;
  for (auto& [node, share] : shares_) {
    traffic += share.pin.traffic();
    if (share.pin.pin_id() != 0) continue;
    are_pinned = false;
    if (share.call == nullptr) AskForPin(node, &share);
  }
  return are_pinned ? std::optional(traffic) : std::nullopt;
}

void ClusterCut::Hold(NodeId node, const Share& share, Holding holding) {
  backup::v1::HoldShareRequest request;
  request.set_backup_id(backup_id_);
  request.set_attempt(share.attempt);
  request.set_release(holding == Holding::kRelease);
  parts_.peers->Hold(node, std::move(request));
}

void ClusterCut::RenewIfDue() {
  const int64_t now = parts_.clocks->MonotonicMicros();
  if (now - renewed_micros_ < kRenewMicros) return;
  renewed_micros_ = now;
  for (const auto& [node, share] : shares_) Hold(node, share, Holding::kRenew);
}

uint32_t ClusterCut::level() const {
  uint32_t level = 0;
  for (const auto& [node, share] : shares_) level = std::max(level, share.pin.feature_level());
  return level;
}

void ClusterCut::Read(const backup::v1::ReadBackupRequest& request,
                      BackupPeers::Done<backup::v1::ReadBackupResponse> done) {
  const ShardId shard(request.shard());
  if (shard.value() >= sources_.size()) {
    return done(absl::InvalidArgumentError(absl::StrCat("there is no shard ", shard.value())));
  }
  RenewIfDue();
  const NodeId node = sources_[shard.value()].front();
  backup::v1::ReadShareRequest relayed;
  relayed.set_pin_id(shares_.at(node).pin.pin_id());
  *relayed.mutable_read() = request;
  parts_.peers->Read(
      node, std::move(relayed),
      [shard, node, done = std::move(done)](absl::StatusOr<backup::v1::ReadBackupResponse> chunk) {
        if (!chunk.ok()) return done(ShareError(shard, node, chunk.status()));
        done(std::move(chunk));
      });
}

}  // namespace holdfast
