#include "replication/raft/consensus.h"

#include <algorithm>
#include <vector>

#include "base/mutant.h"
#include "replication/raft/config_changer.h"
#include "replication/raft/follower.h"
#include "replication/raft/membership.h"
#include "replication/raft/message_kind.h"
#include "replication/raft/replication.h"
#include "replication/raft/snapshot.h"

namespace holdfast::raft {

// --- Time.

void Consensus::Tick() {
  if (stopped_) return;
  // There are many groups, and few are busy. So memory that grew under load is released.
  replica_.log.ReleaseIfEmpty();
  for (Peer& peer : replica_.tracker.peers()) peer.inflights.ReleaseIfEmpty();
  replica_.log.RetryFetch();
  replica_.timer.Tick();
  if (leadership_.has_value()) {
    leadership_->ReleaseIdleMemory();
    if (replica_.timer.MinimumPassed()) CheckQuorum();
    if (leadership_.has_value()) leadership_->Tick(&replica_);
  } else if (IsPromotable(replica_) && replica_.timer.WaitPassed()) {
    replica_.timer.Restart();
    Campaign();
  }
}

void Consensus::CheckQuorum() {
  replica_.timer.Restart();
  if (replica_.options.check_quorum) {
    if (!replica_.tracker.QuorumActive()) {
      replica_.Trace(LogLevel::kWarn, replica_.id(),
                     " stepped down to follower since quorum is not active");
      BecomeFollower(replica_.term, ReplicaId());
    }
    replica_.tracker.ForgetActivity(replica_.id());
  }
  GiveUpTransfer();  // one that took this long has failed
}

// --- Messages: first their term, then the role.

void Consensus::Step(Message message) {
  if (stopped_ || IsLocal(message.type)) return;
  if (IsResponse(message.type) && replica_.tracker.Find(message.from) == nullptr) return;
  if (IsVoteResponse(message.type) && message.reject) LearnCommit(message, &replica_);
  if (!StepTerm(message)) return;
  if (IsVoteRequest(message.type)) {
    AnswerVoteRequest(message, &replica_);
    return;
  }
  switch (replica_.role) {
    case Role::kLeader:
      StepLeader(std::move(message));
      break;
    case Role::kCandidate:
    case Role::kPreCandidate:
      StepCandidate(std::move(message));
      break;
    case Role::kFollower:
      StepFollower(std::move(message));
      break;
  }
}

bool Consensus::StepTerm(const Message& message) {
  if (message.term == Term() || message.term == replica_.term) return true;
  if (message.term < replica_.term) {
    StepLowerTerm(message);
    return false;
  }
  if (IsVoteRequest(message.type) && !message.transfer && HearsLeader(replica_)) {
    replica_.Trace(LogLevel::kInfo, replica_.id(), " ignored a vote request of ", message.from,
                   " at term ", replica_.term, ": it has heard of leader ", replica_.leader);
    return false;
  }
  // A pre-vote asks about a term that may never begin. So does the answer that grants it.
  if (message.type == MessageType::kPreVote) return true;
  if (message.type == MessageType::kPreVoteResponse && !message.reject) return true;
  replica_.Trace(LogLevel::kInfo, replica_.id(), " [term: ", replica_.term,
                 "] received a message with higher term from ", message.from,
                 " [term: ", message.term, "]");
  BecomeFollower(message.term, IsOfLeader(message.type) ? message.from : ReplicaId());
  return true;
}

void Consensus::StepLowerTerm(const Message& message) {
  const bool may_be_stuck = replica_.options.check_quorum || replica_.options.pre_vote;
  if (may_be_stuck &&
      (message.type == MessageType::kHeartbeat || message.type == MessageType::kAppend)) {
    // A leader of an earlier term sent this. The message may be old. Or this replica got ahead of
    // the others while it was cut off: they ignore its votes, so it must show its term in this way.
    replica_.Send(replica_.MessageTo(message.from, MessageType::kAppendResponse));
  } else if (message.type == MessageType::kPreVote) {
    // Without an answer, a candidate of an earlier term would ask forever.
    Message response = replica_.MessageTo(message.from, MessageType::kPreVoteResponse);
    response.term = replica_.term;
    response.reject = true;
    replica_.Send(std::move(response));
  } else {
    replica_.Trace(LogLevel::kInfo, replica_.id(), " [term: ", replica_.term,
                   "] ignored a message with lower term from ", message.from,
                   " [term: ", message.term, "]");
  }
}

void Consensus::StepLeader(Message message) {
  switch (message.type) {
    case MessageType::kPropose:
      for (Entry& entry : message.entries) Propose(std::move(entry), nullptr);
      return;
    case MessageType::kReadIndex:
      leadership_->Read(message.from, message.context, &replica_);
      return;
    default:
      break;
  }
  Peer* peer = replica_.tracker.Find(message.from);
  if (peer == nullptr) return;
  switch (message.type) {
    case MessageType::kAppendResponse:
      leadership_->HandleAppendResponse(message, peer, &replica_);
      break;
    case MessageType::kHeartbeatResponse:
      leadership_->HandleHeartbeatResponse(message, peer, &replica_);
      break;
    case MessageType::kTransferLeader:
      leadership_->Transfer(peer, &replica_);
      break;
    default:
      break;
  }
}

void Consensus::StepCandidate(Message message) {
  const MessageType response_of_role = replica_.role == Role::kPreCandidate
                                           ? MessageType::kPreVoteResponse
                                           : MessageType::kVoteResponse;
  if (IsOfLeader(message.type)) {
    BecomeFollower(message.term, message.from);
    StepFollower(std::move(message));
  } else if (message.type == response_of_role) {
    CountVote(message.from, message.reject ? Peer::Vote::kRefused : Peer::Vote::kGranted);
  }
}

void Consensus::StepFollower(Message message) {
  if (IsOfLeader(message.type)) {
    replica_.timer.Restart();
    replica_.leader = message.from;
  }
  switch (message.type) {
    case MessageType::kAppend: {
      Configuration at_append;
      if (MutantIs(Mutant::kConfigurationAtWrongIndex)) {
        at_append = ConfigurationAfter(message.entries, replica_.tracker.configuration());
      }
      const bool accepted = HandleAppend(std::move(message), &replica_);
      if (MutantIs(Mutant::kConfigurationAtWrongIndex) && accepted) SwitchTo(at_append);
      break;
    }
    case MessageType::kHeartbeat:
      HandleHeartbeat(message, &replica_);
      break;
    case MessageType::kSnapshot:
      HandleSnapshot(message, &replica_);
      break;
    case MessageType::kTimeoutNow:
      replica_.Trace(LogLevel::kInfo, replica_.id(), " [term ", replica_.term,
                     "] received MsgTimeoutNow from ", message.from,
                     " and starts an election to get leadership.");
      // The leader asks for it, so no replica is cut off, and no pre-vote is needed.
      StartElection(CampaignKind::kTransfer);
      break;
    case MessageType::kReadIndexResponse:
      replica_.read_states.push_back({.context = message.context, .index = message.index});
      break;
    default:
      break;  // requests to the leader are not passed on again, because they could go in a circle
  }
}

// --- Roles.

void Consensus::BecomeFollower(Term term, ReplicaId leader) {
  leadership_.reset();
  replica_.BecomeFollower(term, leader);
}

void Consensus::Campaign() {
  if (stopped_) return;
  StartElection(replica_.options.pre_vote ? CampaignKind::kPreElection : CampaignKind::kElection);
}

void Consensus::StartElection(CampaignKind kind) {
  if (replica_.role == Role::kLeader) return;
  if (!IsPromotable(replica_)) {
    replica_.Trace(LogLevel::kWarn, replica_.id(), " is unpromotable and can not campaign");
    return;
  }
  // A configuration that is committed may already decide who the voters are.
  if (AwaitsConfigChange(&replica_)) {
    replica_.Trace(LogLevel::kWarn, replica_.id(), " cannot campaign at term ", replica_.term,
                   " since there are still pending configuration changes to apply");
    return;
  }
  replica_.Trace(LogLevel::kInfo, replica_.id(), " is starting a new election at term ",
                 replica_.term);
  RunCampaign(kind);
}

void Consensus::RunCampaign(CampaignKind kind) {
  RequestVotes(kind, &replica_);
  if (MutantIs(Mutant::kElectionByUnstoredEntries)) {
    CountVote(replica_.id(), Peer::Vote::kGranted);
  }
}

void Consensus::CountVote(ReplicaId from, Peer::Vote vote) {
  replica_.Trace(LogLevel::kInfo, replica_.id(), " received a vote",
                 vote == Peer::Vote::kGranted ? "" : " rejection", " from ", from, " at term ",
                 replica_.term);
  replica_.tracker.RecordVote(from, vote);
  switch (replica_.tracker.Votes()) {
    case VoteResult::kPending:
      break;
    case VoteResult::kWon:
      if (replica_.role == Role::kPreCandidate) {
        RunCampaign(CampaignKind::kElection);
      } else if (const Peer* self = replica_.tracker.Find(replica_.id());
                 self != nullptr && self->vote == Peer::Vote::kGranted) {
        // Even if the others are a majority: a crash before its term is durable would let this
        // replica win the same term again, and log other entries at the same positions.
        replica_.BecomeLeader();
        leadership_.emplace(&replica_);
        BroadcastAppend(WhenEmpty::kSend, &replica_);
      }
      break;
    case VoteResult::kLost:
      BecomeFollower(replica_.term, ReplicaId());
      break;
  }
}

void Consensus::StopLeading() {
  if (MutantIs(Mutant::kLeadAfterFailedWrite)) return;
  stopped_ = true;
  BecomeFollower(replica_.term, ReplicaId());
}

// --- Requests that only the leader can serve.

ProposeResult Consensus::Propose(Entry entry, EntryId* where) {
  if (stopped_) return ProposeResult::kNotLeader;
  if (leadership_.has_value()) return ProposeAsLeader(std::move(entry), where);
  const bool can_forward = replica_.options.forward_proposals && replica_.role == Role::kFollower;
  if (!can_forward || replica_.leader == ReplicaId()) {
    replica_.Trace(LogLevel::kInfo, replica_.id(), " is not the leader at term ", replica_.term,
                   "; dropping proposal");
    return ProposeResult::kNotLeader;
  }
  Message message = replica_.MessageTo(replica_.leader, MessageType::kPropose);
  message.entries.push_back(std::move(entry));
  replica_.Send(std::move(message));
  return ProposeResult::kOk;
}

ProposeResult Consensus::ProposeAsLeader(Entry entry, EntryId* where) {
  const ProposeResult result = leadership_->Propose(std::move(entry), &replica_);
  if (result != ProposeResult::kOk && result != ProposeResult::kConfigPending) return result;
  const LogIndex index = replica_.log.last();
  if (where != nullptr) *where = {.term = replica_.term, .index = index};
  if (MutantIs(Mutant::kConfigurationAtWrongIndex)) {
    std::vector<Entry> logged;
    replica_.log.Read(index, Next(index), UINT64_MAX, &logged);
    SwitchTo(ConfigurationAfter(logged, replica_.tracker.configuration()));
    if (!leadership_.has_value()) return result;
  }
  BroadcastAppend(WhenEmpty::kSend, &replica_);
  return result;
}

void Consensus::ReadIndex(uint64_t context) {
  if (stopped_) return;
  if (leadership_.has_value()) {
    leadership_->Read(replica_.id(), context, &replica_);
  } else if (replica_.role == Role::kFollower && replica_.leader != ReplicaId()) {
    Message message = replica_.MessageTo(replica_.leader, MessageType::kReadIndex);
    message.context = context;
    replica_.Send(std::move(message));
  }
}

void Consensus::TransferLeadership(ReplicaId to) {
  if (stopped_) return;
  if (leadership_.has_value()) {
    if (Peer* peer = replica_.tracker.Find(to)) leadership_->Transfer(peer, &replica_);
  } else if (replica_.role == Role::kFollower && replica_.leader != ReplicaId()) {
    Message message = replica_.MessageTo(replica_.leader, MessageType::kTransferLeader);
    message.from = to;
    replica_.Send(std::move(message));
  }
}

void Consensus::GiveUpTransfer() {
  if (!leadership_.has_value() || leadership_->transferee() == ReplicaId()) return;
  leadership_->GiveUpTransfer();
  LeaveJoint();
}

// --- Reports of the caller.

void Consensus::ReportUnreachable(ReplicaId id) {
  Peer* peer = replica_.tracker.Find(id);
  if (!leadership_.has_value() || peer == nullptr) return;
  // An append was probably lost.
  if (peer->progress.state == ProgressState::kReplicate) peer->BecomeProbe();
  // Or the request to campaign was lost.
  if (leadership_->transferee() == id) GiveUpTransfer();
}

void Consensus::ReportSnapshot(ReplicaId id, Core::SnapshotResult result) {
  Peer* peer = replica_.tracker.Find(id);
  if (leadership_.has_value() && peer != nullptr) HandleSnapshotResult(result, peer);
}

void Consensus::LogFetched() {
  replica_.log.RetryFetch();
  replica_.log.ResumeSearch(replica_.options.committed_bytes_max);
  if (!leadership_.has_value()) return;
  for (Peer& peer : replica_.tracker.peers()) {
    if (peer.id != replica_.id()) SendEntries(&peer, &replica_);
  }
}

void Consensus::OnApplied(LogIndex applied) {
  const uint64_t data_bytes = replica_.log.OnApplied(std::max(applied, replica_.log.applied()));
  LeaveJoint();
  if (leadership_.has_value()) leadership_->HandleApplied(data_bytes);
}

// --- Configurations.

void Consensus::ApplyConfigChange(const ConfigChange& change) {
  const ChangedConfiguration changed = ApplyChange(replica_.tracker.configuration(), change);
  if (changed.fault != ChangeFault::kNone) {
    replica_.Trace(LogLevel::kError, replica_.id(),
                   " did not apply a configuration change: ", Describe(changed.fault));
    return;
  }
  SwitchTo(changed.configuration);
}

void Consensus::SwitchTo(const Configuration& configuration) {
  replica_.tracker.Reconfigure(configuration, replica_.log.last());
  replica_.Trace(LogLevel::kInfo, replica_.id(), " switched to another configuration");
  if (replica_.IsVoter()) {
    if (leadership_.has_value()) leadership_->HandleNewConfiguration(&replica_);
    return;
  }
  // A candidate might still be elected by votes that are under way. It would keep the leadership
  // and refuse every proposal.
  const bool steps_down = leadership_.has_value() ? replica_.options.step_down_on_removal
                                                  : replica_.role != Role::kFollower;
  if (steps_down) BecomeFollower(replica_.term, ReplicaId());
}

// Leaves a joint configuration that is to be left by itself, once it is applied.
void Consensus::LeaveJoint() {
  if (!leadership_.has_value() || !replica_.tracker.configuration().auto_leave) return;
  if (replica_.log.applied() < leadership_->pending_config()) return;
  // The entry has no data, so it is never refused for its size. A transfer refuses it; then it is
  // tried again.
  if (ProposeAsLeader(ConfigurationEntry({}), nullptr) == ProposeResult::kOk) {
    replica_.Trace(LogLevel::kInfo, "initiating automatic transition out of joint configuration");
  }
}

}  // namespace holdfast::raft
