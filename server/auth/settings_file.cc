#include "server/auth/settings_file.h"

#include <filesystem>
#include <system_error>

#include "base/input_file.h"
#include "base/quantity.h"
#include "base/status_macros.h"
#include "base/text_lines.h"

namespace holdfast::auth {

absl::StatusOr<std::string> ReadSettingsFile(const std::string& path, size_t bytes_max) {
  std::error_code ignored;  // opening the file reports it
  if (std::filesystem::is_other(path, ignored))
    return absl::InvalidArgumentError("it is not a regular file");
  ASSIGN_OR_RETURN(InputFile file, InputFile::Open(path));
  TextLines lines([&file](char* to, size_t size) { return file.Read(to, size); },
                  TextLines::Form::kText, bytes_max);
  std::string text;
  for (std::string line; text.size() <= bytes_max; text += line + "\n") {
    ASSIGN_OR_RETURN(const bool has_line, lines.Next(&line));
    if (!has_line) return text;
  }
  return absl::InvalidArgumentError("it is larger than " + SizeText(bytes_max));
}

}  // namespace holdfast::auth
