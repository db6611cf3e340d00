#include "replication/node/standby_watch.h"

#include <algorithm>
#include <cstddef>
#include <iterator>
#include <utility>

#include "absl/status/status.h"
#include "base/mutant.h"

namespace holdfast {
namespace {

constexpr int64_t kSkipSoonerAfterMicros = 500'000;
constexpr size_t kStandbyBarriersMax = 16'384;
// Before this node knew of a standby, its outboxes asked for no barriers. After so long, a standby
// that keeps up with the target shards has those jobs anyway.
constexpr int64_t kStandbySettlesMicros = StandbyWatch::kSkipAfterMicros + 1'000'000;
// A term begins between two ticks, and only a tick notices that the time is up. Without a margin, a
// new leader's first barrier would outlast 5 s, and with that the timeout of a forwarded request.
constexpr int64_t kNewLeaderSkipsAfterMicros = StandbyWatch::kSkipAfterMicros - 300'000;

absl::Status BarrierNeedsLeader() {
  return absl::UnavailableError("only the shard's leader can wait for its standbys");
}

// nullopt: the replica is not in the group.
std::optional<LogIndex> SyncedAt(const raft::Status& status, ReplicaId replica) {
  for (const auto& [id, progress] : status.progress) {
    if (id != replica) continue;
    return MutantIs(Mutant::kBarrierEndsOnSend) ? Previous(progress.next) : progress.match;
  }
  return std::nullopt;
}

}  // namespace

void StandbyWatch::Set(const std::vector<ReplicaId>& replicas) {
  std::erase_if(standbys_,
                [&](const auto& one) { return !std::ranges::count(replicas, one.first); });
  const Standby added = {.known_micros = executor_->MonotonicMicros(),
                         .skipped = core_ == nullptr ? LogIndex() : core_->last_index()};
  for (const ReplicaId replica : replicas) standbys_.try_emplace(replica, added);
  Look();
}

void StandbyWatch::OnTermChange(const raft::Core& core) {
  End();
  if (core.role() != raft::Role::kLeader) return;
  core_ = &core;
  term_ = core.term();
  first_ = core.last_index();
  ages_.emplace(first_, executor_->MonotonicMicros());
  for (auto& [replica, standby] : standbys_) {
    standby = {.known_micros = standby.known_micros,
               .skipped = MutantIs(Mutant::kSkipForgotten) ? LogIndex() : first_};
  }
}

void StandbyWatch::End() {
  core_ = nullptr;
  term_ = Term();
  ages_.reset();
  for (Barrier& barrier : std::exchange(waiting_, {})) {
    std::move(barrier.done)(BarrierNeedsLeader());
  }
}

void StandbyWatch::Tick() {
  if (!ages_.has_value()) return;
  ages_->Sample(core_->commit(), executor_->MonotonicMicros());
  Look();
}

void StandbyWatch::Await(Patience patience, Done done) {
  if (core_ != nullptr) Follow(*core_);
  if (core_ == nullptr) return std::move(done)(BarrierNeedsLeader());
  if (waiting_.size() >= kStandbyBarriersMax) {
    return std::move(done)(absl::ResourceExhaustedError("too many transfers wait for standbys"));
  }
  waiting_.push_back({core_->commit(), patience, std::move(done)});
  Look();
}

int64_t StandbyWatch::LagOf(const Standby& standby, LogIndex match) const {
  if (!ages_.has_value() || match >= core_->commit()) return 0;
  // A replica that is dropped and copied again goes backwards.
  const int64_t earlier = match >= standby.match ? standby.lacks_since_micros : 0;
  return executor_->MonotonicMicros() - std::max(earlier, ages_->LackedSince(match));
}

void StandbyWatch::Look() {
  // The core may have changed its role within the present call of the group.
  if (core_ != nullptr) Follow(*core_);
  if (core_ == nullptr || (standbys_.empty() && waiting_.empty())) return;
  const raft::Status status = core_->GetStatus();
  LogIndex passed = core_->commit();
  LogIndex passed_sooner = passed;
  for (auto& [replica, standby] : standbys_) {
    const std::optional<LogIndex> synced = SyncedAt(status, replica);
    const LogIndex match = synced.value_or(LogIndex());
    const int64_t lag = LagOf(standby, match);
    standby.match = match;
    standby.lacks_since_micros = lag == 0 ? 0 : executor_->MonotonicMicros() - lag;
    const int64_t patience = match < first_ ? kNewLeaderSkipsAfterMicros : kSkipAfterMicros;
    const bool keeps_up = lag < patience || MutantIs(Mutant::kStandbyNeverSkipped);
    if (synced.has_value() && keeps_up) passed = std::min(passed, match);
    if (synced.has_value() && lag < kSkipSoonerAfterMicros)
      passed_sooner = std::min(passed_sooner, match);
  }
  const auto end = std::stable_partition(waiting_.begin(), waiting_.end(), [&](const Barrier& one) {
    return one.index <= (one.patience == Patience::kShort ? passed_sooner : passed);
  });
  if (end == waiting_.begin()) return;
  // A callback may add a barrier.
  std::vector<Barrier> ended(std::make_move_iterator(waiting_.begin()),
                             std::make_move_iterator(end));
  waiting_.erase(waiting_.begin(), end);
  for (auto& [replica, standby] : standbys_) {
    if (standby.match >= ended.back().index || MutantIs(Mutant::kSkipNotRemembered)) continue;
    standby.skipped = std::max(standby.skipped, ended.back().index);
  }
  for (Barrier& barrier : ended) std::move(barrier.done)(absl::OkStatus());
}

std::vector<StandbyProgress> StandbyWatch::Progress() const {
  std::vector<StandbyProgress> all;
  if (core_ == nullptr || standbys_.empty()) return all;
  const raft::Status status = core_->GetStatus();
  for (const auto& [replica, standby] : standbys_) {
    const LogIndex match = SyncedAt(status, replica).value_or(LogIndex());
    const int64_t lag = LagOf(standby, match);
    const bool is_lag_known = match >= first_ || MutantIs(Mutant::kLagFromLeaderStart);
    const bool has_settled =
        executor_->MonotonicMicros() - standby.known_micros >= kStandbySettlesMicros;
    all.push_back(
        {.replica = replica,
         .lag_micros = is_lag_known ? std::optional(lag) : std::nullopt,
         .is_protected = has_settled && match >= standby.skipped && lag < kSkipAfterMicros});
  }
  return all;
}

std::optional<LogIndex> StandbyWatch::CommittedASecondAgo() const {
  if (!ages_.has_value()) return std::nullopt;
  return ages_->CommittedBy(executor_->MonotonicMicros() - 1'000'000, core_->commit());
}

}  // namespace holdfast
