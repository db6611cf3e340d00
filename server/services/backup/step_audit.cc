#include "server/services/backup/step_audit.h"

#include <utility>

#include "absl/strings/str_cat.h"
#include "base/coding.h"
#include "base/status_macros.h"
#include "queue/model/state_hash.h"
#include "queue/model/workflow.h"
#include "server/engine/codec/row_keys.h"
#include "server/engine/codec/step_codec.h"

namespace holdfast {

uint64_t StepAudit::Steps::Mark() const {
  if (rows == 0 && bytes == 0) return 0;
  return RecordHash(0).Add(job.value(), rows).Add(bytes, 0).Finish();
}

absl::Status StepAudit::AddRow(std::string_view key, std::string_view value) {
  ByteReader in(key.substr(sizeof(ShardId) + sizeof(MetaKind)));
  uint64_t job = 0;
  uint32_t number = 0;
  if (!in.BigEndian64(&job) || !in.BigEndian32(&number) || !in.Done()) {
    return absl::DataLossError("the key of a step is malformed");
  }
  RETURN_IF_ERROR(DecodeStepRow(value).status());
  if (JobId(job) != current_.job) balance_ -= std::exchange(current_, {.job = JobId(job)}).Mark();
  if (number != current_.rows) {
    return absl::DataLossError(
        absl::StrCat("step ", current_.rows, " of job ", job, " is missing"));
  }
  ++current_.rows;
  current_.bytes += CountedBytesOfStep(StepOfRow(value));
  return absl::OkStatus();
}

void StepAudit::AddJob(const Job& job) {
  balance_ += Steps{.job = job.id, .rows = job.kin.steps, .bytes = job.kin.step_bytes}.Mark();
}

absl::Status StepAudit::Check() const {
  if (balance_ == current_.Mark()) return absl::OkStatus();
  return absl::DataLossError("the steps do not match the jobs");
}

}  // namespace holdfast
