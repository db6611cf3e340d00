// The text of a job's log: where a failure keeps it, and what is new since the last look.
//
// Thread-safety: functions without state.

#ifndef HOLDFAST_CLI_JOBS_LOG_TEXT_H_
#define HOLDFAST_CLI_JOBS_LOG_TEXT_H_

#include <string>
#include <string_view>

#include "proto/holdfast/v1/job.pb.h"

namespace holdfast {

// The libraries end a failure's stack with an empty line, perhaps "Last progress: ...", "Log:" and
// the log's last lines. `holdfast work` stores a command's standard error as the whole stack.
// Returns those lines, which point into `failure`. Empty: there are none.
std::string_view LogOfFailure(const v1::FailureRecord& failure);

struct LogContinuation {
  std::string text = {};
  bool follows_gap = false;
};

// Both arguments are tails of one log, and may begin and end within a line. Returns the lines that
// `tail` adds or extends. If the two do not clearly overlap, that is all of `tail`, after a gap.
// Lines have no numbers, so a run of equal lines that fills a tail may come out shorter than it
// was.
LogContinuation ContinueLog(std::string_view shown, std::string_view tail);

// The lines of `text`, each with its end, and without anything that a terminal would obey.
std::string PrintableLog(std::string_view text);

}  // namespace holdfast

#endif  // HOLDFAST_CLI_JOBS_LOG_TEXT_H_
