#include "server/cluster/peers/pending_messages.h"

#include <algorithm>
#include <utility>

namespace holdfast {
namespace {

using raft::Message;
using raft::MessageType;

// Whether `later` tells all that `earlier` does, which then need not go.
bool Covers(const PeerEnvelope& later, const PeerEnvelope& earlier) {
  const Message& a = earlier.message;
  const Message& b = later.message;
  if (later.shard != earlier.shard || a.type != b.type || a.to != b.to || a.term != b.term) {
    return false;
  }
  if (a.type == MessageType::kAppend) return b.commit >= a.commit;
  return a.type == MessageType::kAppendResponse && !b.reject && b.index >= a.index;
}

}  // namespace

bool PeerOutbox::Add(NodeId to, PeerEnvelope envelope) {
  Mailbox& mailbox = mailboxes_[to];
  if (mailbox.waiting > 0) {
    mailbox.waiting -= std::erase_if(mailbox.messages, [&](const PeerEnvelope& earlier) {
      return earlier.message.may_wait && Covers(envelope, earlier);
    });
  }
  const bool may_wait = envelope.message.may_wait;
  if (may_wait) ++mailbox.waiting;
  mailbox.messages.push_back(std::move(envelope));
  return !may_wait;
}

void PeerOutbox::Take(Which which, Sink sink) {
  for (auto& [to, mailbox] : mailboxes_) {
    const size_t urgent = mailbox.messages.size() - mailbox.waiting;
    if (mailbox.messages.empty() || (which == Which::kUrgent && urgent == 0)) continue;
    mailbox.waiting = 0;
    sink(to, std::exchange(mailbox.messages, {}));
  }
}

}  // namespace holdfast
