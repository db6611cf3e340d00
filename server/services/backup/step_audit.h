// Checks that each job of a shard has exactly the rows of steps that it counts, with as many bytes,
// and that no row is without its job.
//
// Bounds: a few words. Thread-safety: thread-compatible.

#ifndef HOLDFAST_SERVER_SERVICES_BACKUP_STEP_AUDIT_H_
#define HOLDFAST_SERVER_SERVICES_BACKUP_STEP_AUDIT_H_

#include <cstdint>
#include <string_view>

#include "absl/status/status.h"
#include "base/types.h"
#include "queue/model/job.h"

namespace holdfast {

class StepAudit {
 public:
  // DATA_LOSS if the row is malformed, or the one before it is missing.
  // REQUIRES: the keys ascend, and begin with the shard and MetaKind::kStep.
  absl::Status AddRow(std::string_view key, std::string_view value);
  // Also for records, outbox entries and purged jobs.
  void AddJob(const Job& job);
  // After the last row and job. Errors: DATA_LOSS.
  absl::Status Check() const;

 private:
  struct Steps {
    JobId job = {};
    uint64_t rows = 0;
    uint64_t bytes = 0;

    uint64_t Mark() const;  // 0 for no steps
  };

  Steps current_;  // of the last row's job, and not yet in the balance
  // Jobs add their marks, and their rows subtract them.
  uint64_t balance_ = 0;
};

}  // namespace holdfast

#endif  // HOLDFAST_SERVER_SERVICES_BACKUP_STEP_AUDIT_H_
