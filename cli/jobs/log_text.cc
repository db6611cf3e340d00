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
std::string_view LogPartToCompare(std::string_view tail) {
  if (tail.starts_with("...\n")) tail.remove_prefix(4);
  while (tail.ends_with('\n')) tail.remove_suffix(1);
  return tail;
}

// The place in `now` at which `before` ends, or npos.
size_t EndOfShownLog(std::string_view before, std::string_view now) {
  if (now.starts_with(before)) return before.size();
  if (before.size() < kLogOverlapBytesMin) return std::string_view::npos;
  // A failure may keep a longer tail than the running job had.
  if (const size_t at = now.find(before); at != std::string_view::npos) return at + before.size();
  for (size_t size = std::min(before.size(), now.size()); size >= kLogOverlapBytesMin; --size) {
    if (before.ends_with(now.substr(0, size))) return size;
  }
  return std::string_view::npos;
}

// `part` starts where a paragraph does.
std::string_view LogAtStartOf(std::string_view part) {
  if (part.starts_with("Log:\n")) return part.substr(5);
  if (!part.starts_with("Last progress: ")) return {};
  const size_t end = part.substr(0, kLogProgressBytesMax).find("\nLog:\n");
  return end == std::string_view::npos ? std::string_view() : part.substr(end + 6);
}

std::string_view LogInFailureStack(std::string_view stack) {
  if (stack.starts_with('\n')) stack.remove_prefix(1);
  for (;;) {
    const std::string_view log = LogAtStartOf(stack);
    const size_t gap = stack.find("\n\n");
    if (!log.empty() || gap == std::string_view::npos) return log;
    stack.remove_prefix(std::min(stack.find_first_not_of('\n', gap), stack.size()));
  }
}

}  // namespace

std::string_view LogOfFailure(const v1::FailureRecord& failure) {
  const bool is_command =
      failure.type().starts_with("exit code ") || failure.type().starts_with("signal ");
  return is_command ? std::string_view(failure.stack()) : LogInFailureStack(failure.stack());
}

LogContinuation ContinueLog(std::string_view shown, std::string_view tail) {
  if (shown.empty()) return {.text = std::string(tail)};
  const std::string_view before = LogPartToCompare(shown);
  const std::string_view now = LogPartToCompare(tail);
  if (before.ends_with(now)) return {};
  const size_t end = EndOfShownLog(before, now);
  if (end == std::string_view::npos) return {.text = std::string(now), .follows_gap = true};
  if (end == now.size()) return {};
  if (now[end] == '\n') return {.text = std::string(now.substr(end + 1))};
  // A command has gone on with its last line. npos + 1 is 0.
  return {.text = std::string(now.substr(now.rfind('\n', end) + 1))};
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
