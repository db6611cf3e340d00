#include "replication/raft/election.h"

#include <utility>
#include <vector>

#include "base/mutant.h"

namespace holdfast::raft {
namespace {

// A replica that is no voter any more never campaigns, but its log may be longer than the
// candidate's. The candidate may not know yet that it does not need this vote: the entry that says
// so is in its log, but the leader failed before it sent that the entry is committed. So the
// refusal says it.
void AddCommit(const RaftLog& log, Message* refusal) {
  refusal->commit = log.commit();
  if (log.TermAt(refusal->commit, &refusal->log_term) != LogRead::kOk) refusal->commit = {};
}

// Others may count on every entry that this replica had before it dropped its log. Without them, it
// could help a long-removed replica to a majority of an old configuration.
bool IsBehindTombstone(EntryId last, const ReplicaState& replica) {
  return last < replica.options.tombstone && !MutantIs(Mutant::kTombstoneForgotten);
}

}  // namespace

bool IsPromotable(const ReplicaState& replica) {
  if (!replica.IsVoter() || replica.log.unstable().snapshot() != nullptr) return false;
  return replica.options.tombstone == EntryId() ||
         !IsBehindTombstone(replica.log.LastId(), replica);
}

// Without such a change, the log has at most one change that does not count yet. The majorities of
// neighbouring configurations overlap, those of others need not.
bool AwaitsConfigChange(ReplicaState* replica) {
  RaftLog& log = replica->log;
  if (log.FindConfigChanges(replica->options.committed_bytes_max) != LogRead::kOk) {
    return true;  // the next timeout asks again
  }
  const std::vector<LogIndex>& changes = log.config_changes();
  if (changes.empty()) return false;
  // A change is logged when the one before it has been applied, and so is committed. So the second
  // change in the log proves the first, even to a replica that lost the commit index in a crash.
  const bool proves =
      replica->options.validate_config_changes && !MutantIs(Mutant::kElectionTwoConfigsBehind);
  if (proves && changes.size() > 1) log.CommitTo(changes[changes.size() - 2]);
  return changes.front() <= log.commit();
}

void RequestVotes(CampaignKind kind, ReplicaState* replica) {
  const bool pre_election = kind == CampaignKind::kPreElection;
  const Term term(replica->term.value() + 1);
  if (pre_election) {
    replica->BecomePreCandidate();
  } else {
    replica->BecomeCandidate();
  }
  const EntryId last = replica->log.LastId();
  for (const Peer& peer : replica->tracker.peers()) {
    if (peer.progress.learner) continue;
    if (peer.id == replica->id()) {
      // The own vote counts like the others', when it is durable.
      if (MutantIs(Mutant::kElectionByUnstoredEntries)) continue;
      Message vote = replica->MessageTo(
          peer.id, pre_election ? MessageType::kPreVoteResponse : MessageType::kVoteResponse);
      vote.term = term;
      replica->Send(std::move(vote));
      continue;
    }
    Message request =
        replica->MessageTo(peer.id, pre_election ? MessageType::kPreVote : MessageType::kVote);
    request.term = term;
    request.index = last.index;
    request.log_term = last.term;
    request.transfer = kind == CampaignKind::kTransfer;
    replica->Trace(LogLevel::kInfo, replica->id(), " [logterm: ", last.term,
                   ", index: ", last.index, "] sent a vote request to ", peer.id, " at term ",
                   replica->term);
    replica->Send(std::move(request));
  }
}

bool HearsLeader(const ReplicaState& replica) {
  if (!replica.options.check_quorum) return false;
  if (MutantIs(Mutant::kStickinessForever)) return replica.term != Term();
  return replica.leader != ReplicaId() && !replica.timer.MinimumPassed();
}

void AnswerVoteRequest(const Message& request, ReplicaState* replica) {
  const bool real = request.type == MessageType::kVote;
  bool may_vote = replica->vote == request.from ||
                  (replica->vote == ReplicaId() && replica->leader == ReplicaId()) ||
                  (!real && request.term > replica->term);
  if (MutantIs(Mutant::kSecondVoteForTransferee)) may_vote |= request.transfer;
  const EntryId last = replica->log.LastId();
  const EntryId candidate_last{.term = request.log_term, .index = request.index};
  const bool granted =
      may_vote && candidate_last >= last && !IsBehindTombstone(candidate_last, *replica);
  replica->Trace(LogLevel::kInfo, replica->id(), " [logterm: ", last.term, ", index: ", last.index,
                 ", vote: ", replica->vote, granted ? "] cast a vote for " : "] refused a vote to ",
                 request.from, " [logterm: ", request.log_term, ", index: ", request.index,
                 "] at term ", replica->term);
  Message response = replica->MessageTo(
      request.from, real ? MessageType::kVoteResponse : MessageType::kPreVoteResponse);
  // A granted pre-vote has the candidate's term, which this replica has not begun.
  response.term = granted ? request.term : replica->term;
  response.reject = !granted;
  if (!granted && !IsPromotable(*replica)) AddCommit(replica->log, &response);
  if (granted && real) {
    replica->timer.Restart();
    replica->vote = request.from;
  }
  replica->Send(std::move(response));
}

void LearnCommit(const Message& refusal, ReplicaState* replica) {
  if (replica->role == Role::kLeader || refusal.commit == LogIndex()) return;
  // The same entry is here, so the logs agree up to it, whatever the term is by now.
  if (!replica->log.Has({.term = refusal.log_term, .index = refusal.commit})) return;
  replica->log.CommitTo(refusal.commit);
}

}  // namespace holdfast::raft
