// Reads the small text files that hold keys, rules and tokens.
//
// Thread-safety: a function without state.

#ifndef HOLDFAST_SERVER_AUTH_SETTINGS_FILE_H_
#define HOLDFAST_SERVER_AUTH_SETTINGS_FILE_H_

#include <cstddef>
#include <string>

#include "absl/status/statusor.h"

namespace holdfast::auth {

// Accepts the encodings and line ends of base/text_lines.h. Each line of the result ends with LF.
// Errors: those of InputFile; INVALID_ARGUMENT if the file is too large, or is a pipe or a device.
absl::StatusOr<std::string> ReadSettingsFile(const std::string& path, size_t bytes_max);

}  // namespace holdfast::auth

#endif  // HOLDFAST_SERVER_AUTH_SETTINGS_FILE_H_
