#include "server/frontend/iron/names.h"

#include <algorithm>
#include <charconv>
#include <cstddef>
#include <cstdint>
#include <system_error>
#include <utility>

#include "absl/status/status.h"
#include "absl/strings/ascii.h"
#include "absl/strings/str_cat.h"
#include "base/utf8.h"
#include "queue/model/command.h"
#include "server/services/push/http/push_url.h"
#include "server/services/push/iron_words.h"

namespace holdfast::iron {
namespace {

constexpr std::string_view kSignsOfNames = "-+/;._()";
constexpr std::string_view kSignsOfProjects = "-+/;_()";

std::optional<std::string> Unescaped(std::string_view text, char mark) {
  std::string plain;
  for (size_t at = text.find(mark); at != text.npos; at = text.find(mark)) {
    if (text.size() - at < 3) return std::nullopt;
    const char* const digits = text.data() + at + 1;
    uint8_t byte = 0;
    if (std::from_chars(digits, digits + 2, byte, 16).ptr != digits + 2) return std::nullopt;
    plain.append(text.substr(0, at)).push_back(static_cast<char>(byte));
    text.remove_prefix(at + 3);
  }
  plain.append(text);
  return plain;
}

}  // namespace

std::string JoinedName(std::string_view project, std::string_view name) {
  std::string joined = absl::StrCat(PercentEncodedExcept(project, kSignsOfProjects, '$'), ".",
                                    PercentEncodedExcept(name, kSignsOfNames, '$'));
  if (joined.starts_with('-')) joined.replace(0, 1, "$2D");
  return joined;
}

absl::StatusOr<std::string> FullNameOf(std::string_view project, std::string_view name) {
  if (project.empty() || name.empty() || !IsUtf8(project) || !IsUtf8(name)) {
    return absl::InvalidArgumentError(
        "The project id and the queue's name must be UTF-8, and cannot be empty");
  }
  std::string full = JoinedName(project, name);
  if (full.size() <= kQueueNameBytesMax) return full;
  return absl::InvalidArgumentError(absl::StrCat(
      "The project id, a dot and the queue's name have ", full.size(), " bytes, more than ",
      kQueueNameBytesMax, ". Each byte other than A-Z a-z 0-9 - + / ; . _ ( ) counts as three"));
}

std::optional<QueuePath> SplitFullName(std::string_view queue) {
  const size_t dot = queue.find('.');
  if (dot == queue.npos) return std::nullopt;
  std::optional<std::string> project = Unescaped(queue.substr(0, dot), '$');
  std::optional<std::string> name = Unescaped(queue.substr(dot + 1), '$');
  if (!project || !name) return std::nullopt;
  const absl::StatusOr<std::string> full = FullNameOf(*project, *name);
  if (!full.ok() || *full != queue) return std::nullopt;
  return QueuePath{.project = *std::move(project), .name = *std::move(name)};
}

std::optional<JobId> ParseMessageId(std::string_view id) {
  uint64_t number = 0;
  const auto [end, error] = std::from_chars(id.data(), id.data() + id.size(), number);
  if (error != std::errc() || end != id.data() + id.size()) return std::nullopt;
  if (number <= kIronIdOffset || number - kIronIdOffset >= kJobIdEnd) return std::nullopt;
  return JobId(number - kIronIdOffset);
}

std::optional<std::string> PercentDecoded(std::string_view text) { return Unescaped(text, '%'); }

bool EqualsInAnyCase(std::string_view a, std::string_view b) {
  return std::ranges::equal(a, b, [](unsigned char x, unsigned char y) {
    return absl::ascii_tolower(x) == absl::ascii_tolower(y);
  });
}

}  // namespace holdfast::iron
