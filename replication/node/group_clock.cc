#include "replication/node/group_clock.h"

#include <algorithm>
#include <utility>

#include "base/check.h"
#include "base/mutant.h"

namespace holdfast {
namespace {

// How often a leader compares its clock with the others. In less time it would gain or lose
// nothing.
constexpr int64_t kSteerEveryMicros = 10'000;

bool IsClock(int64_t micros) { return micros >= -kClockMicrosMax && micros <= kClockMicrosMax; }

}  // namespace

GroupClock::GroupClock(const Options& options, const std::vector<ReplicaId>* voters,
                       ClusterClock* node)
    : shard_(options.shard),
      slack_(options.fresh_micros),
      voters_(voters),
      node_(node),
      noted_(node->LogTimeOffset(options.shard)),
      peers_(options.self, options.fresh_micros) {
  const int64_t noted = noted_->load(std::memory_order_relaxed);
  if (noted == ClusterClock::kNoLogTime) return;
  known_ = true;
  exact_ = node->continues_exactly();
  boot_ = node->BootMicros();
  time_ = boot_ + noted;
}

void GroupClock::Observe(ReplicaId peer, int64_t told) {
  if (IsClock(told)) peers_.Observe(peer, told, node_->BootMicros());
}

void GroupClock::ObserveLeader(Term term, int64_t told) {
  if (!IsClock(told) || leading_) return;
  const int64_t boot = node_->BootMicros();
  // Of one leader's messages, the one that travelled least is right. Its clock may have slowed down
  // since.
  const bool same_leader = known_ && term == term_;
  const int64_t least = same_leader ? At(boot) - (boot - boot_) / kSlewParts : told;
  term_ = term;
  SetExact(boot, std::max(told, least));
}

int64_t GroupClock::Tell() const {
  const int64_t boot = node_->BootMicros();
  return leading_ ? At(boot) : boot + node_->offset();
}

void GroupClock::SetLeading(bool leads) {
  if (leads == leading_) return;
  const int64_t boot = node_->BootMicros();
  estimate_.reset();
  if (leads) {
    const int64_t agreed = Agreed(boot);
    if (exact_) estimate_ = At(boot) - boot;
    // A guess after a reboot includes every step of the wall clock, so it gets no slack.
    const bool is_plausible = known_ && At(boot) - agreed <= (exact_ ? slack_ : 0);
    SetExact(boot, is_plausible ? At(boot) : agreed);
  } else {
    Set(boot, At(boot));
    term_ = Term();
  }
  leading_ = leads;
  wrong_since_.reset();
}

void GroupClock::Begin(const LogTimeStart& start) {
  CHECK(leading_);
  const int64_t boot = node_->BootMicros();
  const auto last = static_cast<int64_t>(start.last.micros());
  const auto least = static_cast<int64_t>(start.least.micros());
  CHECK_LE(last, least);
  int64_t time = At(boot);
  if (start.leaders_tell_it && estimate_.has_value()) {
    time = std::max(time, boot + *estimate_);
  } else if (time < last - slack_) {
    // No leader's log time is behind its entries: this was a wall clock.
    time = std::max(time, Agreed(boot));
  }
  estimate_.reset();
  if (MutantIs(Mutant::kLogTimeFromOwnClock)) time = node_->ToSave().wall_micros;
  Set(boot, std::max(time, least));
}

void GroupClock::CatchUp() {
  const int64_t boot = node_->BootMicros();
  if (!leading_ || boot - boot_ < kSteerEveryMicros) return;
  Set(boot, std::max(At(boot), Agreed(boot)));
}

LogTime GroupClock::Now() {
  const int64_t boot = node_->BootMicros();
  if (leading_ && boot - boot_ >= kSteerEveryMicros) {
    Set(boot, At(boot));
    behind_ = Agreed(boot) - time_;
  }
  const int64_t now = known_ ? At(boot) : Agreed(boot);
  return LogTime::FromMicros(static_cast<uint64_t>(std::max<int64_t>(now, 0)));
}

void GroupClock::CorrectNode() {
  if (!leading_) return;
  const int64_t boot = node_->BootMicros();
  const int64_t own = node_->offset();
  const std::optional<PeerClocks::Range> median = peers_.Median(*voters_, own, boot);
  const bool is_wrong =
      median.has_value() && (own < median->low - slack_ || own > median->high + slack_);
  if (!is_wrong) return wrong_since_.reset();
  // Messages from before a pause of this process say what was right then.
  if (!wrong_since_.has_value()) wrong_since_ = boot;
  if (boot - *wrong_since_ <= slack_) return;
  node_->Correct(std::clamp(own, median->low, median->high));
  wrong_since_.reset();
}

void GroupClock::Forget() {
  CHECK(!leading_);
  known_ = exact_ = false;
  term_ = Term();
  noted_->store(ClusterClock::kNoLogTime, std::memory_order_relaxed);
  node_->Confirm(shard_);
}

int64_t GroupClock::At(int64_t boot) const {
  const int64_t passed = std::max<int64_t>(boot - boot_, 0);
  if (MutantIs(Mutant::kLogTimeFrozen) && leading_) return time_;
  if (MutantIs(Mutant::kLogTimeDoubled) && leading_) return time_ + 2 * passed;
  const int64_t slew = passed / kSlewParts;
  return time_ + passed + std::clamp(behind_, -slew, slew);
}

void GroupClock::Set(int64_t boot, int64_t time) {
  boot_ = boot;
  time_ = time;
  behind_ = 0;
  if (known_) noted_->store(time - boot, std::memory_order_relaxed);
}

void GroupClock::SetExact(int64_t boot, int64_t time) {
  known_ = true;
  Set(boot, time);
  if (!std::exchange(exact_, true)) node_->Confirm(shard_);
}

int64_t GroupClock::Agreed(int64_t boot) const {
  const int64_t own = node_->offset();
  const std::optional<PeerClocks::Range> median = peers_.Median(*voters_, own, boot);
  return boot + (median.has_value() ? median->low : own);
}

}  // namespace holdfast
