#include "server/cluster/moves/table_holder.h"

#include "absl/strings/str_cat.h"
#include "base/check.h"
#include "server/cluster/placement/placement_codec.h"

namespace holdfast {
namespace {

constexpr int64_t kSaveTableAgainMicros = 1'000'000;

}  // namespace

TableHolder::TableHolder(PlacementTable stored, uint32_t shards, Parts parts)
    : shards_(shards),
      parts_(std::move(parts)),
      adopted_(std::make_shared<const PlacementTable>(std::move(stored))),
      followed_(adopted_),
      latest_(adopted_),
      adopted_bytes_(EncodePlacement(*adopted_)) {
  if (adopted_->is_placed()) CHECK_EQ(adopted_->rows.size(), size_t{shards});
}

absl::Status TableHolder::Offer(const PlacementTable& table) {
  if (table.is_placed() && table.rows.size() != shards_) {
    return absl::FailedPreconditionError(
        absl::StrCat("version ", table.version, " of the placement table has ", table.rows.size(),
                     " rows, but the cluster has ", shards_, " shards"));
  }
  if (std::pair(table.version, RecoveriesKnownTo(table)) <=
      std::pair(latest_->version, RecoveriesKnownTo(*latest_))) {
    return absl::OkStatus();
  }
  latest_ = std::make_shared<const PlacementTable>(table);
  if (!is_saving_) Save();
  return absl::OkStatus();
}

void TableHolder::AfterSave(Task done) {
  if (stopped_ || latest_ == adopted_) return std::move(done)();
  waiting_.emplace_back(latest_->version, std::move(done));
}

void TableHolder::Stop() {
  stopped_ = true;
  for (auto& [version, done] : std::exchange(waiting_, {})) std::move(done)();
}

void TableHolder::Save() {
  is_saving_ = !stopped_ && latest_ != adopted_;
  if (!is_saving_) return;
  const std::string bytes = EncodePlacement(*latest_);
  parts_.save(bytes, [this, loop = parts_.loop, table = latest_,
                      saved = bytes](const absl::Status& status) mutable {
    loop->Post([this, table, saved = std::move(saved), status]() mutable {
      OnSaved(table, std::move(saved), status);
    });
  });
}

void TableHolder::OnSaved(const Table& table, std::string bytes, const absl::Status& status) {
  if (stopped_) return;
  if (std::exchange(followed_, table) != table) parts_.on_followed();
  if (status.ok()) {
    adopted_ = table;
    adopted_bytes_ = std::move(bytes);
    parts_.on_adopted();
    Save();
  } else {
    parts_.on_problem(absl::Status(
        status.code(), absl::StrCat("could not store the placement table: ", status.message())));
    parts_.loop->RunAt(parts_.loop->MonotonicMicros() + kSaveTableAgainMicros, [this] { Save(); });
  }
  for (auto& [version, done] : std::exchange(waiting_, {})) {
    if (status.ok() && version > table->version) {
      waiting_.emplace_back(version, std::move(done));
    } else {
      std::move(done)();
    }
  }
}

}  // namespace holdfast
