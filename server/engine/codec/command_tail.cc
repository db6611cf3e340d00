#include "server/engine/codec/command_tail.h"

#include <array>
#include <type_traits>
#include <utility>
#include <variant>

#include "base/check.h"
#include "base/coding.h"
#include "server/engine/codec/command_codec.h"
#include "server/engine/codec/command_switch.h"

namespace holdfast::command_tail {
namespace {

enum RejectMode : uint8_t { kRejectsNothing = 0, kRejectsCauses = 1, kOnlyChecksCauses = 2 };

// They share the mode's byte, in an enqueue.
enum GuardFlag : uint8_t { kIsGuarded = 4, kIsWhole = 8, kAcceptsCauses = 16 };
constexpr uint8_t kRejectModeBits = kIsGuarded - 1;

// Takes a set of causes, which is not empty, off the end.
bool TakeCauses(std::string_view* command, size_t known, uint32_t* causes) {
  if (command->size() < kHeadBytesMin + sizeof(*causes)) return false;
  ByteReader in(command->substr(command->size() - sizeof(*causes)));
  command->remove_suffix(sizeof(*causes));
  return in.Fixed32(causes) && *causes != 0 && *causes >> known == 0;
}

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
    CHECK(rejects.causes != 0 && rejects.causes >> kRejectableCauses == 0);
    PutFixed32(command, rejects.causes);
  }
  const int flags = (rejects.is_guarded ? kIsGuarded : 0) | (rejects.is_whole ? kIsWhole : 0) |
                    (rejects.accepted != 0 ? kAcceptsCauses : 0);
  CHECK(flags == 0 || static_cast<CommandKind>((*command)[0]) == CommandKind::kEnqueue);
  if (rejects.accepted != 0) {
    CHECK(rejects.is_guarded && rejects.accepted >> kWarningCauses == 0);
    PutFixed32(command, rejects.accepted);
  }
  if (LastRejectModeOf(*command) != kRejectsNothing) {
    PutFixed8(command, static_cast<uint8_t>(mode | flags));
  }
}

// A kind is the index of its body, plus 1.
template <class... Bodies>
constexpr auto SwitchesByKind(std::variant<Bodies...>*) {
  return std::array{false, std::is_pointer_v<decltype(SwitchIn(std::declval<Bodies&>()))>...};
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
  if (command->size() == kHeadBytesMin) return false;
  const auto byte = static_cast<uint8_t>(command->back());
  command->remove_suffix(1);
  const int mode = byte & kRejectModeBits;
  const bool is_enqueue = static_cast<CommandKind>((*command)[0]) == CommandKind::kEnqueue;
  if (mode > last || byte >= (is_enqueue ? 2 * kAcceptsCauses : kIsGuarded)) return false;
  rejects->is_dry_run = mode == kOnlyChecksCauses;
  rejects->is_guarded = (byte & kIsGuarded) != 0;
  rejects->is_whole = (byte & kIsWhole) != 0;
  return ((byte & kAcceptsCauses) == 0 ||
          (rejects->is_guarded && TakeCauses(command, kWarningCauses, &rejects->accepted))) &&
         (mode == kRejectsNothing || TakeCauses(command, kRejectableCauses, &rejects->causes));
}

bool HasSwitchByte(std::string_view command, FeatureLevel level) {
  if (level < kLevelOfSwitches || command.empty()) return false;
  static constexpr auto kHasSwitch = SwitchesByKind(static_cast<CommandBody*>(nullptr));
  const auto kind = static_cast<uint8_t>(command[0]);
  return kind < kHasSwitch.size() && kHasSwitch[kind];
}

}  // namespace holdfast::command_tail
