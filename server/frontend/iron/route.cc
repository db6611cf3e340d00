#include "server/frontend/iron/route.h"

#include <algorithm>
#include <charconv>
#include <cstddef>
#include <system_error>
#include <utility>

#include "absl/status/status.h"
#include "absl/strings/str_cat.h"
#include "base/escapes.h"
#include "base/status_macros.h"
#include "server/frontend/iron/names.h"

namespace holdfast::iron {
namespace {

struct NamedResource {
  std::string_view word;
  Resource resource;
};
constexpr NamedResource kPartsOfQueue[] = {
    {"messages", Resource::kMessages}, {"reservations", Resource::kReservations},
    {"webhook", Resource::kWebhook},   {"subscribers", Resource::kSubscribers},
    {"info", Resource::kInfo},         {"alerts", Resource::kAlerts}};
constexpr NamedResource kPartsOfMessage[] = {{"touch", Resource::kTouch},
                                             {"release", Resource::kRelease},
                                             {"subscribers", Resource::kStatuses}};

template <size_t kCount>
std::optional<Resource> FindPart(const NamedResource (&parts)[kCount], std::string_view word) {
  for (const NamedResource& part : parts) {
    if (part.word == word) return part.resource;
  }
  return std::nullopt;
}

absl::Status NoSuchPath() {
  return absl::NotFoundError(
      "Endpoint not found. Paths look like /3/projects/PROJECT/queues/NAME/messages");
}

// Removes a slash and the segment after it. REQUIRES: `path` is empty or begins with a slash.
std::string_view TakeSegment(std::string_view* path) {
  if (path->empty()) return {};
  const std::string_view segment = path->substr(1, path->find('/', 1) - 1);
  path->remove_prefix(1 + segment.size());
  return segment;
}

absl::StatusOr<std::string> TakeName(std::string_view* path) {
  if (std::optional<std::string> name = PercentDecoded(TakeSegment(path))) return *std::move(name);
  return absl::InvalidArgumentError("The path has a malformed escape. Write % as %25");
}

// `rest`: the path after the queue's name.
absl::Status ReadResource(std::string_view rest, Target* target) {
  std::optional<Resource> resource = Resource::kQueue;
  if (!rest.empty()) resource = FindPart(kPartsOfQueue, TakeSegment(&rest));
  if (resource == Resource::kMessages && !rest.empty()) {
    ASSIGN_OR_RETURN(target->message_id, TakeName(&rest));
    resource = rest.empty() ? Resource::kMessage : FindPart(kPartsOfMessage, TakeSegment(&rest));
  }
  if (!resource || !rest.empty()) return NoSuchPath();
  target->resource = *resource;
  return absl::OkStatus();
}

}  // namespace

absl::StatusOr<Target> ParseTarget(std::string_view method, std::string_view path) {
  // A DELETE with an empty message id must not clear the queue.
  if (path.ends_with('/') && method != "DELETE") path.remove_suffix(1);
  if (path.starts_with("/1/") || path.starts_with("/2/")) {
    return absl::NotFoundError(
        "Holdfast serves only version 3 of IronMQ's API. Use a client for it, with api_version 3");
  }
  if (!path.starts_with('/') || TakeSegment(&path) != "3" || TakeSegment(&path) != "projects") {
    return NoSuchPath();
  }
  Target target;
  ASSIGN_OR_RETURN(target.project, TakeName(&path));
  if (target.project.empty() || TakeSegment(&path) != "queues") return NoSuchPath();
  if (path.empty()) return target;
  // IronFunctions doubles the slash. But in /queues//messages, the name is missing.
  if (path.starts_with("//") && !FindPart(kPartsOfQueue, path.substr(2))) path.remove_prefix(1);
  ASSIGN_OR_RETURN(target.name, TakeName(&path));
  RETURN_IF_ERROR(ReadResource(path, &target));
  ASSIGN_OR_RETURN(target.queue, FullNameOf(target.project, target.name));
  return target;
}

std::string QueryParameter(std::string_view query, std::string_view name) {
  while (!query.empty()) {
    const std::string_view pair = query.substr(0, query.find('&'));
    query.remove_prefix(std::min(pair.size() + 1, query.size()));
    if (!pair.starts_with(name) || pair.substr(name.size(), 1) != "=") continue;
    std::string value(pair.substr(name.size() + 1));
    std::ranges::replace(value, '+', ' ');
    return PercentDecoded(value).value_or(value);
  }
  return "";
}

absl::StatusOr<std::optional<uint32_t>> QueryCount(std::string_view query, const char* name) {
  const std::string text = QueryParameter(query, name);
  uint32_t count = 0;
  const auto [end, error] = std::from_chars(text.data(), text.data() + text.size(), count);
  if (!text.empty() && (error != std::errc() || end != text.data() + text.size())) {
    return absl::InvalidArgumentError(absl::StrCat(name, " must be a whole number from 1 to 100"));
  }
  return count == 0 ? std::optional<uint32_t>() : count;
}

}  // namespace holdfast::iron
