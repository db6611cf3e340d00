#include "cli/jobs/log_text.h"

#include <algorithm>
#include <cstddef>

#include "absl/strings/str_cat.h"
#include "base/printable.h"

namespace holdfast {
namespace {

// A shorter match, such as one line that says "ok", may be a coincidence.
constexpr size_t kLogOverlapBytesMin = 128;
constexpr size_t kLogProgressBytesMax = 256;

// A library begins a tail with the line "..." after it has dropped something.
std::string LogLinesToCompare(std::string_view tail) {
  if (tail.starts_with("...\n")) tail.remove_prefix(4);
  return std::string(tail) + (tail.empty() || tail.ends_with('\n') ? "" : "\n");
}

// `part` starts where a paragraph does.
std::string_view LogAtStartOf(std::string_view part) {
  if (part.starts_with("Log:\n")) return part.substr(5);
  if (!part.starts_with("Last progress: ")) return {};
  const size_t end = part.substr(0, kLogProgressBytesMax).find("\nLog:\n");
  return end == std::string_view::npos ? std::string_view() : part.substr(end + 6);
}

}  // namespace

std::string_view LogInFailureStack(std::string_view stack) {
  if (stack.starts_with('\n')) stack.remove_prefix(1);
  for (;;) {
    const std::string_view log = LogAtStartOf(stack);
    const size_t gap = stack.find("\n\n");
    if (!log.empty() || gap == std::string_view::npos) return log;
    stack.remove_prefix(std::min(stack.find_first_not_of('\n', gap), stack.size()));
  }
}

LogContinuation ContinueLog(std::string_view shown, std::string_view tail) {
  if (shown.empty()) return {.text = std::string(tail)};
  const std::string before = LogLinesToCompare(shown);
  const std::string now = LogLinesToCompare(tail);
  // The tail of a failure may be shorter than that of the running job.
  if (before.ends_with(now)) return {};
  const size_t overlap_min = std::clamp<size_t>(before.size(), 1, kLogOverlapBytesMin);
  for (size_t size = std::min(before.size(), now.size()); size >= overlap_min; --size) {
    if (before.ends_with(std::string_view(now).substr(0, size))) return {.text = now.substr(size)};
  }
  return {.text = now, .follows_gap = true};
}

std::string PrintableLog(std::string_view text) {
  std::string out;
  while (!text.empty()) {
    const std::string_view line = text.substr(0, text.find('\n'));
    absl::StrAppend(&out, PrintableLines(line), "\n");
    text.remove_prefix(std::min(line.size() + 1, text.size()));
  }
  return out;
}

}  // namespace holdfast
