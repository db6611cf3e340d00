#include "server/engine/codec/command_tail.h"

#include "base/check.h"
#include "base/coding.h"
#include "server/engine/codec/command_codec.h"

namespace holdfast::command_tail {
namespace {

enum RejectMode : uint8_t { kRejectsNothing = 0, kRejectsCauses = 1, kOnlyChecksCauses = 2 };

// The highest mode that this kind of command can have.
RejectMode LastRejectModeOf(std::string_view command) {
  const auto kind = static_cast<CommandKind>(command[0]);
  if (kind == CommandKind::kKickJobs || kind == CommandKind::kDeleteJob) return kOnlyChecksCauses;
  return kind == CommandKind::kEnqueue || kind == CommandKind::kKick ? kRejectsCauses
                                                                     : kRejectsNothing;
}

void PutRejections(std::string* command, Rejections rejects) {
  RejectMode mode = rejects.causes == 0 ? kRejectsNothing : kRejectsCauses;
  if (rejects.is_dry_run) mode = kOnlyChecksCauses;
  CHECK(mode <= LastRejectModeOf(*command));
  if (mode != kRejectsNothing) {
    CHECK(rejects.causes != 0 && rejects.causes >> kWarningCauses == 0);
    PutFixed32(command, rejects.causes);
  }
  if (LastRejectModeOf(*command) != kRejectsNothing) PutFixed8(command, mode);
}

}  // namespace

void PutTail(std::string* command, FeatureLevel level, Rejections rejects) {
  if (level <= kFirstLevel) return;
  CHECK_LE(level.value(), uint32_t{UINT8_MAX});
  if (level >= kLevelOfWarnings) PutRejections(command, rejects);
  (*command)[1] = static_cast<char>((*command)[1] | kNeedsLevel);
  PutFixed8(command, static_cast<uint8_t>(level.value()));
}

bool TakeRejections(std::string_view* command, Rejections* rejects) {
  const RejectMode last = LastRejectModeOf(*command);
  if (last == kRejectsNothing) return true;
  const auto mode = static_cast<uint8_t>(command->back());
  const size_t bytes = mode == kRejectsNothing ? 1 : 1 + sizeof(rejects->causes);
  if (mode > last || command->size() < kHeadBytesMin + bytes) return false;
  ByteReader in(command->substr(command->size() - bytes));
  command->remove_suffix(bytes);
  rejects->is_dry_run = mode == kOnlyChecksCauses;
  return mode == kRejectsNothing || (in.Fixed32(&rejects->causes) && rejects->causes != 0 &&
                                     rejects->causes >> kWarningCauses == 0);
}

}  // namespace holdfast::command_tail
