// Pieces of the messages and commands of causes.
//
// Pure.

#ifndef HOLDFAST_SERVER_SERVICES_WHY_WAIT_WORDS_H_
#define HOLDFAST_SERVER_SERVICES_WHY_WAIT_WORDS_H_

#include <cstdint>
#include <string>
#include <string_view>

#include "absl/strings/str_cat.h"
#include "base/shell_command.h"

namespace holdfast {

// "1 job", "2 jobs".
inline std::string CountOf(uint64_t count, std::string_view thing) {
  return absl::StrCat(count, " ", std::string(thing), count == 1 ? "" : "s");
}

inline std::string SetOptionCommand(const std::string& queue, const std::string& flags) {
  return absl::StrCat("holdfast queue set ", ShellWord(queue), " ", flags);
}

}  // namespace holdfast

#endif  // HOLDFAST_SERVER_SERVICES_WHY_WAIT_WORDS_H_
