// How lines of the log are made: one for each message, whatever text of users it has in it.
//
// Thread-safety: a function without state.

#ifndef HOLDFAST_BASE_LOG_FORMAT_H_
#define HOLDFAST_BASE_LOG_FORMAT_H_

#include <memory>
#include <string>

#include "spdlog/formatter.h"

namespace holdfast {

// spdlog's `pattern`, with the message as Printable() in base/printable.h makes it. For
// spdlog::logger::set_formatter.
std::unique_ptr<spdlog::formatter> LogFormat(const std::string& pattern);

}  // namespace holdfast

#endif  // HOLDFAST_BASE_LOG_FORMAT_H_
