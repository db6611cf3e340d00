// Lets a command explain a flag that belongs to another command, or a misplaced secret.

#ifndef HOLDFAST_SERVER_CONFIG_UNEXPECTED_FLAG_H_
#define HOLDFAST_SERVER_CONFIG_UNEXPECTED_FLAG_H_

#include <CLI/CLI.hpp>

#include "absl/strings/string_view.h"

namespace holdfast {

// Whether `error` says that the command does not know `flag`.
bool IsUnexpectedFlag(const CLI::ParseError& error, absl::string_view flag);

// If `error` would print a backup key or a token, prints advice to stderr instead, and returns
// true.
bool RefuseKeyAsArgument(const CLI::ParseError& error);

}  // namespace holdfast

#endif  // HOLDFAST_SERVER_CONFIG_UNEXPECTED_FLAG_H_
