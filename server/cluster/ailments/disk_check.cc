#include "server/cluster/ailments/disk_check.h"

#include <algorithm>
#include <memory>
#include <string>

#include "base/mutant.h"
#include "server/cluster/placement/cluster_facts.h"
#include "server/engine/routing/forward/request_kind.h"

namespace holdfast {
namespace {

constexpr int64_t kRoutineSyncMicros = 5'000'000;
constexpr int64_t kRaceHeadStartMicros = 200'000;
constexpr int64_t kRaceFactor = 4;
constexpr int64_t kSickAfterLossMicros = 1'500'000;
constexpr int64_t kRaceRestMicros = 1'000'000;
constexpr int64_t kRaceMicrosMax = 10'000'000;
constexpr int64_t kHeldUpMicros = 750'000;
constexpr size_t kRivalsMax = 8;
constexpr size_t kSyncWaitersMax = 1024;
constexpr int64_t kProbationMicrosMin = 10'000'000;
constexpr int64_t kProbationMicrosMax = 320'000'000;
constexpr int64_t kRelapseWithinMicros = 600'000'000;

}  // namespace

void DiskCheck::AfterSync(Task done) {
  if (parts_.disk.sync == nullptr || waiting_.size() >= kSyncWaitersMax) return;
  waiting_.push_back(std::move(done));
  Sync();
}

void DiskCheck::Sync() {
  if (sync_began_micros_.has_value()) return;
  const int64_t began = parts_.loop->MonotonicMicros();
  sync_began_micros_ = began;
  next_sync_micros_ = began + kRoutineSyncMicros;
  parts_.disk.sync([this, began, served = std::exchange(waiting_, {})]() mutable {
    parts_.loop->Post([this, began, served = std::move(served)]() mutable {
      sync_began_micros_.reset();
      last_sync_micros_ = parts_.loop->MonotonicMicros() - began;
      for (Task& done : served) std::move(done)();
      if (!waiting_.empty()) Sync();
    });
  });
}

void DiskCheck::Tick() {
  if (parts_.disk.sync == nullptr) return;
  const int64_t now = parts_.loop->MonotonicMicros();
  // The time in which this process was held up says nothing about its disk.
  if (now - std::exchange(ticked_micros_, now) > kHeldUpMicros) race_.reset();
  if (race_.has_value()) {
    const std::optional<int64_t> loss = LossOf(*race_, now);
    const bool lacks_rivals = race_->finished + race_->unanswered < 2;
    if (!loss.has_value() && !lacks_rivals && now - race_->began_micros < kRaceMicrosMax) return;
    race_.reset();
    if (loss.has_value()) Judge(*loss, now);
  }
  if (now >= next_race_micros_ && IsSuspect(now)) {
    BeginRace(now, parts_.peers_up());
  } else if (now >= next_sync_micros_) {
    Sync();
  }
}

bool DiskCheck::IsSuspect(int64_t now) const {
  const int64_t slowest = std::max(
      {last_sync_micros_, now - sync_began_micros_.value_or(now), parts_.disk.log_sync_micros()});
  return is_sick_ || losses_micros_ > 0 || slowest >= kRaceHeadStartMicros;
}

void DiskCheck::BeginRace(int64_t now, const std::vector<NodeId>& peers) {
  race_ = Race{.number = ++races_, .began_micros = now};
  next_race_micros_ = now + kRaceRestMicros;
  AfterSync([this, number = races_] {
    if (!race_.has_value() || race_->number != number) return;
    race_->own_micros = parts_.loop->MonotonicMicros() - race_->began_micros;
  });
  auto next = std::ranges::upper_bound(peers, last_challenged_);
  for (size_t left = std::min(peers.size(), kRivalsMax); left > 0; --left, ++next) {
    if (next == peers.end()) next = peers.begin();
    last_challenged_ = *next;
    if (!challenged_.insert(*next).second) continue;
    ++race_->unanswered;
    Challenge(*next);
  }
}

void DiskCheck::Challenge(NodeId node) {
  const auto request =
      std::make_shared<const std::string>(1, static_cast<char>(RequestKind::kSyncDisk));
  parts_.forwarder->Forward(
      parts_.forwarder->ReplicaOfNode(node), ShardId(0), request,
      [this, node, request, number = races_](Forwarder::Result,
                                             const std::shared_ptr<const std::string>& reply) {
        challenged_.erase(node);
        if (!race_.has_value() || race_->number != number) return;
        --race_->unanswered;
        // A node of an older version refuses at once, with other bytes.
        if (reply == nullptr || *reply != *request || ++race_->finished != 2) return;
        race_->others_micros = parts_.loop->MonotonicMicros() - race_->began_micros;
      });
}

std::optional<int64_t> DiskCheck::LossOf(const Race& race, int64_t now) const {
  const int64_t elapsed = now - race.began_micros;
  // A log that hangs loses even if the small file is synced at once.
  const bool has_ended =
      race.own_micros.has_value() && parts_.disk.log_sync_micros() < kHungLogMicros;
  const int64_t own = has_ended ? *race.own_micros : elapsed;
  const std::optional<int64_t> others =
      MutantIs(Mutant::kSlowDisksLookSick) ? 0 : race.others_micros;
  if (!others.has_value()) return has_ended ? std::optional<int64_t>(0) : std::nullopt;
  const int64_t loss = std::max<int64_t>(own - kRaceFactor * *others - kRaceHeadStartMicros, 0);
  return has_ended || loss >= kSickAfterLossMicros ? std::optional(loss) : std::nullopt;
}

void DiskCheck::Judge(int64_t loss_micros, int64_t now) {
  if (loss_micros == 0) {
    losses_micros_ = 0;
    if (now - lost_at_micros_ >= probation_micros_) is_sick_ = false;
    return;
  }
  losses_micros_ += loss_micros;
  if (!is_sick_ && losses_micros_ < kSickAfterLossMicros) {
    next_race_micros_ = now;
    return;
  }
  if (!std::exchange(is_sick_, true)) {
    const bool is_relapse = now - lost_at_micros_ < kRelapseWithinMicros;
    probation_micros_ = std::clamp(is_relapse ? 2 * probation_micros_ : 0, kProbationMicrosMin,
                                   kProbationMicrosMax);
  }
  lost_at_micros_ = now;
}

}  // namespace holdfast
