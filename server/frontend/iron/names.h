// How IronMQ's projects, queues and message ids map to Holdfast's.
//
// The queue NAME of the project PROJECT is "PROJECT.NAME". A byte that Holdfast's names cannot have
// is written as $XX. So are `$` itself, and a dot or a leading minus in the project.
//
// Thread-safety: functions without state.

#ifndef HOLDFAST_SERVER_FRONTEND_IRON_NAMES_H_
#define HOLDFAST_SERVER_FRONTEND_IRON_NAMES_H_

#include <optional>
#include <string>
#include <string_view>

#include "absl/status/statusor.h"
#include "base/types.h"

namespace holdfast::iron {

struct QueuePath {
  std::string project = {};
  std::string name = {};

  bool operator==(const QueuePath&) const = default;
};

// Also for the start of a name, so the result may be too long for a queue.
std::string JoinedName(std::string_view project, std::string_view name);
// Errors: INVALID_ARGUMENT if a part is empty or not UTF-8, or the result is too long.
absl::StatusOr<std::string> FullNameOf(std::string_view project, std::string_view name);
// nullopt: FullNameOf never returns this name, so IronMQ's API cannot reach the queue.
std::optional<QueuePath> SplitFullName(std::string_view queue);

// nullopt: no job can have this id.
std::optional<JobId> ParseMessageId(std::string_view id);

bool EqualsInAnyCase(std::string_view a, std::string_view b);

}  // namespace holdfast::iron

#endif  // HOLDFAST_SERVER_FRONTEND_IRON_NAMES_H_
