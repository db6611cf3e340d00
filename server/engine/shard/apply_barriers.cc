#include "server/engine/shard/apply_barriers.h"

#include <utility>

#include "absl/status/statusor.h"
#include "base/check.h"

namespace holdfast {

void ApplyBarriers::AfterBarrier(ReadFn read) {
  if (leadership_->stopped()) return std::move(read)(leadership_->obstacle());
  log_->ReadBarrier([this, read = std::move(read)](absl::StatusOr<LogIndex> index) mutable {
    if (!index.ok()) return std::move(read)(index.status());
    if (applier_->applied().index >= *index) return std::move(read)(absl::OkStatus());
    if (leadership_->stopped()) return std::move(read)(leadership_->obstacle());
    waiting_.emplace(*index, std::move(read));
  });
}

void ApplyBarriers::AfterApplied(LogIndex index, absl::AnyInvocable<void() &&> done) {
  CHECK(executor_->IsCurrent());
  if (applier_->applied().index >= index || leadership_->stopped()) return std::move(done)();
  waiting_.emplace(index,
                   [done = std::move(done)](const absl::Status&) mutable { std::move(done)(); });
}

void ApplyBarriers::AfterStandbys(StandbyBarrier::Patience patience, ReadFn done) {
  if (standbys_ == nullptr) return std::move(done)(absl::OkStatus());
  standbys_->Await(patience, std::move(done));
}

void ApplyBarriers::Release() {
  // A callback may add others.
  while (!waiting_.empty() && waiting_.begin()->first <= applier_->applied().index) {
    ReadFn read = std::move(waiting_.begin()->second);
    waiting_.erase(waiting_.begin());
    std::move(read)(absl::OkStatus());
  }
}

void ApplyBarriers::Stop(const absl::Status& why) {
  for (auto& [index, read] : std::exchange(waiting_, {})) std::move(read)(why);
}

}  // namespace holdfast
