// A job's progress, end and result, as text for people and JSON for programs.
//
// Thread-safety: functions without state.

#ifndef HOLDFAST_CLI_OUTPUT_HISTORY_OUTPUT_H_
#define HOLDFAST_CLI_OUTPUT_HISTORY_OUTPUT_H_

#include <nlohmann/json.hpp>
#include <string>

#include "proto/holdfast/v1/job.pb.h"

namespace holdfast {

// "done", "dead_letter".
std::string JobOutcomeText(v1::JobOutcome outcome);
// "40% row 200 of 500". Not yet safe for a terminal.
std::string JobProgressText(const v1::JobProgress& progress);

// Adds the keys that the job has values for. A result that is not UTF-8 is in "value_base64".
void AddJobHistoryJson(const v1::Job& job, nlohmann::json* out);
// Printable lines, each "name: value": when the job started, how far it is, and how it ended.
std::string JobHistoryText(const v1::Job& job);
// One printable line for a list, without its end. REQUIRES: the job has finished.
std::string FinishedJobLine(const v1::Job& job);

}  // namespace holdfast

#endif  // HOLDFAST_CLI_OUTPUT_HISTORY_OUTPUT_H_
