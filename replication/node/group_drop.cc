// How a Group drops its replica, and what it is while it is vacant.
//
//   kEmptyLog    one write: the tombstone, marked as dropping; the log's reset; the hard state
//   kEmptyState  the state machine installs the empty state
//   kFinish      the tombstone without the mark
//
// A start that finds the mark begins again with the first step. A step that meets a full disk is
// repeated after a pause.

#include <algorithm>
#include <utility>

#include "base/check.h"
#include "replication/node/group.h"

namespace holdfast {
namespace {

// Only what is on the disk was promised to others. `last`: of the state or an earlier tombstone.
LogWrite DroppingWrite(const ShardLog& log, LogPosition last) {
  last = std::max(last, LogPosition{log.last_term, log.last});
  LogWrite write;
  write.tombstone = Tombstone{.last = last, .is_dropping = true};
  write.reset = LogPosition();
  // As at a start: nothing was promised in a term that the hard state lacks.
  write.hard_state =
      raft::HardState{.term = std::max(log.hard_state.term, last.term),
                      .vote = last.term > log.hard_state.term ? ReplicaId() : log.hard_state.vote,
                      .commit = LogIndex()};
  write.sync = SyncMode::kNow;
  return write;
}

}  // namespace

void Group::SetWelcome(bool is_welcome) {
  CHECK(executor_->IsCurrent());
  is_welcome_ = is_welcome;
  if (phase_ != Phase::kRunning || is_listening()) return;
  core_->ForgetLeader();
  reads_.Refuse(Vacancy());
  Process();
}

void Group::Drop() {
  CHECK(executor_->IsCurrent());
  if (is_vacant()) return;
  drop_ = DropStep::kEmptyLog;
  // The core may be on the stack. In any other phase, the way leads to StartCore.
  if (phase_ == Phase::kRunning) executor_->Post([this] { HaltForDrop(); });
}

bool Group::is_vacant() const { return drop_ != DropStep::kNone || (started_ && HasNothing()); }

bool Group::HasNothing() const {
  if (core_ != nullptr) return core_->last_index() == LogIndex();
  if (delivered_.index != LogIndex() || installing_) return false;
  const ShardLog log = store_->Describe(options_.shard);
  const bool founds =
      !options_.initial_voters.empty() && !tombstone_.has_value() && log.hard_state == HardState();
  return log.last == LogIndex() && !founds;
}

absl::Status Group::Vacancy() {
  return absl::UnavailableError("this node has no replica of the shard");
}

void Group::HaltForDrop() {
  if (phase_ != Phase::kRunning || drop_ == DropStep::kNone) return;
  phase_ = Phase::kHalted;
  standbys_.End();
  core_ = nullptr;
  writes_.DropHardState();
  leadership_.Stop(absl::UnknownError(Vacancy().message()));
  reads_.Refuse(Vacancy());
  ReportView();
  Restart();
}

void Group::ContinueDrop() {
  const LogPosition buried = tombstone_.value_or(Tombstone()).last;
  const auto then = [this](DropStep next) {
    return [this, next](const absl::Status& status) {
      tombstone_ = ReadTombstone(*store_, options_.shard);
      if (status.ok()) drop_ = next;
      OnStartStep(status);
    };
  };
  if (drop_ == DropStep::kEmptyLog) {
    clock_.SetLeading(false);
    peers_.Clear();
    return io_->Write(DroppingWrite(store_->Describe(options_.shard), std::max(buried, delivered_)),
                      then(DropStep::kEmptyState));
  }
  if (drop_ == DropStep::kEmptyState) {
    return machine_->Install(raft::SnapshotDescriptor(), nullptr, then(DropStep::kFinish));
  }
  delivered_ = LogPosition();
  applied_ = LogIndex();
  state_installed_ = false;
  configuration_.Clear();
  clock_.Forget();
  io_->Write({.tombstone = Tombstone{.last = buried}, .sync = SyncMode::kNow},
             then(DropStep::kNone));
}

}  // namespace holdfast
