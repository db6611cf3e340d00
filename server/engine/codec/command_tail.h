// The end of an encoded command: its switch, its rejections and its feature level. Layout:
// FORMAT.md, "Command".
//
// Thread-safety: functions without state.

#ifndef HOLDFAST_SERVER_ENGINE_CODEC_COMMAND_TAIL_H_
#define HOLDFAST_SERVER_ENGINE_CODEC_COMMAND_TAIL_H_

#include <cstddef>
#include <cstdint>
#include <string>
#include <string_view>

#include "queue/model/command_warning.h"
#include "queue/model/feature_level.h"

namespace holdfast::command_tail {

// Kind, flags.
inline constexpr size_t kHeadBytesMin = 2;
// Among those flags: the command's last byte is the feature level that it needs.
inline constexpr uint8_t kNeedsLevel = 8;

// Appends nothing for the first level, so that its commands stay as they were.
// REQUIRES: with rejections, the level and the command's kind allow them.
void PutTail(std::string* command, FeatureLevel level, Rejections rejects);

// Takes the level off the end of a command that has one. False: the command is malformed.
inline bool TakeLevel(std::string_view* command, FeatureLevel* level) {
  *level = kFirstLevel;
  if (command->size() < kHeadBytesMin || ((*command)[1] & kNeedsLevel) == 0) return true;
  if (command->size() == kHeadBytesMin) return false;
  *level = FeatureLevel(static_cast<uint8_t>(command->back()));
  command->remove_suffix(1);
  return *level > kFirstLevel;
}

// The same for the rejections. REQUIRES: TakeLevel has found kLevelOfWarnings or more.
bool TakeRejections(std::string_view* command, Rejections* rejects);

// From kLevelOfSwitches on, a command that has a switch (command_switch.h) ends its body with a
// byte for it. Of bytes that are no command: any result.
bool HasSwitchByte(std::string_view command, FeatureLevel level);

}  // namespace holdfast::command_tail

#endif  // HOLDFAST_SERVER_ENGINE_CODEC_COMMAND_TAIL_H_
