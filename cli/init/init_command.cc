#include "cli/init/init_command.h"

#include <cerrno>
#include <cstdio>
#include <filesystem>
#include <memory>
#include <set>
#include <string>
#include <string_view>
#include <system_error>
#include <utility>
#include <vector>

#include "absl/strings/str_cat.h"
#include "absl/strings/str_join.h"
#include "absl/strings/str_split.h"
#include "base/printable.h"
#include "cli/init/starters.h"

namespace holdfast {
namespace {

absl::Status StarterError(const std::string& path, int error) {
  return absl::FailedPreconditionError(absl::StrCat("could not create '", path,
                                                    "': ", std::generic_category().message(error),
                                                    "; choose another folder with --dir"));
}

absl::Status CreateStarterFile(const std::filesystem::path& path, const char* text) {
  std::error_code failure;
  std::filesystem::create_directories(path.parent_path(), failure);
  if (failure) return StarterError(path.parent_path(), failure.value());
  std::FILE* const file = std::fopen(path.c_str(), "wx");
  if (file == nullptr) return StarterError(path, errno);
  const bool written = std::fputs(text, file) >= 0;
  if (std::fclose(file) == 0 && written) return absl::OkStatus();
  const int error = errno;
  std::remove(path.c_str());
  return StarterError(path, error);
}

// `text` has three paragraphs: the install from packages, the install from a clone, and the run.
void PrintNextSteps(const char* text) {
  const std::vector<std::string> steps = absl::StrSplit(text, "\n\n");
  std::printf(
      "In the project's folder, install the library from RELEASE, the folder of a Holdfast "
      "release:\n\n%s\n\nOr install it from CLONE, a clone of Holdfast:\n\n%s\n\n"
      "Start a node with `holdfast serve`, unless one is running. Then run:\n\n%s",
      steps.at(0).c_str(), steps.at(1).c_str(), steps.at(2).c_str());
}

// Writes all files or none.
absl::Status WriteStarter(std::string_view language, const std::filesystem::path& folder) {
  std::vector<std::string> written;
  const char* next_steps = "";
  for (const StarterFile& file : StarterFiles()) {
    if (file.language != language) continue;
    if (file.path == "NEXT_STEPS") {
      next_steps = file.text;
    } else if (absl::Status status = CreateStarterFile(folder / file.path, file.text);
               status.ok()) {
      written.push_back(folder / file.path);
    } else {
      for (const std::string& path : written) std::remove(path.c_str());
      return status;
    }
  }
  std::printf("Wrote %s.\n\n", Printable(absl::StrJoin(written, ", ")).c_str());
  PrintNextSteps(next_steps);
  return absl::OkStatus();
}

}  // namespace

void AddInitCommand(CLI::App* app, std::function<void(const absl::Status&)> fail) {
  struct Arguments {
    std::string language;
    std::string folder = ".";
  };
  const auto arguments = std::make_shared<Arguments>();
  std::set<std::string> languages;
  for (const StarterFile& file : StarterFiles()) languages.emplace(file.language);
  CLI::App* const command = app->add_subcommand("init", "Writes a producer and a worker");
  command->add_option("language", arguments->language, "The language or framework")
      ->required()
      ->check(CLI::IsMember(languages));
  command->add_option("--dir", arguments->folder, "Folder for the project")->capture_default_str();
  command->callback([arguments, fail = std::move(fail)] {
    if (const absl::Status status = WriteStarter(arguments->language, arguments->folder);
        !status.ok()) {
      fail(status);
    }
  });
}

}  // namespace holdfast
