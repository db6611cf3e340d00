#include "cli/jobs/result_flags.h"

#include <utility>

#include "absl/strings/str_cat.h"
#include "base/input_file.h"
#include "base/json_syntax.h"
#include "base/status_macros.h"
#include "base/utf8.h"
#include "cli/jobs/line_jobs.h"

namespace holdfast {

CLI::Option* ResultFlags::AddTo(CLI::App* command) {
  // CLI11 would take "" for a missing value.
  CLI::Option* const result = command->add_option_function<std::string>(
      "--" + noun, [this](const std::string& text) { value = text; },
      help + "; '-' reads it from standard input");
  command
      ->add_option(
          "--" + noun + "-format", format,
          absl::StrCat("How libraries read the ", noun, "; default: ",
                       prefers_json ? "json if it is valid, else text" : "text if it is UTF-8"))
      ->check(CLI::IsMember({"text", "json", "bytes"}))
      ->needs(result);
  return result;
}

absl::StatusOr<v1::WorkResult> ResultFlags::Read() const {
  std::string bytes = value.value_or("");
  if (bytes == "-") {
    ASSIGN_OR_RETURN(bytes, InputFile::StandardInput().ReadAll(kInputBytesMax));
  }
  // Windows programs begin JSON with a byte-order mark, which most readers of the result reject.
  const bool guesses_json = prefers_json && format.empty();
  if ((format == "json" || guesses_json) && bytes.starts_with("\xef\xbb\xbf")) bytes.erase(0, 3);
  const bool is_json = format == "json" || (guesses_json && IsUtf8(bytes) && HasJsonSyntax(bytes));
  if ((format == "json" && !HasJsonSyntax(bytes)) || (format == "text" && !IsUtf8(bytes))) {
    return absl::InvalidArgumentError(
        absl::StrCat("the ", noun, " is not valid ", format == "json" ? "JSON" : "UTF-8"));
  }
  v1::WorkResult result;
  result.set_format(is_json                               ? v1::RESULT_FORMAT_JSON
                    : format == "bytes" || !IsUtf8(bytes) ? v1::RESULT_FORMAT_BYTES
                                                          : v1::RESULT_FORMAT_TEXT);
  result.set_value(std::move(bytes));
  return result;
}

}  // namespace holdfast
