#include "server/engine/assembly/unkept_log.h"

#include <utility>

#include "base/check.h"

namespace holdfast {

UnkeptLog::UnkeptLog(ShardId shard, ReplicaId self, const Parts& parts)
    : parts_(parts),
      voters_({self}),
      clock_({.shard = shard, .self = self}, &voters_, parts.clock) {}

absl::Status UnkeptLog::Start(const AppliedState& applied) {
  CHECK(parts_.executor->IsCurrent());
  CHECK_EQ(applied.position.index, LogIndex());
  clock_.SetLeading(true);
  // As in Raft, the term begins with an empty entry.
  last_ = Next(last_);
  proposed_.push_back({kOnlyTerm, last_, raft::EntryType::kNoOp, nullptr});
  Commit();
  parts_.machine->OnLeaderStart(kOnlyTerm);
  parts_.io->OnView(
      {.term = kOnlyTerm, .leader = voters_.front(), .leading = true, .is_member = true});
  return absl::OkStatus();
}

absl::StatusOr<LogPosition> UnkeptLog::Propose(std::shared_ptr<const std::string> data) {
  CHECK(parts_.executor->IsCurrent());
  CHECK(data != nullptr && committed_ != LogIndex());
  // The caller must know an entry's position before the entry is applied.
  if (proposed_.empty()) parts_.executor->Post([this] { Commit(); });
  last_ = Next(last_);
  proposed_.push_back({kOnlyTerm, last_, raft::EntryType::kCommands, std::move(data)});
  return LogPosition{kOnlyTerm, last_};
}

void UnkeptLog::ReadBarrier(absl::AnyInvocable<void(absl::StatusOr<LogIndex>) &&> done) {
  CHECK(parts_.executor->IsCurrent());
  std::move(done)(committed_);
}

void UnkeptLog::Commit() {
  committing_.swap(proposed_);
  committed_ = last_;
  parts_.machine->OnCommitted(committing_);
  committing_.clear();
}

}  // namespace holdfast
