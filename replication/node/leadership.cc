#include "replication/node/leadership.h"

#include <utility>

#include "base/check.h"

namespace holdfast {

void Leadership::Update(const raft::Core& core, LogIndex applied) {
  const bool leads = core.role() == raft::Role::kLeader;
  if (state_ != State::kFollowing && (!leads || from_.term != core.term())) {
    if (leading()) Stop(absl::UnavailableError("another replica leads the shard"));
    state_ = State::kFollowing;
  }
  if (state_ == State::kCatchingUp && from_.index <= applied) {
    state_ = State::kLeading;
    machine_->OnLeaderStart(from_.term);
  }
}

void Leadership::Stop(const absl::Status& why) {
  refusal_ = absl::IsUnknown(why) ? absl::UnavailableError(why.message()) : why;
  if (std::exchange(state_, State::kFollowing) == State::kLeading) machine_->OnLeaderStop(why);
}

void Leadership::Suspend(LogIndex until, const absl::Status& why) {
  CHECK(leading());
  Stop(why);
  state_ = State::kCatchingUp;
  from_.index = until;
}

void Leadership::CheckInvariants(LogIndex applied) const {
  if (leading()) CHECK_LE(from_.index.value(), applied.value());
}

}  // namespace holdfast
