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
#include "base/escapes.h"
#include "base/utf8.h"
#include "queue/model/command.h"
#include "server/services/push/iron_words.h"

namespace holdfast::iron {
namespace {

constexpr PlainBytes kPlainInNames = AlphanumericsAnd("-+/;._()");
constexpr PlainBytes kPlainInProjects = AlphanumericsAnd("-+/;_()");

}  // namespace

std::string JoinedName(std::string_view project, std::string_view name) {
  std::string joined = absl::StrCat(PercentEncoded(project, kPlainInProjects, '$'), ".",
                                    PercentEncoded(name, kPlainInNames, '$'));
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
  std::optional<std::string> project = PercentDecoded(queue.substr(0, dot), {.mark = '$'});
  std::optional<std::string> name = PercentDecoded(queue.substr(dot + 1), {.mark = '$'});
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

bool EqualsInAnyCase(std::string_view a, std::string_view b) {
  return std::ranges::equal(a, b, [](unsigned char x, unsigned char y) {
    return absl::ascii_tolower(x) == absl::ascii_tolower(y);
  });
}

}  // namespace holdfast::iron
