// Group's calls for messages and reports from its peers, and for changes by the operator.

#include <utility>

#include "absl/strings/str_cat.h"
#include "base/check.h"
#include "replication/node/group.h"
#include "replication/raft/config_changer.h"
#include "replication/raft/generation.h"
#include "replication/raft/message_kind.h"

namespace holdfast {
namespace {

using raft::Message;
using raft::MessageType;
using raft::ProposeResult;

// Whether a replica says so to another one: the rest is a core's own, or has a way of its own.
bool IsPeerMessage(MessageType type) {
  switch (type) {
    case MessageType::kAppend:
    case MessageType::kAppendResponse:
    case MessageType::kVote:
    case MessageType::kVoteResponse:
    case MessageType::kHeartbeat:
    case MessageType::kHeartbeatResponse:
    case MessageType::kTransferLeader:
    case MessageType::kTimeoutNow:
    case MessageType::kReadIndex:
    case MessageType::kReadIndexResponse:
    case MessageType::kPreVote:
    case MessageType::kPreVoteResponse:
      return true;
    default:
      return false;
  }
}

// A disk that hangs must not let responses pile up. The leader repeats what is dropped.
constexpr size_t kWaitingWritesMax = 1024;

// Terms and indexes from here on are nobody's; below it, sums of them do not wrap.
constexpr uint64_t kPositionEnd = uint64_t{1} << 62;

// Whether each entry follows the one before it, and none is of a later term than the message.
bool AreInOrder(const Message& said) {
  raft::EntryId before = {said.log_term, said.index};
  for (const raft::Entry& entry : said.entries) {
    const bool follows = entry.index == Next(before.index) && entry.term >= before.term;
    const bool has_data = entry.type != raft::EntryType::kCommands || entry.data != nullptr;
    if (!follows || !has_data || entry.term > said.term) return false;
    before = {entry.term, entry.index};
  }
  return true;
}

// Whether a core can have said it. The core relies on that: what a defect of another program or
// host has made of a message must not end this node.
bool IsSound(const Message& said) {
  for (const uint64_t position : {said.term.value(), said.log_term.value(), said.index.value(),
                                  said.commit.value(), said.reject_hint.value()}) {
    if (position >= kPositionEnd) return false;
  }
  // Only a question that is passed on is of no term.
  if (said.term == Term() && said.type != MessageType::kReadIndex) return false;
  return said.from != ReplicaId() && AreInOrder(said);
}

// Replicas from before a forced recovery must not learn the new term from an answer. If they are a
// majority of their configuration, they could elect a leader above the recovered one.
bool IsOfEarlierGeneration(const Message& said, Term own, const raft::Configuration& members) {
  const uint32_t generation = GenerationOf(own);
  if (generation == 0) return false;
  if (said.term == Term()) return !raft::IsMember(members, said.from);
  return GenerationOf(said.term) < generation;
}

}  // namespace

// On a full disk, the core halts whenever it hears of a new term. The node's clients still need to
// know the leader.
void Group::Overhear(const Message& said) {
  const bool is_news = said.type == MessageType::kHeartbeat && IsSound(said) &&
                       said.term >= reported_view_.term && said.from != reported_view_.leader;
  if (!is_news || !lacks_room() || phase_ == Phase::kFailed || drop_ != DropStep::kNone) return;
  reported_view_.term = said.term;
  reported_view_.leader = said.from;
  io_->OnView(reported_view_);
}

void Group::Step(PeerMessage message) {
  CHECK(executor_->IsCurrent());
  const Message& said = message.message;
  if (said.to != options_.self || said.from == options_.self) return;
  if (phase_ != Phase::kRunning) return Overhear(said);
  if (!is_listening() || !IsPeerMessage(said.type) || !IsSound(said)) return;
  if (IsOfEarlierGeneration(said, core_->term(), configuration_.get())) return;
  if (said.type == MessageType::kTimeoutNow && ambition_ == Ambition::kReluctant) return;
  const bool needs_disk = said.type == MessageType::kAppend || raft::IsVoteRequest(said.type);
  if (needs_disk && writes_.size() >= kWaitingWritesMax) return;
  peers_.Hear(said);
  // A leader tells a replica no more than what that replica has acknowledged, perhaps before a
  // drop.
  if (said.type == MessageType::kHeartbeat && said.term >= core_->term() &&
      said.commit > core_->last_index() &&
      said.commit > tombstone_.value_or(Tombstone()).last.index) {
    return Fail(absl::DataLossError(absl::StrCat(
        "shard ", options_.shard.value(), ": this node acknowledged log entry ",
        said.commit.value(), ", but its disk has no entry after ", core_->last_index().value(),
        ": data was lost, or an old copy of the disk was put back. Start the node with its newest "
        "disk. If that is lost, run holdfast cluster replace for this "
        "node, and start it with an empty data directory")));
  }
  // `from` of those that are passed on is not who sent them, and whose clock it is.
  const bool passed_on =
      said.type == MessageType::kTransferLeader || said.type == MessageType::kReadIndex;
  if (!passed_on) clock_.Observe(said.from, message.wall_micros);
  const bool from_leader =
      said.type == MessageType::kAppend || said.type == MessageType::kHeartbeat;
  const Term term = said.term;
  const ReplicaId responder = said.type == MessageType::kAppendResponse ? said.from : ReplicaId();
  core_->Step(std::move(message.message));
  standbys_.OnAppendResponse(responder);
  clock_.SetLeading(core_->role() == raft::Role::kLeader);
  if (from_leader && term == core_->term()) clock_.ObserveLeader(term, message.wall_micros);
  Process();
}

void Group::StepSnapshot(PeerMessage message, std::shared_ptr<StagedState> staged) {
  CHECK(executor_->IsCurrent());
  const Message& said = message.message;
  if (phase_ != Phase::kRunning || said.to != options_.self || said.from == options_.self) return;
  if (said.type != MessageType::kSnapshot || said.snapshot == nullptr || !IsSound(said)) return;
  if (said.snapshot->term > said.term || said.snapshot->index.value() >= kPositionEnd) return;
  if (received_.has_value() || installing_ || !is_listening()) return;
  received_ = Received{*said.snapshot, std::move(staged)};
  core_->Step(std::move(message.message));
  Process();
  // What the core had no use for.
  received_.reset();
}

void Group::ReportUnreachable(ReplicaId peer) {
  CHECK(executor_->IsCurrent());
  if (phase_ != Phase::kRunning) return;
  core_->ReportUnreachable(peer);
  Process();
}

void Group::ReportBroken(ReplicaId peer) {
  CHECK(executor_->IsCurrent());
  if (phase_ != Phase::kRunning) return;
  core_->ReportUnreachable(peer);
  if (core_->leader() == peer) {
    core_->ForgetLeader();
    ScheduleElection(EarlyElections::Cause::kLostLeader);
  }
  Process();
}

void Group::ReportSnapshot(ReplicaId peer, raft::Core::SnapshotResult result) {
  CHECK(executor_->IsCurrent());
  if (phase_ != Phase::kRunning) return;
  core_->ReportSnapshot(peer, result);
  Process();
}

ProposeResult Group::ProposeConfigChange(const raft::ConfigChange& change) {
  CHECK(executor_->IsCurrent());
  if (!leading()) return ProposeResult::kNotLeader;
  const ProposeResult result = core_->ProposeConfigChange(change);
  Process();
  return result;
}

void Group::TransferLeadership(ReplicaId to) {
  CHECK(executor_->IsCurrent());
  if (phase_ != Phase::kRunning) return;
  core_->TransferLeadership(to);
  Process();
}

}  // namespace holdfast
