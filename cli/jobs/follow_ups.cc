#include "cli/jobs/follow_ups.h"

#include <fcntl.h>
#include <unistd.h>

#include <cstddef>
#include <cstdlib>
#include <filesystem>
#include <string>
#include <system_error>
#include <utility>
#include <vector>

#include "absl/status/status.h"
#include "absl/strings/ascii.h"
#include "absl/strings/str_cat.h"
#include "base/status_macros.h"
#include "base/text_lines.h"
#include "base/utf8.h"
#include "cli/jobs/job_line.h"
#include "cli/jobs/line_jobs.h"
#include "queue/model/command.h"

namespace holdfast {

CLI::Option* AddFollowUpOption(CLI::App* command, const std::string& flag,
                               std::vector<v1::FollowUp>* follow_ups, const std::string& help) {
  // The raw words, because CLI11's conversions give a meaning to bodies such as {}.
  const auto store = [follow_ups](const CLI::results_t& words) {
    for (size_t i = 0; i + 1 < words.size(); i += 2) {
      if (!IsUtf8(words[i])) return false;
      v1::FollowUp& follow_up = follow_ups->emplace_back();
      follow_up.set_queue(words[i]);
      follow_up.mutable_job()->set_body(words[i + 1]);
    }
    return words.size() % 2 == 0;
  };
  // Without this, a forgotten body would swallow the next flag.
  const auto check = [command](const std::string& word) {
    const bool is_flag = word.starts_with("--") && command->get_option_no_throw(word) != nullptr;
    return is_flag ? "needs a body before " + word + "; '' is an empty one" : std::string();
  };
  return command->add_option(flag, CLI::callback_t(store), help)
      ->check(check)
      ->type_name("QUEUE BODY")
      ->type_size(2);
}

absl::StatusOr<std::vector<v1::FollowUp>> ReadFollowUps(InputFile* file) {
  TextLines lines([file](char* to, size_t size) { return file->Read(to, size); },
                  TextLines::Form::kText, kInputBytesMax);
  std::vector<v1::FollowUp> follow_ups;
  size_t bytes = 0;
  for (std::string line;;) {
    ASSIGN_OR_RETURN(const bool more, lines.Next(&line));
    if (!more) return follow_ups;
    if (absl::StripAsciiWhitespace(line).empty()) continue;
    bytes += line.size();
    if (follow_ups.size() == kFollowUpsMax || bytes > kInputBytesMax) {
      return absl::InvalidArgumentError(absl::StrCat("there are more than ", kFollowUpsMax,
                                                     " follow-ups, or more than ",
                                                     kInputBytesMax >> 20, " MiB of them"));
    }
    if (const absl::Status read = ReadFollowUpLine(line, &follow_ups.emplace_back()); !read.ok())
      return absl::InvalidArgumentError(
          absl::StrCat("line ", lines.number(), ": ", read.message()));
  }
}

FollowUpFile::FollowUpFile() {
  std::error_code error;
  const std::filesystem::path temporary = std::filesystem::temp_directory_path(error);
  // A container with a read-only root can usually still write to /dev/shm.
  for (const std::filesystem::path& folder : {temporary, std::filesystem::path("/dev/shm")}) {
    if (folder.empty()) continue;
    // Absolute, because the command may change its directory.
    std::string path = std::filesystem::absolute(folder / "holdfast-follow-ups-XXXXXX", error);
    const int fd = error ? -1 : mkostemp(path.data(), O_CLOEXEC);
    if (fd < 0) continue;
    close(fd);
    path_ = std::move(path);
    return;
  }
}

FollowUpFile::~FollowUpFile() {
  if (!path_.empty()) unlink(path_.c_str());
}

absl::StatusOr<std::vector<v1::FollowUp>> FollowUpFile::Read() const {
  if (path_.empty()) return std::vector<v1::FollowUp>();
  absl::StatusOr<InputFile> file = InputFile::Open(path_);
  if (absl::IsNotFound(file.status())) return std::vector<v1::FollowUp>();
  if (!file.ok()) return file.status();
  return ReadFollowUps(&*file);
}

}  // namespace holdfast
