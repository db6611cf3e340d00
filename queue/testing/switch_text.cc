// The switches and guards of the command language.

#include <cstddef>
#include <string>
#include <variant>

#include "queue/model/command.h"
#include "queue/testing/command_words.h"

namespace holdfast {

std::string GuardText(WarningCause cause) {
  if (cause == WarningCause::kDelayBeyondTtl) return "delay_beyond_ttl";
  if (cause == WarningCause::kFifoJobWithoutGroup) return "job_without_group";
  if (cause == WarningCause::kDuplicateOfCancelledJob) return "duplicate_of_cancelled_job";
  return std::to_string(static_cast<int>(cause));
}

std::string SwitchWords(const Command& command) {
  std::string text;
  const auto write = [&text](const std::string& word, bool is_on) {
    if (is_on) text += " " + word;
  };
  std::visit([&write](const auto& body) { WithSwitch(body, write); }, command.body);
  write("guarded", command.rejects.is_guarded);
  write("whole", command.rejects.is_whole);
  std::string accepted;
  for (size_t number = 0; number < kWarningCauses; ++number) {
    if ((command.rejects.accepted >> number & 1) == 0) continue;
    accepted += (accepted.empty() ? "" : "/") + GuardText(static_cast<WarningCause>(number));
  }
  return text + WordIf(!accepted.empty(), "accept", accepted);
}

void ReadSwitchWords(CommandWords* words, Command* command) {
  const auto read = [words](const char* word, bool& flag) { flag = words->Flag(word); };
  std::visit([&read](auto& body) { WithSwitch(body, read); }, command->body);
  read("guarded", command->rejects.is_guarded);
  read("whole", command->rejects.is_whole);
  for (const std::string& name : SplitWords(words->Named("accept").value_or(""), '/')) {
    size_t number = 0;
    while (number < kWarningCauses && GuardText(static_cast<WarningCause>(number)) != name)
      ++number;
    if (number == kWarningCauses) return words->Fail("not a guard: " + name);
    command->rejects.accepted |= Rejections::BitOf(static_cast<WarningCause>(number));
  }
}

}  // namespace holdfast
