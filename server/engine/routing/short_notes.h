// Results and progress on a full disk. Workers must still settle and touch their jobs there, so the
// command goes on without what would take up room.

#ifndef HOLDFAST_SERVER_ENGINE_ROUTING_SHORT_NOTES_H_
#define HOLDFAST_SERVER_ENGINE_ROUTING_SHORT_NOTES_H_

#include <algorithm>
#include <cstddef>
#include <string_view>

#include "queue/model/command.h"
#include "queue/model/job_note.h"

namespace holdfast {

// A value of this size stays: the reason for its loss would take about as much room.
inline constexpr size_t kShortNoteBytesMax = 64;
inline constexpr ResultView kResultLostToFullDisk = {
    .kind = ResultKind::kLost, .value = "the result was not stored because a disk was nearly full"};
static_assert(kResultLostToFullDisk.value.size() <= kShortNoteBytesMax);

inline bool IsLongResult(const ResultView& result) {
  return result.value.size() > kShortNoteBytesMax;
}

inline bool HasLongNote(const DeleteCommand& command) {
  return std::ranges::any_of(command.results, IsLongResult);
}
inline bool HasLongNote(const CompleteCommand& command) { return IsLongResult(command.result); }
inline bool HasLongNote(const SettlePushCommand& command) { return IsLongResult(command.result); }
inline bool HasLongNote(const TouchCommand& command) {
  return command.progress.has_value() && command.progress->text.size() > kShortNoteBytesMax;
}

// Long results become lost ones, and progress keeps only its fraction. REQUIRES: HasLongNote.
inline DeleteCommand WithoutLongNotes(DeleteCommand command) {
  std::ranges::replace_if(command.results, IsLongResult, kResultLostToFullDisk);
  return command;
}
inline CompleteCommand WithoutLongNotes(CompleteCommand command) {
  command.result = kResultLostToFullDisk;
  return command;
}
inline SettlePushCommand WithoutLongNotes(SettlePushCommand command) {
  command.result = kResultLostToFullDisk;
  return command;
}
inline TouchCommand WithoutLongNotes(TouchCommand command) {
  if (command.progress.has_value()) command.progress->text = std::string_view();
  return command;
}

}  // namespace holdfast

#endif  // HOLDFAST_SERVER_ENGINE_ROUTING_SHORT_NOTES_H_
