#include "server/services/backup/backup_cut.h"

#include <algorithm>
#include <map>
#include <optional>
#include <string>
#include <variant>

#include "absl/base/thread_annotations.h"
#include "absl/strings/str_cat.h"
#include "absl/synchronization/mutex.h"
#include "base/mutant.h"
#include "base/status_macros.h"
#include "queue/command.h"
#include "queue/records.h"
#include "queue/totals.h"
#include "server/engine/codec/row_codec.h"
#include "server/engine/codec/row_keys.h"
#include "server/engine/shard/overlay/cold_reader.h"

namespace holdfast {
namespace {

absl::StatusOr<uint64_t> StoredOutboxTraffic(const StateSnapshot& rows, uint32_t shards) {
  uint64_t traffic = 0;
  for (uint32_t i = 0; i < shards; ++i) {
    ASSIGN_OR_RETURN(const std::optional<std::string> value,
                     rows.Get(Table::kMeta, SmallRowKeyBytes(ShardId(i), OutboxKey())));
    if (!value.has_value()) continue;
    ASSIGN_OR_RETURN(const SmallRow row, DecodeSmallRow(OutboxKey(), *value));
    traffic += std::get<OutboxRow>(row).traffic;
  }
  return traffic;
}

void PauseOutboxesFor(LogDuration pause, Engine* engine, ExecuteDone done) {
  Command command;
  command.body = PutOutboxCommand{.pause = pause};
  engine->Execute(command, std::move(done), kNoClient);
}

}  // namespace

// Shared with the engine's threads.
struct BackupCut::Answers {
  explicit Answers(uint32_t count) : missing(count) {}

  absl::Mutex mutex;
  uint32_t missing ABSL_GUARDED_BY(mutex);
  absl::Status status ABSL_GUARDED_BY(mutex);
  ShardTotals totals ABSL_GUARDED_BY(mutex);
  std::map<ShardId, LogIndex> positions ABSL_GUARDED_BY(mutex);
};

bool BackupCut::IsChecked() const {
  return freshness_ == Freshness::kAcknowledged && !MutantIs(Mutant::kBackupWithoutCut);
}

void BackupCut::BeginStep(Step step, uint32_t answers) {
  step_ = step;
  answers_ = std::make_shared<Answers>(answers);
}

absl::Status BackupCut::Pause() {
  if (++tries_ > kTriesMax) {
    return absl::AbortedError(absl::StrCat(
        "found no consistent state in ", kTriesMax,
        " tries, because jobs kept travelling between shards. Start the backup again when no other "
        "backup is starting, or use a node that is less busy"));
  }
  if (pause_end_micros_ != 0 && parts_.clocks->MonotonicMicros() >= pause_end_micros_) {
    pause_ = std::min(pause_ + pause_, kOutboxPauseMax);
  }
  pause_end_micros_ = INT64_MAX;
  BeginStep(Step::kPause, 1);
  // A failure is no error: the check of the traffic decides, with or without a pause.
  PauseOutboxesFor(pause_, parts_.engine, [answers = answers_](const ExecuteResult&) {
    absl::MutexLock lock(&answers->mutex);
    --answers->missing;
  });
  return absl::OkStatus();
}

void BackupCut::AskForTraffic() {
  BeginStep(Step::kTraffic, 1);
  parts_.engine->Ask(TotalsQuery(), [answers = answers_](const QueryResult& result) {
    absl::MutexLock lock(&answers->mutex);
    --answers->missing;
    answers->status = result.status;
    answers->totals = result.totals;
  });
}

void BackupCut::AskForPositions() {
  BeginStep(Step::kBarriers, shards_);
  for (uint32_t i = 0; i < shards_; ++i) {
    const auto note = [answers = answers_, i](const absl::StatusOr<LogIndex>& position) {
      absl::MutexLock lock(&answers->mutex);
      --answers->missing;
      answers->status.Update(position.status());
      if (position.ok()) answers->positions[ShardId(i)] = *position;
    };
    parts_.find_position(ShardId(i), freshness_, note);
  }
}

absl::StatusOr<BackupCut::Rows> BackupCut::TryToPin() const {
  std::map<ShardId, LogIndex> positions;
  {
    absl::MutexLock lock(&answers_->mutex);
    positions = answers_->positions;
  }
  Rows rows = parts_.store->Snapshot();
  for (const auto& [shard, position] : positions) {
    if (position == LogIndex()) {
      return absl::UnavailableError(
          absl::StrCat("the node has no copy of shard ", shard.value(), " yet"));
    }
    ASSIGN_OR_RETURN(const std::optional<AppliedRow> applied, ReadApplied(*rows, shard));
    if (!applied.has_value() || applied->index < position) {
      parts_.flush_soon();
      return Rows();
    }
  }
  return rows;
}

absl::StatusOr<BackupCut::Rows> BackupCut::Advance() {
  if (step_ == Step::kStart) IsChecked() ? AskForTraffic() : AskForPositions();
  // Each round goes on to another step, and the tries are bounded.
  for (;;) {
    ShardTotals totals;
    {
      absl::MutexLock lock(&answers_->mutex);
      RETURN_IF_ERROR(answers_->status);
      if (answers_->missing > 0) return Rows();
      totals = answers_->totals;
    }
    if (step_ == Step::kPause) {
      pause_end_micros_ = parts_.clocks->MonotonicMicros() + pause_.micros();
      AskForTraffic();
    } else if (step_ == Step::kTraffic && totals.parcels > 0 && pause_end_micros_ == 0) {
      RETURN_IF_ERROR(Pause());
    } else if (step_ == Step::kTraffic) {
      traffic_ = totals.outbox_traffic;
      AskForPositions();
    } else {
      ASSIGN_OR_RETURN(Rows rows, TryToPin());
      if (rows == nullptr || !IsChecked()) return rows;
      ASSIGN_OR_RETURN(const uint64_t traffic, StoredOutboxTraffic(*rows, shards_));
      if (traffic == traffic_) return rows;
      RETURN_IF_ERROR(Pause());
    }
  }
}

absl::StatusOr<BackupCut::Rows> BackupCut::Poll() {
  absl::StatusOr<Rows> rows = Advance();
  if (!rows.ok() || *rows != nullptr) Abandon();
  return rows;
}

void BackupCut::Abandon() {
  // Once its own pause is over, it could only end that of another backup.
  if (std::exchange(pause_end_micros_, 0) <= parts_.clocks->MonotonicMicros()) return;
  PauseOutboxesFor(LogDuration(), parts_.engine, [](const ExecuteResult&) {});
}

}  // namespace holdfast
