// Results and progress on a full disk. Workers must still settle and touch their jobs there, so the
// command goes on without what would take up room.

#ifndef HOLDFAST_SERVER_ENGINE_ROUTING_SHORT_NOTES_H_
#define HOLDFAST_SERVER_ENGINE_ROUTING_SHORT_NOTES_H_

#include <algorithm>
#include <cstddef>
#include <string_view>

#include "queue/model/command.h"
#include "queue/model/job_note.h"
#include "server/engine/shard/disk_pass.h"

namespace holdfast {

// A value of this size stays: the reason for its loss would take about as much room.
inline constexpr size_t kShortNoteBytesMax = 64;
static_assert(kResultLostToFullDisk.value.size() <= kShortNoteBytesMax);

inline bool IsLongResult(const ResultView& result) {
  return result.value.size() > kShortNoteBytesMax && !result.only_for_parent;
}
// Only the shard knows whether the job is a child.
inline void ShortenResult(ResultView* result) {
  if (!IsLongResult(*result)) return;
  result->only_for_parent = true;
  if (result->value.size() > kShortStepBytesMax) *result = kResultLostToFullDisk;
}

inline bool HasLongNote(const DeleteJobCommand& command) {
  return IsLongResult(command.result.value_or(ResultView()));
}
inline bool HasLongNote(const DeleteCommand& command) {
  return std::ranges::any_of(command.results, IsLongResult);
}
inline bool HasLongNote(const CompleteCommand& command) { return IsLongResult(command.result); }
inline bool HasLongNote(const SettlePushCommand& command) { return IsLongResult(command.result); }
inline bool HasLongNote(const TouchCommand& command) {
  return command.progress.has_value() && command.progress->text.size() > kShortNoteBytesMax;
}

// Long results are shortened, and progress keeps only its fraction. REQUIRES: HasLongNote.
inline DeleteCommand WithoutLongNotes(DeleteCommand command) {
  for (ResultView& result : command.results) ShortenResult(&result);
  return command;
}
inline DeleteJobCommand WithoutLongNotes(DeleteJobCommand command) {
  if (command.result.has_value()) ShortenResult(&*command.result);
  return command;
}
inline CompleteCommand WithoutLongNotes(CompleteCommand command) {
  ShortenResult(&command.result);
  return command;
}
inline SettlePushCommand WithoutLongNotes(SettlePushCommand command) {
  ShortenResult(&command.result);
  return command;
}
inline TouchCommand WithoutLongNotes(TouchCommand command) {
  if (command.progress.has_value()) command.progress->text = std::string_view();
  return command;
}

}  // namespace holdfast

#endif  // HOLDFAST_SERVER_ENGINE_ROUTING_SHORT_NOTES_H_
