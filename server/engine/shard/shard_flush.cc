#include "server/engine/shard/shard_flush.h"

#include <algorithm>
#include <optional>
#include <utility>
#include <vector>

#include "base/check.h"
#include "base/mutant.h"
#include "queue/memory_loan.h"

namespace holdfast {
namespace {

constexpr size_t kFlushedSliceRows = 512;
// Evicting a row takes about a microsecond, so it gets about half of a busy loop's time.
constexpr size_t kFlushedRowsPerMicro = 1;

// Takes up to `rows` from the end, and returns those that are still durable.
template <class Row, class IsDirty>
std::vector<Row> TakeDurableRows(std::vector<Row>* all, size_t rows, const IsDirty& is_dirty) {
  std::vector<Row> taken;
  for (; rows > 0 && !all->empty(); --rows, all->pop_back()) {
    if (!is_dirty(all->back())) taken.push_back(std::move(all->back()));
  }
  if (all->empty()) all->shrink_to_fit();
  return taken;
}

}  // namespace

void ShardFlush::Restored(const AppliedRow& applied) {
  restored_ = true;
  unreported_jobs_.clear();
  unreported_keys_.clear();
  unreported_groups_.clear();
  flushed_ = frozen_ = applied.index;
  has_stored_parts_ = applied.first_parts.has_value();
}

void ShardFlush::Freeze(FreezeDone done) {
  CHECK(parts_.executor->IsCurrent());
  CHECK(!parts_.overlay->has_frozen());
  freeze_ = std::move(done);
  parts_deadline_micros_ = parts_.executor->MonotonicMicros() + parts_.parts_wait_micros;
  ResumeFreeze();
  // The last part may never come, for example without a leader.
  if (freeze_) parts_.executor->RunAt(parts_deadline_micros_, [this] { ResumeFreeze(); });
}

void ShardFlush::ResumeFreeze() {
  if (!freeze_ || parts_.applier->mid_entry()) return;
  const PartJoiner& joiner = parts_.applier->joiner();
  if (joiner.is_open() && parts_.applier->applied().index > flushed_ &&
      parts_.executor->MonotonicMicros() < parts_deadline_micros_) {
    return;
  }
  FreezeDone done = std::exchange(freeze_, nullptr);
  if (parts_.applier->stopped()) return std::move(done)(Frozen());
  if (parts_.applier->applied().index <= flushed_) return std::move(done)(Frozen());
  AppliedRow applied = parts_.applier->applied();
  frozen_ = applied.index;
  if (joiner.is_open() && !MutantIs(Mutant::kPartsNotFlushed)) {
    applied.first_parts = joiner.Save();
  } else if (has_stored_parts_) {
    applied.first_parts = "";
  }
  has_stored_parts_ = joiner.is_open();
  if (MutantIs(Mutant::kReplayFlushed)) applied.index = Previous(applied.index);
  if (MutantIs(Mutant::kFlushMarksTooHigh)) applied.index = Next(applied.index);
  std::move(done)({.generation = parts_.overlay->Freeze(), .applied = std::move(applied)});
}

std::shared_ptr<const Generation> ShardFlush::Flushed() {
  CHECK(parts_.executor->IsCurrent());
  if (report_planned_) ReportSome(SIZE_MAX);
  DirtyOverlay::Released released = parts_.overlay->Release();
  StoreChanged();
  unreported_jobs_ = std::move(released.jobs);
  unreported_keys_ = std::move(released.dedups);
  unreported_groups_ = std::move(released.groups);
  ReviewLoan(unreported_groups_);
  if (ReportSome(kFlushedSliceRows)) ReportRestLater();
  flushed_ = frozen_;
  log_->Flushed(flushed_);
  CountBytes();
  return std::move(released.retired);
}

void ShardFlush::ReviewLoan(const std::vector<GroupId>& changed) {
  if (parts_.node_hot_jobs_max == 0) return;
  MemoryLoan loan(parts_.machine);
  // Counts first and checks then, so that two loops cannot take the same room.
  const auto claim = [this](uint64_t rows) {
    const uint64_t more = rows - std::exchange(counted_hot_jobs_, rows);
    return parts_.node_hot_jobs->fetch_add(more) + more <= parts_.node_hot_jobs_max;
  };
  std::optional<QueueId> borrower = loan.FindApplicant(changed);
  if (!claim(loan.RowsWith(borrower))) {
    borrower.reset();
    claim(loan.RowsWith(borrower));
  }
  loan.LendTo(borrower, &unreported_jobs_, &unreported_groups_);
}

bool ShardFlush::ReportSome(size_t rows) {
  const DirtyOverlay& overlay = *parts_.overlay;
  const std::vector<JobId> jobs =
      TakeDurableRows(&unreported_jobs_, rows, [&](JobId id) { return overlay.IsDirty(id); });
  const std::vector<DedupRef> keys =
      TakeDurableRows(&unreported_keys_, rows,
                      [&](const DedupRef& ref) { return overlay.IsDirty(ref.queue, ref.key); });
  const std::vector<GroupId> groups =
      TakeDurableRows(&unreported_groups_, rows, [&](GroupId id) { return overlay.IsDirty(id); });
  const bool more =
      !unreported_jobs_.empty() || !unreported_keys_.empty() || !unreported_groups_.empty();
  parts_.machine->Flushed(jobs, keys, more ? FlushedPart::kMoreFollow : FlushedPart::kLast, groups);
  return more;
}

// A timer, unlike a task, lets the loop poll its sockets first. A busy loop has long turns, so its
// slices are larger, or eviction would fall behind.
void ShardFlush::ReportRestLater() {
  if (std::exchange(report_planned_, true)) return;
  const int64_t since = parts_.executor->MonotonicMicros();
  parts_.executor->RunAt(since, [this, since] {
    report_planned_ = false;
    const auto waited = static_cast<size_t>(parts_.executor->MonotonicMicros() - since);
    const size_t rows =
        std::clamp(waited * kFlushedRowsPerMicro, kFlushedSliceRows, 16 * kFlushedSliceRows);
    if (ReportSome(rows)) ReportRestLater();
  });
}

void ShardFlush::OthersFlushed() {
  StoreChanged();
  if (restored_) log_->Flushed(flushed_);
  ReviewLoan({});
  if (!unreported_jobs_.empty() || !unreported_groups_.empty()) ReportRestLater();
}

void ShardFlush::StoreChanged() {
  // A pinned snapshot keeps everything that the store has replaced since.
  parts_.pins->Expire(parts_.executor->MonotonicMicros());
  if (restored_) parts_.applier->SnapshotChanged();
}

void ShardFlush::CountBytes() {
  const uint64_t bytes = parts_.overlay->bytes();
  parts_.overlay_bytes->fetch_add(bytes - counted_bytes_, std::memory_order_relaxed);
  counted_bytes_ = bytes;
  parts_.on_dirty();
}

}  // namespace holdfast
