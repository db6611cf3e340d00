// Writes the shards of a backup into a state store, as the state of a new cluster.
//
//   the next job id, each job's token     advanced, so that none is issued a second time
//   the floor of tokens                   dropped, because each job is raised above it
//   reserved jobs                         ready, in their old place; no failure is counted
//   ... that are cancelled                get a lease that has expired, so the shard finishes them
//   their groups                          may get a turn; holds, rates and overrides stay
//   holders, lost nodes, members,
//   sessions, answers that granted jobs,
//   the placement table                   dropped: they belong to the old cluster
//   the term                              moved to generation 0 (placement_table.h)
//   the outbox's pause                    ended. Its outbox entries and channels stay, so a
//   transfer that
//                                         was under way is repeated under its old number
//   lanes that are held                   stay so, with their fence, until the hold runs out
//   push queues with URLs                 paused, if the options say so. Statuses stay
//   the old cluster's id                  noted, so that its jobs keep their webhook-id
//   workflows                             continue, because ids and the number of shards stay
//   every other row                       copied unchanged, whether this class knows it or not
//
// Bounds: one shard's queues, its reserved jobs and their groups are in memory.
// Thread-safety: thread-compatible. Ownership: the store outlives it.

#ifndef HOLDFAST_SERVER_SERVICES_BACKUP_STATE_RESTORER_H_
#define HOLDFAST_SERVER_SERVICES_BACKUP_STATE_RESTORER_H_

#include <cstdint>
#include <map>
#include <memory>
#include <optional>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "base/types.h"
#include "queue/model/job.h"
#include "queue/model/records.h"
#include "server/engine/codec/row_codec.h"
#include "server/services/backup/backup_visitor.h"
#include "server/services/backup/id_clock.h"
#include "server/services/backup/job_renewer.h"
#include "server/services/backup/restored_push.h"
#include "storage/state_store.h"

namespace holdfast {

// The term in which a restored shard continues.
Term RestoredTerm(Term in_backup);

enum class RowVersions : uint8_t { kStay, kAdvance };  // GlobalsRow::last_version
// The counters after `advance` ids were skipped. Errors: OUT_OF_RANGE if the ids would run out.
absl::StatusOr<GlobalsRow> AdvancedCounters(GlobalsRow globals, ShardId shard, uint32_t shards,
                                            RowVersions versions, uint64_t advance);

// Above every token that the shard can have issued before its id counter advanced to this value.
// Ids and tokens have always advanced together, so no job has to be read (ADR 45).
// With a clock it is not rounded, or two restores within a minute could get the same floor.
LeaseToken TokenFloorAt(uint64_t next_sequence, const std::optional<IdClock>& clock);

// The row that lets the jobs before `end` keep their webhook-id (former_clusters.h), with a version
// from `globals`. nullopt without a push queue or a `cluster_id`.
std::optional<std::pair<CatalogKey, CatalogRow>> DrawFormerClusterRow(
    const std::string& cluster_id, const std::map<QueueId, QueueRecord>& queues, JobId end,
    GlobalsRow* globals);

// True of holders, lost nodes, sessions, answers that granted jobs, and the placement table.
bool EndsWithCluster(const SmallRowKey& key, const SmallRow& row);

// Errors of all methods: DATA_LOSS for a malformed row; OUT_OF_RANGE if the ids would run out;
// those of the store. After an error, the store must not be used.
class StateRestorer final : public BackupVisitor {
 public:
  struct Options {
    uint32_t shards = 0;
    uint64_t advance = kRestoreStep;  // below kJobIdEnd
    std::string configuration = {};   // the replicas of each shard in the new cluster
    RestoredPushes pushes = RestoredPushes::kResume;
    // Set if the shard stays in its cluster. Then the versions of catalog rows advance too, and
    // shard 0 gets this record, unless its version is 0.
    std::optional<ClusterRecordRow> cluster_record = std::nullopt;
    // If not 0, it replaces `advance` by kRestoreStep for each generation from the source's to
    // this.
    uint32_t generation = 0;
    std::string former_cluster_id = {};           // empty if the cluster keeps its id
    std::optional<IdClock> clock = std::nullopt;  // its skip is added to `advance`
  };
  StateRestorer(Options options, StateStore* store) : options_(std::move(options)), store_(store) {}

  absl::Status BeginShard(const ShardSnapshotDescriptor& descriptor) override;
  absl::Status OnQueue(const QueueRecord& queue) override;
  absl::Status OnJob(const Job& job, const QueueRecord* queue) override;
  absl::Status OnPayload(JobId job, std::string_view payload) override;
  absl::Status OnOtherRow(Table table, std::string_view key, std::string_view value) override;
  absl::Status EndShard() override;

  // After the last shard: stores the log positions and state hashes, which makes the shards usable.
  absl::Status Finish();
  // The push queues that it has paused.
  const std::vector<std::string>& paused_queues() const { return paused_queues_; }

 private:
  // REQUIRES: `globals_` is as the backup has it.
  uint64_t Advance() const;
  void PauseIfPushing(QueueRecord* queue);

  const Options options_;
  StateStore* const store_;
  StateBatch applied_rows_;  // of the finished shards
  std::vector<std::string> paused_queues_;

  // Of the current shard. Staged rows must come in order, so the others wait in `renewer_`.
  ShardId shard_;
  uint64_t advance_ = 0;  // without the clock's skip
  AppliedRow applied_;
  std::unique_ptr<StateStaging> staging_;
  GlobalsRow globals_;
  JobRenewer renewer_{ShardId()};
};

}  // namespace holdfast

#endif  // HOLDFAST_SERVER_SERVICES_BACKUP_STATE_RESTORER_H_
