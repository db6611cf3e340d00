#include "replication/raft/follower.h"

#include <algorithm>
#include <optional>
#include <utility>

#include "base/mutant.h"

namespace holdfast::raft {

bool HandleAppend(Message message, ReplicaState* replica) {
  RaftLog& log = replica->log;
  Message response = replica->MessageTo(message.from, MessageType::kAppendResponse);
  if (message.index < log.commit()) {
    // An old message: everything that is committed here agrees with every leader.
    if (MutantIs(Mutant::kCommitGoesBack)) log.CommitTo(message.commit);
    response.index = log.commit();
    replica->Send(std::move(response));
    return false;
  }
  const bool empty = message.entries.empty();
  const std::optional<LogIndex> agreed =
      log.Accept({.term = message.log_term, .index = message.index}, &message.entries);
  if (agreed.has_value()) {
    const LogIndex checked = MutantIs(Mutant::kCommitBeyondChecked) ? log.last() : *agreed;
    log.CommitTo(std::min(message.commit, checked));
    // Only what this message has checked: later entries in the log may differ from the leader's.
    response.index = MutantIs(Mutant::kAckUncheckedTail) ? log.last() : *agreed;
    response.may_wait = empty;
    replica->Send(std::move(response));
    return true;
  }
  replica->Trace(LogLevel::kDebug, replica->id(), " rejected MsgApp [logterm: ", message.log_term,
                 ", index: ", message.index, "] from ", message.from);
  // Up to there, the leader's log has no term above log_term. So entries here of a later term need
  // not be tried.
  const EntryId guess = log.AgreementGuess(std::min(message.index, log.last()), message.log_term);
  response.index = message.index;
  response.reject = true;
  response.reject_hint = guess.index;
  response.log_term = guess.term;
  replica->Send(std::move(response));
  return false;
}

void HandleHeartbeat(const Message& message, ReplicaState* replica) {
  // The leader may count on an acknowledgement from before this replica dropped its log.
  const bool was_dropped =
      message.commit > replica->log.last() && message.commit <= replica->options.tombstone.index;
  if (was_dropped) {
    // An idle leader would send no append, and so never find out.
    Message refusal = replica->MessageTo(message.from, MessageType::kAppendResponse);
    refusal.index = message.commit;
    refusal.reject = true;
    refusal.reject_hint = replica->log.last();
    replica->Send(std::move(refusal));
  } else {
    replica->log.CommitTo(message.commit);
  }
  Message response = replica->MessageTo(message.from, MessageType::kHeartbeatResponse);
  response.context = message.context;
  replica->Send(std::move(response));
}

}  // namespace holdfast::raft
