#include "tests/sim/travel/travel_backup.h"

#include <algorithm>
#include <map>
#include <memory>
#include <optional>
#include <string>
#include <string_view>
#include <utility>
#include <variant>
#include <vector>

#include "absl/functional/function_ref.h"
#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "absl/strings/str_cat.h"
#include "base/check.h"
#include "base/types.h"
#include "queue/model/records.h"
#include "queue/tables/outbox.h"
#include "server/engine/codec/addressed_job_codec.h"
#include "server/engine/codec/payload_codec.h"
#include "server/engine/codec/row_codec.h"
#include "server/engine/codec/row_keys.h"
#include "server/services/backup/backup_cut.h"
#include "storage/state_store.h"

namespace holdfast::sim {
namespace {

constexpr SimTime kBackupPollEvery{10'000};
constexpr int kBackupPollsMax = 100;

// Finds the jobs that a cluster restored from these rows would have.
class BackupRows {
 public:
  BackupRows(const StateSnapshot& rows, const BackupJudges& judges)
      : rows_(rows), judges_(judges) {}

  void Judge() {
    std::vector<LogIndex> cut;
    for (uint32_t i = 0; i < judges_.shards; ++i) {
      cut.push_back(DecodeAppliedRow(Get(Table::kMeta, AppliedKey(ShardId(i)))).value().index);
      CountJobs(ShardId(i));
    }
    judges_.travel->JudgeCut(cut, std::move(copies_));
    ++judges_.stats->backups;
  }

 private:
  // Empty if there is no such row.
  std::string Get(Table table, const std::string& key) const {
    return rows_.Get(table, key).value().value_or("");
  }

  void CountJobs(ShardId shard) {
    const KeyRange keys = ShardRange(shard);
    std::vector<Job> jobs;
    const auto end = rows_.Scan(
        Table::kJob, {keys.begin, keys.end}, [&](std::string_view key, std::string_view value) {
          jobs.push_back(DecodeJobRow(ParseJobRowKey(shard, key).value(), value).value());
          return true;
        });
    CHECK(end.ok() && end->reached_end);
    for (const Job& job : jobs) Count(shard, job);
  }

  void Count(ShardId shard, const Job& job) {
    const std::string stored = Get(Table::kMeta, QueueRowKey(shard, job.queue));
    if (stored.empty()) return;  // deleted with its queue
    const QueueRecord queue = DecodeQueueRow(job.queue, stored).value();
    if (queue.epochs[static_cast<int>(job.state)] != job.epoch) return;  // purged
    const std::string bytes = Get(Table::kPayload, JobRowKey(shard, job.id));
    bool is_whole = PayloadDigest(bytes) == job.payload_digest;
    for (uint32_t slot = 0; slot < job.failure_records.kept(); ++slot) {
      is_whole &= !Get(Table::kMeta, FailureRowKey(shard, job.id, slot)).empty();
    }
    if (!is_whole) {
      return judges_.checker->Fail("stored jobs are whole",
                                   absl::StrCat("job ", job.id.value(), " of ", queue.name));
    }
    if (const std::optional<LaneEnds> lane = ParseLaneName(queue.name)) {
      ++judges_.stats->backed_up_entries;
      if (HasArrived(shard, job, lane->target)) return;
    }
    const std::string_view payload =
        job.travel == Travel::kFollowUp ? DecodeAddressedJob(bytes).value().payload : bytes;
    ++copies_[std::string(DecodePayload(payload).value().body)];
  }

  // True if the restored source would send the next transfer, and learn that it has arrived.
  bool HasArrived(ShardId source, const Job& entry, std::string_view target) const {
    const ShardId to = ShardOfQueue(target, judges_.shards);
    const Outcome received = Channel(to, {source}).received;
    if (received.number.transfer() != Channel(source, {to}).acknowledged + 1) return false;
    return std::any_of(received.items.begin(), received.items.end(), [&](const ItemOutcome& item) {
      return item.code == OutcomeCode::kOk && item.job == entry.id && item.due == entry.due;
    });
  }

  ChannelRow Channel(ShardId shard, ChannelKey key) const {
    const std::string stored = Get(Table::kMeta, SmallRowKeyBytes(shard, key));
    return stored.empty() ? ChannelRow()
                          : std::get<ChannelRow>(DecodeSmallRow(key, stored).value());
  }

  const StateSnapshot& rows_;
  const BackupJudges& judges_;
  std::map<std::string, int> copies_;
};

struct RunningBackup {
  EngineNode* node;
  std::function<void(const StateSnapshot&)> pinned;
  BackupCut cut;
  int polls = 0;
};

void PollBackup(const std::shared_ptr<RunningBackup>& backup) {
  const absl::StatusOr<BackupCut::Rows> rows = backup->cut.Poll();
  if (!rows.ok()) return;
  if (*rows != nullptr) return backup->pinned(**rows);
  if (++backup->polls == kBackupPollsMax) return backup->cut.Abandon();
  backup->node->Later(kBackupPollEvery, [backup] { PollBackup(backup); });
}

}  // namespace

void PinBackup(EngineNode* node, uint32_t shards,
               std::function<void(const StateSnapshot&)> pinned) {
  const auto find_position = [node](ShardId id, BackupCut::Freshness,
                                    const BackupCut::PositionDone& done) {
    node->loop().Post([shard = &node->at(id).shard(), done] {
      shard->barriers()->AfterBarrier([shard, done](const absl::Status& status) {
        if (!status.ok()) return done(status);
        done(shard->applied().index);
      });
    });
  };
  const BackupCut::Parts parts = {.clocks = &node->loop(),
                                  .engine = &node->engine(),
                                  .store = &node->state(),
                                  .find_position = find_position,
                                  .flush_soon = [node] { node->Flush(); }};
  PollBackup(std::make_shared<RunningBackup>(RunningBackup{
      node, std::move(pinned), BackupCut(parts, shards, BackupCut::Freshness::kAcknowledged)}));
}

void TakeBackup(EngineNode* node, const BackupJudges& judges, std::function<void()> judged) {
  PinBackup(node, judges.shards, [judges, judged = std::move(judged)](const StateSnapshot& rows) {
    BackupRows(rows, judges).Judge();
    judged();
  });
}

}  // namespace holdfast::sim
