#include "server/engine/shard/shard_leadership.h"

#include <variant>

#include "absl/strings/str_cat.h"
#include "queue/model/command.h"
#include "server/engine/codec/command_codec.h"

namespace holdfast {
namespace {

template <class... Bodies>
bool IsOneOf(const CommandBody& body) {
  return (std::holds_alternative<Bodies>(body) || ...);
}

// What an operator needs to remove a lost member, to recover the cluster, or to take a backup
// first.
bool IsHousekeeping(std::string_view command) {
  const absl::StatusOr<DecodedCommand> decoded = DecodeCommand(command);
  return decoded.ok() &&
         IsOneOf<PutClusterRecordCommand, PutCatalogCommand,  // members, placement and tokens
                 NodeLostCommand,                             // a recovery
                 PutOutboxCommand,                            // the pause during a backup
                 OpenSessionCommand, CloseSessionCommand,     // to forward these
                 ReturnUndeliveredCommand,                    // IdleCommand, which probes a shard
                 CloseHolderCommand>(decoded->command.body);  // its sender retries without end
}

absl::Status NotRaisedYet(FeatureLevel level) {
  return absl::UnavailableError(
      absl::StrCat("the data has feature level ", level.value(),
                   ", and is served once the cluster has raised it to feature level ",
                   kOldestServedLevel.value(), ". If this lasts, see holdfast cluster status"));
}

}  // namespace

absl::Status CheckTakenAtLevel(FeatureLevel level, std::string_view command) {
  return IsServedLevel(level) || IsHousekeeping(command) ? absl::OkStatus() : NotRaisedYet(level);
}

absl::Status ShardLeadership::CheckServes() const {
  return serves() ? absl::OkStatus() : NotRaisedYet(ComingLevel());
}

}  // namespace holdfast
