#include "server/engine/shard/state_transfer.h"

#include <cstdint>
#include <optional>
#include <string>
#include <string_view>

#include "absl/strings/str_cat.h"
#include "base/check.h"
#include "base/status_macros.h"
#include "server/engine/codec/row_keys.h"
#include "server/engine/shard/snapshot/chunk_codec.h"
#include "server/engine/shard/snapshot/snapshot_stager.h"

namespace holdfast {
namespace {

constexpr int64_t kInstallAgainMicros = 1'000'000;

class PinnedShard final : public PinnedState {
 public:
  explicit PinnedShard(std::shared_ptr<const PinnedSnapshot> pin)
      : pin_(std::move(pin)),
        applied_{.position = {pin_->descriptor().term, pin_->descriptor().index},
                 .configuration = pin_->descriptor().configuration} {}

  const AppliedState& applied() const override { return applied_; }
  absl::StatusOr<StateChunk> Read(std::string_view cursor, uint64_t bytes_max) const override {
    ASSIGN_OR_RETURN(ExportedChunk chunk, pin_->Read(cursor, bytes_max));
    return StateChunk{
        .data = std::move(chunk.data), .next = std::move(chunk.next), .last = chunk.last};
  }

 private:
  const std::shared_ptr<const PinnedSnapshot> pin_;
  const AppliedState applied_;
};

class StagedShard final : public StagedState {
 public:
  explicit StagedShard(std::unique_ptr<SnapshotStager> stager) : stager_(std::move(stager)) {}
  absl::Status Add(const StateChunk& chunk) override { return stager_->Add(chunk.data); }
  std::string next() const override { return stager_->next(); }
  bool complete() const override { return stager_->complete(); }
  SnapshotStager* stager() { return stager_.get(); }

 private:
  const std::unique_ptr<SnapshotStager> stager_;
};

// Whether the staged rows are what `snapshot` stands for.
absl::Status CheckStaged(const SnapshotStager& stager, const raft::SnapshotDescriptor& snapshot) {
  const std::optional<ShardSnapshotDescriptor>& descriptor = stager.descriptor();
  if (stager.complete() && descriptor->index == snapshot.index &&
      descriptor->term == snapshot.term) {
    return absl::OkStatus();
  }
  return absl::DataLossError(
      absl::StrCat("the received state does not match entry ", snapshot.index.value()));
}

absl::Status InstallNoRows(StateStore* store, ShardId shard) {
  const KeyRange range = ShardRange(shard);
  ASSIGN_OR_RETURN(const std::unique_ptr<StateStaging> staging,
                   store->Stage(range.begin, range.end));
  RETURN_IF_ERROR(staging->Finish());
  return staging->Install(StateBatch());
}

}  // namespace

void StateTransfer::Pin(LogIndex flushed, PinDone done) {
  CHECK(parts_.executor->IsCurrent());
  if (members_changed_ > flushed) {
    // The store's state does not know the newest member, which would receive it in vain.
    parts_.flush_soon();
    const absl::Status status = absl::UnavailableError(
        absl::StrCat("the members from entry ", members_changed_.value(), " are not durable yet"));
    parts_.executor->Post([status, done = std::move(done)]() mutable { std::move(done)(status); });
    return;
  }
  const int64_t now = parts_.executor->MonotonicMicros();
  parts_.reader->Post([this, now, done = std::move(done)]() mutable {
    absl::StatusOr<std::shared_ptr<const PinnedSnapshot>> pin =
        parts_.pins->Pin(*parts_.store, parts_.shard, now);
    parts_.executor->Post([pin = std::move(pin), done = std::move(done)]() mutable {
      if (!pin.ok()) return std::move(done)(pin.status());
      std::move(done)(std::make_shared<const PinnedShard>(*std::move(pin)));
    });
  });
}

absl::StatusOr<std::shared_ptr<StagedState>> StateTransfer::Stage() const {
  ASSIGN_OR_RETURN(std::unique_ptr<SnapshotStager> stager,
                   SnapshotStager::Stage(parts_.store, parts_.shard));
  return std::make_shared<StagedShard>(std::move(stager));
}

void StateTransfer::Install(const raft::SnapshotDescriptor& snapshot,
                            std::shared_ptr<StagedState> staged,
                            absl::AnyInvocable<void(absl::Status) &&> done) {
  parts_.between_flushes([this, snapshot, staged = std::move(staged),
                          done = std::move(done)]() mutable {
    SnapshotStager* const stager = static_cast<StagedShard&>(*staged).stager();
    absl::Status status = CheckStaged(*stager, snapshot);
    if (status.ok()) status = stager->Install();
    if (absl::IsResourceExhausted(status) && parts_.store->Stats().health.ok()) {
      // Raft has accepted the snapshot, so it is too late to refuse it.
      auto again = [this, snapshot, staged = std::move(staged), done = std::move(done)]() mutable {
        Install(snapshot, std::move(staged), std::move(done));
      };
      return parts_.executor->Post([loop = parts_.executor, again = std::move(again)]() mutable {
        loop->RunAt(loop->MonotonicMicros() + kInstallAgainMicros, std::move(again));
      });
    }
    staged.reset();
    parts_.executor->Post([status, done = std::move(done)]() mutable { std::move(done)(status); });
  });
}

void StateTransfer::Vacate(absl::AnyInvocable<void(absl::Status) &&> done) {
  members_changed_ = LogIndex();
  auto drop = [this, done = std::move(done)]() mutable {
    absl::Status status = InstallNoRows(parts_.store, parts_.shard);
    if (absl::IsResourceExhausted(status) && !parts_.store->Stats().health.ok()) {
      status = absl::InternalError(status.message());  // room would not help any more
    }
    parts_.executor->Post([status, done = std::move(done)]() mutable { std::move(done)(status); });
    return status.ok();
  };
  parts_.run_drop ? parts_.run_drop(std::move(drop)) : parts_.between_flushes(std::move(drop));
}

}  // namespace holdfast
