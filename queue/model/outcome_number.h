// The one number of an outcome. Its command and its code decide what it means (command.h), so the
// meaning is not stored. Read it with the accessor that matches the constructor.
//
// Plain data.

#ifndef HOLDFAST_QUEUE_MODEL_OUTCOME_NUMBER_H_
#define HOLDFAST_QUEUE_MODEL_OUTCOME_NUMBER_H_

#include <cstdint>
#include <optional>
#include <string>

#include "base/types.h"
#include "queue/model/batch_record.h"
#include "queue/model/command_warning.h"
#include "queue/model/feature_level.h"

namespace holdfast {

class OutcomeNumber {
 public:
  constexpr OutcomeNumber() = default;

  // The jobs that a kick has moved, or a purge has ended. An expire also counts other entries.
  static OutcomeNumber OfJobs(uint64_t jobs) { return OutcomeNumber(jobs); }
  uint64_t jobs() const { return value_ % kOneSleeper; }
  void AddJobs(uint64_t jobs) { value_ += jobs; }
  // The jobs that a kick has skipped: sleeping workflows, or buried jobs that it would double.
  uint32_t sleepers() const { return static_cast<uint32_t>(value_ / kOneSleeper); }
  void AddSleepers(uint32_t sleepers) { value_ += sleepers * kOneSleeper; }

  // A job's rows after CompleteMode::kContinue.
  static OutcomeNumber OfSteps(uint32_t steps) { return OutcomeNumber(steps); }
  uint32_t steps() const { return static_cast<uint32_t>(value_); }

  // The version of the cluster record, catalog rows, a schedule or push settings.
  static OutcomeNumber OfVersion(uint64_t version) { return OutcomeNumber(version); }
  uint64_t version() const { return value_; }

  // The shard's level after a RaiseLevelCommand.
  static OutcomeNumber OfLevel(FeatureLevel level) { return OutcomeNumber(level.value()); }
  FeatureLevel level() const { return FeatureLevel(static_cast<uint32_t>(value_)); }

  // The latest transfer that a channel has received.
  static OutcomeNumber OfTransfer(uint64_t transfer) { return OutcomeNumber(transfer); }
  uint64_t transfer() const { return value_; }

  // The state of a batch after an enqueue.
  static OutcomeNumber OfBatchState(BatchState state) {
    return OutcomeNumber(static_cast<uint64_t>(state));
  }
  BatchState batch_state() const { return static_cast<BatchState>(value_); }

  // The token of an enqueue's pending jobs, so that a repeat gets it too.
  static OutcomeNumber OfPendingToken(LeaseToken token) { return OutcomeNumber(token.value()); }
  LeaseToken pending_token() const { return LeaseToken(value_); }

  // Of a whole enqueue with OutcomeCode::kGroupFull: the place of the job in the command, and the
  // limit of its group.
  static OutcomeNumber OfFullGroup(size_t place, uint64_t limit) {
    return OutcomeNumber(limit << kPlaceBits | place);
  }
  size_t refused_place() const { return value_ % (uint64_t{1} << kPlaceBits); }
  uint64_t group_limit() const { return value_ >> kPlaceBits; }

  // Of OutcomeCode::kRequestIdReused. 0: the first call added no job.
  static OutcomeNumber OfFirstJob(JobId job) { return OutcomeNumber(job.value()); }
  JobId first_job() const { return JobId(value_); }

  // The cause of OutcomeCode::kWarningRejected, if it is known.
  static OutcomeNumber OfCause(WarningCause cause) {
    return OutcomeNumber(static_cast<uint64_t>(cause));
  }
  static OutcomeNumber OfUnknownCause() { return OutcomeNumber(kWarningCauses); }
  std::optional<WarningCause> cause() const {
    if (value_ >= kWarningCauses) return std::nullopt;
    return static_cast<WarningCause>(value_);
  }

  // Only for the codec and the state hash.
  static OutcomeNumber FromStored(uint64_t stored) { return OutcomeNumber(stored); }
  uint64_t stored() const { return value_; }

  // In decimal, for scripts and traces.
  std::string Text() const { return std::to_string(value_); }
  bool operator==(const OutcomeNumber&) const = default;

 private:
  static constexpr int kPlaceBits = 10;
  static constexpr uint64_t kOneSleeper = uint64_t{1} << 48;

  explicit OutcomeNumber(uint64_t value) : value_(value) {}

  uint64_t value_ = 0;
};

}  // namespace holdfast

#endif  // HOLDFAST_QUEUE_MODEL_OUTCOME_NUMBER_H_
