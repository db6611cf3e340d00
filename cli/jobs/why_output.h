// The answer of `holdfast why`, as text for people and JSON for programs.
//
// Thread-safety: functions without state.

#ifndef HOLDFAST_CLI_JOBS_WHY_OUTPUT_H_
#define HOLDFAST_CLI_JOBS_WHY_OUTPUT_H_

#include <nlohmann/json.hpp>
#include <string>

#include "proto/holdfast/manage/v1/waits.pb.h"

namespace holdfast {

// A cause has only the keys that apply to it, besides kind, message and needs_action.
nlohmann::json WhyJson(const manage::v1::WhyResponse& answer);
// Printable lines. Spans are measured on the node's clock.
std::string WhyText(const manage::v1::WhyResponse& answer);

}  // namespace holdfast

#endif  // HOLDFAST_CLI_JOBS_WHY_OUTPUT_H_
