#include "cli/init/init_command.h"

#include <cerrno>
#include <cstdio>
#include <filesystem>
#include <memory>
#include <string>
#include <system_error>
#include <utility>

#include "absl/strings/str_cat.h"
#include "base/printable.h"
#include "cli/init/starters.h"

namespace holdfast {
namespace {

absl::Status StarterError(const std::string& path, int error) {
  return absl::FailedPreconditionError(absl::StrCat("could not create '", path,
                                                    "': ", std::generic_category().message(error),
                                                    "; choose another folder with --dir"));
}

absl::Status CreateStarterFile(const std::string& path, const char* text) {
  std::FILE* const file = std::fopen(path.c_str(), "wx");
  if (file == nullptr) return StarterError(path, errno);
  const bool written = std::fputs(text, file) >= 0;
  if (std::fclose(file) == 0 && written) return absl::OkStatus();
  const int error = errno;
  std::remove(path.c_str());
  return StarterError(path, error);
}

// Writes both files or neither.
absl::Status WriteStarter(const StarterProject& starter, const std::filesystem::path& folder) {
  std::error_code error;
  std::filesystem::create_directories(folder, error);
  if (error) return StarterError(folder, error.value());
  const std::string producer = folder / absl::StrCat("producer", starter.extension);
  const std::string worker = folder / absl::StrCat("worker", starter.extension);
  if (absl::Status status = CreateStarterFile(producer, starter.producer); !status.ok()) {
    return status;
  }
  if (absl::Status status = CreateStarterFile(worker, starter.worker); !status.ok()) {
    std::remove(producer.c_str());
    return status;
  }
  std::printf(
      "Wrote %s and %s.\n\nStart a cluster with CLONE/tools/run, where CLONE is your clone of "
      "Holdfast.\nThen run these commands next to the two files:\n\n%s",
      Printable(producer).c_str(), Printable(worker).c_str(), starter.next_steps);
  return absl::OkStatus();
}

}  // namespace

void AddInitCommand(CLI::App* app, std::function<void(const absl::Status&)> fail) {
  struct Arguments {
    std::string language;
    std::string folder = ".";
  };
  const auto arguments = std::make_shared<Arguments>();
  CLI::App* const command = app->add_subcommand("init", "Writes a producer and a worker");
  command->add_option("language", arguments->language, "node or python")
      ->required()
      ->check(CLI::IsMember({"node", "python"}));
  command->add_option("--dir", arguments->folder, "Folder for the two files")
      ->capture_default_str();
  command->callback([arguments, fail = std::move(fail)] {
    const StarterProject& starter = arguments->language == "node" ? kNodeStarter : kPythonStarter;
    if (const absl::Status status = WriteStarter(starter, arguments->folder); !status.ok()) {
      fail(status);
    }
  });
}

}  // namespace holdfast
