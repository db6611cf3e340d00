#include "tests/sim/old_level_judge.h"

#include <variant>

#include "absl/status/statusor.h"
#include "absl/strings/str_cat.h"
#include "base/check.h"
#include "queue/model/command.h"
#include "queue/model/feature_level.h"
#include "server/engine/codec/command_codec.h"
#include "server/engine/codec/entry_codec.h"

namespace holdfast::sim {
namespace {

// No job is leased before the raise, so a return can only be the probe of a stalled shard.
bool IsNodesOwnCommand(const CommandBody& body) {
  return std::holds_alternative<NodeLostCommand>(body) ||
         std::holds_alternative<OpenSessionCommand>(body) ||
         std::holds_alternative<CloseSessionCommand>(body) ||
         std::holds_alternative<CloseHolderCommand>(body) ||
         std::holds_alternative<ReturnUndeliveredCommand>(body);
}

}  // namespace

bool OldLevelJudge::HasLoggedRaise() const {
  return has_seen_raise_ || host_->machine().level() >= kOldestServedLevel;
}

void OldLevelJudge::OnCommitted(const raft::Entry& entry) {
  if (entry.type != raft::EntryType::kCommands || HasLoggedRaise()) return;
  absl::StatusOr<EntryReader> reader = EntryReader::Open(*entry.data);
  CHECK(reader.ok());
  const auto fail = [&](const std::string& what) {
    checker_->Fail("an old level serves nobody",
                   absl::StrCat(replica_name_, " has ", what, " before the raise, in entry ",
                                entry.index.value()));
  };
  if (reader->part().has_value()) return fail("a part of a command");
  while (!reader->done() && !has_seen_raise_) {
    DecodedCommand next;
    CHECK(reader->Next(&next).ok());
    const CommandBody& body = next.command.body;
    has_seen_raise_ = std::holds_alternative<RaiseLevelCommand>(body);
    if (!has_seen_raise_ && !IsNodesOwnCommand(body)) {
      return fail(absl::StrCat("a command of kind ", body.index() + 1));
    }
  }
}

void OldLevelJudge::OnLeaderStart() {
  if (knows_of_raise_ || HasLoggedRaise()) return;
  checker_->Fail("an old level starts no work", replica_name_ + " starts it before the raise");
}

}  // namespace holdfast::sim
