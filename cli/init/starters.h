// The projects that `holdfast init` writes. The build takes them from the folder starters/.

#ifndef HOLDFAST_CLI_INIT_STARTERS_H_
#define HOLDFAST_CLI_INIT_STARTERS_H_

#include <span>
#include <string_view>

namespace holdfast {

struct StarterFile {
  std::string_view language;
  std::string_view path;  // within the project. The file NEXT_STEPS is printed, not written
  const char* text;
};

// Sorted by language and path.
std::span<const StarterFile> StarterFiles();

}  // namespace holdfast

#endif  // HOLDFAST_CLI_INIT_STARTERS_H_
