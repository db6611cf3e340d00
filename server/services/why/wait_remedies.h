// The commands that several causes share, each with its cost.
//
// Pure.

#ifndef HOLDFAST_SERVER_SERVICES_WHY_WAIT_REMEDIES_H_
#define HOLDFAST_SERVER_SERVICES_WHY_WAIT_REMEDIES_H_

#include <string>

#include "absl/strings/str_cat.h"
#include "base/shell_command.h"
#include "base/types.h"
#include "queue/model/job.h"
#include "server/services/why/wait_cause.h"

namespace holdfast {

// REQUIRES for both: the state is kBuried or kDelayed.
inline WaitRemedy KickRemedy(JobId job, JobState state) {
  return {absl::StrCat("holdfast jobs kick ", job.value()),
          state == JobState::kBuried ? "The job runs again, and may repeat work that it has done."
                                     : "The job runs now, before it is due."};
}
inline WaitRemedy RetryAllRemedy(const std::string& queue, JobState state) {
  const std::string command = "holdfast jobs retry --queue " + ShellWord(queue) + " --state ";
  if (state == JobState::kDelayed) {
    return {command + "delayed",
            "This runs all delayed jobs of the queue now, including those scheduled for later."};
  }
  return {command + "buried",
          "All buried jobs of the queue run again, and may repeat work that they have done."};
}

// REQUIRES: the job is reserved and cancelled.
inline WaitRemedy EndCancelledRemedy(const Job& job) {
  return {absl::StrCat("holdfast release ", job.id.value(), ":", job.token.value()),
          "The job ends at once, while its handler may still be running."};
}

inline WaitRemedy ResumeRemedy(const std::string& queue) {
  return {"holdfast resume " + ShellWord(queue),
          "This ends any pause and all holds of the queue, even if their reasons still apply."};
}

}  // namespace holdfast

#endif  // HOLDFAST_SERVER_SERVICES_WHY_WAIT_REMEDIES_H_
