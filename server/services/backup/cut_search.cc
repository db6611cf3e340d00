#include "server/services/backup/cut_search.h"

#include <algorithm>
#include <utility>

#include "absl/base/thread_annotations.h"
#include "absl/strings/str_cat.h"
#include "absl/synchronization/mutex.h"
#include "base/mutant.h"
#include "base/status_macros.h"
#include "queue/model/command.h"
#include "queue/model/totals.h"

namespace holdfast {
namespace {

void PauseOutboxesFor(LogDuration pause, Engine* engine, ExecuteDone done) {
  Command command;
  command.body = PutOutboxCommand{.pause = pause};
  engine->Execute(command, std::move(done), kNoClient);
}

}  // namespace

// Shared with the engine's threads.
struct CutSearch::Answer {
  absl::Mutex mutex;
  bool has_come ABSL_GUARDED_BY(mutex) = false;
  absl::Status status ABSL_GUARDED_BY(mutex);
  ShardTotals totals ABSL_GUARDED_BY(mutex);
};

bool CutSearch::IsChecked() const {
  return freshness_ == BackupFreshness::kAcknowledged && !MutantIs(Mutant::kBackupWithoutCut);
}

absl::Status CutSearch::Pause() {
  if (++tries_ > kTriesMax) {
    return absl::AbortedError(absl::StrCat(
        "found no consistent state in ", kTriesMax,
        " tries, because jobs kept travelling between shards. Start the backup again when no other "
        "backup is starting, or use a node that is less busy"));
  }
  if (pause_end_micros_ != 0 && clocks_->MonotonicMicros() >= pause_end_micros_) {
    pause_ = std::min(pause_ + pause_, kOutboxPauseMax);
  }
  pause_end_micros_ = INT64_MAX;
  step_ = Step::kPause;
  answer_ = std::make_shared<Answer>();
  // A failure is no error: the check of the traffic decides, with or without a pause.
  PauseOutboxesFor(pause_, engine_, [answer = answer_](const ExecuteResult&) {
    absl::MutexLock lock(&answer->mutex);
    answer->has_come = true;
  });
  return absl::OkStatus();
}

void CutSearch::AskForTraffic() {
  step_ = Step::kTraffic;
  answer_ = std::make_shared<Answer>();
  engine_->Ask(TotalsQuery(), [answer = answer_](const TotalsResult& result) {
    absl::MutexLock lock(&answer->mutex);
    answer->has_come = true;
    answer->status = result.status;
    answer->totals = result.totals;
  });
}

void CutSearch::BeginPins() {
  step_ = Step::kPins;
  pins_->BeginPins();
}

absl::StatusOr<bool> CutSearch::TakeAnswer() {
  ShardTotals totals;
  {
    absl::MutexLock lock(&answer_->mutex);
    RETURN_IF_ERROR(answer_->status);
    if (!answer_->has_come) return false;
    totals = answer_->totals;
  }
  if (step_ == Step::kPause) {
    pause_end_micros_ = clocks_->MonotonicMicros() + pause_.micros();
    AskForTraffic();
  } else if (totals.entries > 0 && pause_end_micros_ == 0) {
    RETURN_IF_ERROR(Pause());
  } else {
    traffic_ = totals.outbox_traffic;
    BeginPins();
  }
  return true;
}

absl::StatusOr<bool> CutSearch::Advance() {
  if (step_ == Step::kStart) IsChecked() ? AskForTraffic() : BeginPins();
  // Each round goes on to another step, and the tries are bounded.
  for (;;) {
    if (step_ != Step::kPins) {
      ASSIGN_OR_RETURN(const bool has_come, TakeAnswer());
      if (!has_come) return false;
      continue;
    }
    ASSIGN_OR_RETURN(const std::optional<uint64_t> traffic, pins_->PollPins());
    if (!traffic.has_value()) return false;
    if (!IsChecked() || *traffic == traffic_) return true;
    RETURN_IF_ERROR(Pause());
  }
}

absl::StatusOr<bool> CutSearch::Poll() {
  absl::StatusOr<bool> is_cut = Advance();
  if (!is_cut.ok() || *is_cut) Abandon();
  return is_cut;
}

void CutSearch::Abandon() {
  // Once its own pause is over, it could only end that of another backup.
  if (std::exchange(pause_end_micros_, 0) <= clocks_->MonotonicMicros()) return;
  PauseOutboxesFor(LogDuration(), engine_, [](const ExecuteResult&) {});
}

}  // namespace holdfast
