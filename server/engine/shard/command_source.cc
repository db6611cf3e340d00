#include "server/engine/shard/command_source.h"

#include <string>
#include <string_view>
#include <utility>

#include "absl/status/statusor.h"
#include "base/check.h"
#include "server/engine/codec/entry_codec.h"
#include "server/engine/engine.h"
#include "server/engine/shard/answers.h"

namespace holdfast {

void GiveBack(CommandSource* source, Submission submission, const absl::Status& why) {
  if (!submission.done) return;
  if (source != nullptr && !submission.from_peer) return source->Return(std::move(submission));
  std::move(submission.done)(FailedResult(why));
}

void GiveBack(CommandSource* source, WaiterPtr waiter, const absl::Status& why) {
  if (source != nullptr && !waiter->from_peer) return source->Return(std::move(waiter));
  std::move(waiter->done)(FailedResult(why));
}

void GiveBack(CommandSource* source, Proposer::Pending pending, const absl::Status& why) {
  for (Submission& submission : pending.submissions) GiveBack(source, std::move(submission), why);
  for (WaiterPtr& waiter : pending.waiters) GiveBack(source, std::move(waiter), why);
}

void GiveBack(CommandSource* source, Proposer::InFlight entry, const absl::Status& why) {
  // Only the entry still has the commands.
  absl::StatusOr<EntryReader> reader = EntryReader::Open(*entry.bytes);
  CHECK(reader.ok());
  for (Proposer::Slot& slot : entry.slots) {
    const std::string_view command = entry.bulk == Proposer::Bulk::kPart
                                         ? std::string_view(entry.split_command)
                                         : reader->NextBytes();
    if (slot.waiter != nullptr) {
      GiveBack(source, std::move(slot.waiter), why);
    } else if (slot.done) {
      GiveBack(source,
               Submission{.command = std::string(command),
                          .queue = "",
                          .jobs = 0,
                          .done = std::move(slot.done),
                          .permit = std::move(slot.permit),
                          .from_peer = slot.from_peer,
                          .ticket = slot.ticket},
               why);
    }
  }
}

void Refuse(std::vector<Proposer::Slot> slots, const absl::Status& why) {
  for (Proposer::Slot& slot : slots) {
    if (slot.done) std::move(slot.done)(FailedResult(why));
    if (slot.waiter != nullptr) std::move(slot.waiter->done)(FailedResult(why));
  }
}

void Refuse(std::vector<Proposer::InFlight> entries, const absl::Status& why) {
  for (Proposer::InFlight& entry : entries) Refuse(std::move(entry.slots), why);
}

void Refuse(Proposer::Pending pending, const absl::Status& why) {
  for (Submission& submission : pending.submissions) {
    if (submission.done) std::move(submission.done)(FailedResult(why));
  }
  for (WaiterPtr& waiter : pending.waiters) std::move(waiter->done)(FailedResult(why));
}

}  // namespace holdfast
