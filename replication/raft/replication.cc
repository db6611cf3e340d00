#include "replication/raft/replication.h"

#include <algorithm>
#include <cstddef>
#include <utility>
#include <vector>

#include "base/mutant.h"
#include "replication/raft/snapshot.h"

namespace holdfast::raft {
namespace {

uint64_t DataBytes(const std::vector<Entry>& entries) {
  uint64_t bytes = 0;
  for (const Entry& entry : entries) bytes += entry.size_bytes();
  return bytes;
}

}  // namespace

bool SendAppend(WhenEmpty when_empty, Peer* peer, ReplicaState* replica) {
  if (peer->IsPaused()) return false;
  const RaftLog& log = replica->log;
  const Inflights::Limits& limits = replica->tracker.limits();
  Message message = replica->MessageTo(peer->id, MessageType::kAppend);
  message.index = Previous(peer->progress.next);
  if (log.TermAt(message.index, &message.log_term) != LogRead::kOk) {
    return SendSnapshot(peer, replica);
  }
  // With a full window, only an empty append may leave.
  const bool full =
      peer->progress.state == ProgressState::kReplicate && peer->inflights.Full(limits);
  if (!full && peer->progress.next <= log.last()) {
    const LogRead read = log.Read(peer->progress.next, Next(log.last()),
                                  replica->options.message_bytes_max, &message.entries);
    if (read == LogRead::kCompacted) return SendSnapshot(peer, replica);
    if (read != LogRead::kOk) return false;
  }
  if (message.entries.empty() && when_empty == WhenEmpty::kDoNotSend) return false;
  message.commit = log.commit();
  message.may_wait = message.entries.empty();
  peer->OnSent(message.entries.size(), DataBytes(message.entries), limits);
  peer->OnCommitSent(message.commit);
  replica->Send(std::move(message));
  return true;
}

void SendEntries(Peer* peer, ReplicaState* replica) {
  while (SendAppend(WhenEmpty::kDoNotSend, peer, replica)) {
  }
}

void BroadcastAppend(WhenEmpty when_empty, ReplicaState* replica) {
  for (Peer& peer : replica->tracker.peers()) {
    if (peer.id != replica->id()) SendAppend(when_empty, &peer, replica);
  }
}

void BroadcastHeartbeat(uint64_t newest_read, ReplicaState* replica) {
  size_t sent = 0;
  for (Peer& peer : replica->tracker.peers()) {
    if (peer.id == replica->id()) continue;
    Message message = replica->MessageTo(peer.id, MessageType::kHeartbeat);
    // Beyond its match, the peer may have other entries than those that are committed.
    message.commit = std::min(peer.progress.match, replica->log.commit());
    message.context = newest_read;
    peer.OnCommitSent(message.commit);
    replica->Send(std::move(message));
    ++sent;
  }
  replica->messages.MarkHeartbeats(sent);
}

void HandleAppendRefused(const Message& response, Peer* peer, ReplicaState* replica) {
  LogIndex next_try = response.reject_hint;
  if (response.log_term > Term()) {
    // Up to the hint, the follower's log has no term above log_term. So it cannot have entries of
    // later terms that are here.
    next_try = replica->log.AgreementGuess(response.reject_hint, response.log_term).index;
  }
  // The match may be from a late acknowledgement of a log that the learner has dropped since.
  if (peer->progress.learner && response.reject_hint < peer->progress.match) peer->DoubtMatch();
  if (!peer->OnRefused(response.index, next_try)) return;
  if (peer->progress.state == ProgressState::kReplicate) peer->BecomeProbe();
  SendAppend(WhenEmpty::kSend, peer, replica);
}

bool HandleStored(LogIndex index, const RaftLog& log, Peer* peer) {
  const bool answers_probe =
      peer->progress.match == index && peer->progress.state == ProgressState::kProbe;
  if (!peer->OnStored(index) && !answers_probe) return false;
  switch (peer->progress.state) {
    case ProgressState::kProbe:
      peer->BecomeReplicate();
      break;
    case ProgressState::kSnapshot:
      // Whichever snapshot the peer has installed, the log can be used from there on.
      if (Next(peer->progress.match) >= log.first()) {
        peer->BecomeProbe();
        peer->BecomeReplicate();
      }
      break;
    case ProgressState::kReplicate:
      peer->inflights.FreeUpTo(index);
      break;
  }
  return true;
}

bool AdvanceCommit(ReplicaState* replica) {
  RaftLog& log = replica->log;
  const LogIndex index = replica->tracker.Committed();
  if (MutantIs(Mutant::kCommitOnlyAtOwnLast)) {
    const Peer* self = replica->tracker.Find(replica->id());
    if (self != nullptr && index < self->progress.match) return false;
  }
  if (index <= log.commit() || index > log.last()) return false;
  Term term;
  if (log.TermAt(index, &term) != LogRead::kOk) return false;
  // An entry of an earlier term may be replaced even if a majority has it, until one of this term
  // after it is committed (Ongaro 2014, figure 3.7).
  if (term != replica->term && !MutantIs(Mutant::kCommitOldTermByCounting)) return false;
  log.CommitTo(index);
  return true;
}

}  // namespace holdfast::raft
