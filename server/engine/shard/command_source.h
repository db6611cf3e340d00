// Where a shard's commands come from, and how they are given back if the shard did not execute
// them.
//
// Thread-safety: called on the shard's loop.

#ifndef HOLDFAST_SERVER_ENGINE_SHARD_COMMAND_SOURCE_H_
#define HOLDFAST_SERVER_ENGINE_SHARD_COMMAND_SOURCE_H_

#include <vector>

#include "absl/status/status.h"
#include "queue/model/command.h"
#include "server/engine/engine.h"
#include "server/engine/shard/proposer.h"
#include "server/engine/shard/waiter_table.h"

namespace holdfast {

// Gives a shard its commands.
class CommandSource {
 public:
  virtual ~CommandSource() = default;
  // The shard takes commands here from now on.
  virtual void OnLeading() = 0;
  // The shard did not execute these and never will: this replica does not lead (any more).
  virtual void Return(Submission submission) = 0;
  virtual void Return(WaiterPtr waiter) = 0;
  // Submits the command that gives undelivered jobs back. Like any other, it follows the leader.
  virtual void SubmitReturn(const Command& command) = 0;
  // An entry that was applied here has ended this lease, whichever node its holder is of.
  virtual void OnLeaseEnded(const EndedLease&) {}
};

// These are certainly not executed: they go back to their source. Without a source, or if they come
// from another node, they are answered with `why`.
void GiveBack(CommandSource* source, Submission submission, const absl::Status& why);
void GiveBack(CommandSource* source, WaiterPtr waiter, const absl::Status& why);
void GiveBack(CommandSource* source, Proposer::Pending pending, const absl::Status& why);
void GiveBack(CommandSource* source, Proposer::InFlight entry, const absl::Status& why);

// Answers these with `why`.
void Refuse(std::vector<Proposer::Slot> slots, const absl::Status& why);
void Refuse(std::vector<Proposer::InFlight> entries, const absl::Status& why);
void Refuse(Proposer::Pending pending, const absl::Status& why);

}  // namespace holdfast

#endif  // HOLDFAST_SERVER_ENGINE_SHARD_COMMAND_SOURCE_H_
