// A batch that had not finished in a backup, on its way into a running cluster.
//
// Its pending and buried jobs open it again. Only after the last of them does it get its
// follow-ups, and is closed or cancelled. So it cannot end early, and a later run can complete an
// interrupted one.
//
// Errors of all methods: those of the calls; DATA_LOSS for a malformed follow-up.
// Thread-safety: thread-compatible.

#ifndef HOLDFAST_CLI_BACKUP_RESTORED_BATCH_H_
#define HOLDFAST_CLI_BACKUP_RESTORED_BATCH_H_

#include <cstdint>
#include <string>
#include <string_view>
#include <utility>

#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "base/types.h"
#include "client/client.h"
#include "queue/model/batch_record.h"
#include "queue/model/feature_level.h"
#include "queue/model/job.h"

namespace holdfast {

// False if the job comes back without its batch.
bool RejoinsBatch(const Job& job, const BatchRow& batch);
// True if the cluster was about to delete the job, which is not cancelled yet.
bool EndsWithItsBatch(const Job& job, const BatchRow& batch);

class RestoredBatch {
 public:
  // `level`: of the running cluster.
  RestoredBatch(std::string key_prefix, BatchRow row, FeatureLevel level)
      : key_prefix_(std::move(key_prefix)), row_(std::move(row)), level_(level) {}

  // Looks for a batch of this name in the running cluster. Call it first.
  absl::Status LookUp(Client* client);

  const BatchRow& row() const { return row_; }
  bool accepts_jobs() const { return found_ != Found::kClosed; }
  // Makes the request's jobs join it.
  void Address(v1::EnqueueRequest* request) const;

  // For a job that the original had adopted, and that is restored already. Its duplicate makes the
  // batch wait for it, while a cancel still spares it.
  absl::Status Adopt(const v1::JobSpec& job, Client* client) const;

  // --- What became of one of its jobs.
  void NoteAdded() { has_added_ = true; }
  // It is still there, or an earlier run has added it.
  void NoteKnown() { has_known_ = true; }
  // It was pending, and does not come back.
  void NoteNotDone() { has_undone_ = true; }
  // It had failed, and comes back buried. So the new batch counts that failure itself.
  void NoteBuried() { ++buried_; }

  enum class End : uint8_t {
    kRestored,
    kUnchanged,  // the cluster has or had it, and nothing is missing
    kLeftAlone,  // jobs were added, but its follow-ups were not: its name is taken, or it has ended
  };
  // After its last job.
  absl::StatusOr<End> Finish(Client* client) const;

 private:
  enum class Found : uint8_t { kNothing, kOriginal, kEmpty, kOpen, kClosed };

  // False if it has had a failure or a cancel that none of its restored jobs stands for.
  bool MaySucceed() const;
  v1::EnqueueRequest Request() const;
  absl::StatusOr<v1::FollowUp> FollowUpOf(const std::string& bytes, std::string_view role) const;
  absl::Status RuleOutSuccess(Client* client) const;
  absl::Status Complete(Client* client) const;

  const std::string key_prefix_;
  const BatchRow row_;
  const FeatureLevel level_;
  Found found_ = Found::kNothing;
  uint64_t buried_ = 0;
  bool has_added_ = false;
  bool has_known_ = false;
  bool has_undone_ = false;
};

}  // namespace holdfast

#endif  // HOLDFAST_CLI_BACKUP_RESTORED_BATCH_H_
