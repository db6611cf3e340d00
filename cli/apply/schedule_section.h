// A schedule in holdfast.yaml.
//
// Thread-safety: functions without state.

#ifndef HOLDFAST_CLI_APPLY_SCHEDULE_SECTION_H_
#define HOLDFAST_CLI_APPLY_SCHEDULE_SECTION_H_

#include <cstddef>
#include <string>

#include "absl/status/statusor.h"
#include "cli/apply/yaml/yaml_node.h"
#include "proto/holdfast/schedule/v1/schedule.pb.h"

namespace holdfast {

struct DeclaredSchedule {
  schedule::v1::PutScheduleRequest request;
  schedule::v1::Schedule result;  // the definition as the server would report it
};

absl::StatusOr<DeclaredSchedule> ReadScheduleSection(const YamlNode& section,
                                                     const std::string& queue,
                                                     size_t body_bytes_max);
// The definition without its defaults. A pause is no part of it.
YamlNode WriteScheduleSection(const schedule::v1::Schedule& stored);

}  // namespace holdfast

#endif  // HOLDFAST_CLI_APPLY_SCHEDULE_SECTION_H_
