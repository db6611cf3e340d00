// Follow-up jobs as users write them: a flag with a queue and a body, or a file of JSON lines.
//
// Thread-safety: functions without state, and a thread-compatible class.

#ifndef HOLDFAST_CLI_JOBS_FOLLOW_UPS_H_
#define HOLDFAST_CLI_JOBS_FOLLOW_UPS_H_

#include <CLI/CLI.hpp>
#include <string>
#include <vector>

#include "absl/status/statusor.h"
#include "base/input_file.h"
#include "proto/holdfast/v1/job.pb.h"

namespace holdfast {

// FLAG QUEUE BODY. Each use adds one follow-up to `*follow_ups`.
CLI::Option* AddFollowUpOption(CLI::App* command, const std::string& flag,
                               std::vector<v1::FollowUp>* follow_ups, const std::string& help);

// One follow-up for each line that is not blank (job_line.h). INVALID_ARGUMENT names a wrong line,
// or says that there are more than 10,000.
absl::StatusOr<std::vector<v1::FollowUp>> ReadFollowUps(InputFile* file);

// An empty temporary file, to which a command can write its follow-ups. The destructor removes it.
class FollowUpFile {
 public:
  FollowUpFile();
  FollowUpFile(const FollowUpFile&) = delete;
  FollowUpFile& operator=(const FollowUpFile&) = delete;
  ~FollowUpFile();

  // Empty if the file could not be created, so that a command fails to write to it.
  const std::string& path() const { return path_; }
  // A file that is missing has no follow-ups.
  absl::StatusOr<std::vector<v1::FollowUp>> Read() const;

 private:
  std::string path_;
};

}  // namespace holdfast

#endif  // HOLDFAST_CLI_JOBS_FOLLOW_UPS_H_
