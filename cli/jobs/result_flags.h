// The flags --result and --result-format, with which a command says what a job produced. A message
// has the same pair as --data and --data-format.
//
// Thread-safety: thread-compatible.

#ifndef HOLDFAST_CLI_JOBS_RESULT_FLAGS_H_
#define HOLDFAST_CLI_JOBS_RESULT_FLAGS_H_

#include <CLI/CLI.hpp>
#include <optional>
#include <string>

#include "absl/status/statusor.h"
#include "proto/holdfast/v1/job.pb.h"

namespace holdfast {

struct ResultFlags {
  std::optional<std::string> value;  // "-": standard input
  std::string format;                // empty: text if it is UTF-8
  bool prefers_json = false;         // without a format, valid JSON counts as that
  std::string noun = "result";       // names the flags
  std::string help = "What the job produced, for its record or its parent";

  // Returns --result. The command writes to this object when it is parsed.
  CLI::Option* AddTo(CLI::App* command);
  // Does not check the result's size. INVALID_ARGUMENT: it does not have the format.
  // REQUIRES: --result was given.
  absl::StatusOr<v1::WorkResult> Read() const;
};

}  // namespace holdfast

#endif  // HOLDFAST_CLI_JOBS_RESULT_FLAGS_H_
