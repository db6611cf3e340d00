// Adds some queues of a backup to a running cluster, through the public API.
//
// Each job gets a restore key made of its old cluster, its old id and the round, so a second run
// adds nothing. Below kLevelOfRestoreKeys, that key replaces the job's dedup key. Another round
// adds the job again, unless the queue still has a copy of it. One request is in flight at a time,
// which keeps the jobs' order even across retries.
//
// The API cannot add a job that waits for a retry. If such a job held its group, all jobs of the
// group are delayed until that retry instead.
//
// Nor can it add a job above its queue's max_bytes. One that arrived or would arrive as oversized
// is left out, so that it does not stop the others.
//
// A group gets its overrides before its jobs, unless it has any in the running queue.
//
// Payloads come in the order of their ids, but a pending job joins its group at its release. So up
// to 64 MiB of such payloads are held back until their place comes.
//
// From kLevelOfRestoreKeys on, a job's push statuses become a receipt (push_receipts.h). They are
// in its note, which follows its payload, so each job is placed only at the next payload.
//
// Jobs on their way to a chosen queue follow its own jobs, in the order of their departure.
//
// Parents and children name each other by id, so jobs with a parent or steps are left out, and so
// are the outbox entries of workflows. Roots can start again instead.
//
// Bounds: a shard's job rows come before its payloads, so one SavedJob for each chosen job of the
// shard is in memory, one request, and the ends of open dedup windows. So are the chosen queues'
// batches and outbox entries, which the shards' own limits bound.
// Thread-safety: thread-compatible. Ownership: the client, the census
// and `pushes` outlive it.

#ifndef HOLDFAST_CLI_BACKUP_QUEUE_RESTORER_H_
#define HOLDFAST_CLI_BACKUP_QUEUE_RESTORER_H_

#include <cstddef>
#include <cstdint>
#include <deque>
#include <map>
#include <set>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "absl/time/time.h"
#include "base/types.h"
#include "cli/backup/push_restorer.h"
#include "cli/backup/restore_omissions.h"
#include "cli/backup/restored_batch.h"
#include "cli/backup/restored_spec.h"
#include "client/client.h"
#include "queue/model/batch_record.h"
#include "queue/model/feature_level.h"
#include "queue/model/group_record.h"
#include "queue/model/job.h"
#include "queue/model/records.h"
#include "queue/tables/catalog.h"
#include "queue/tables/outbox.h"
#include "server/engine/codec/payload_codec.h"
#include "server/services/backup/backup_visitor.h"
#include "server/services/backup/outbox_census.h"

namespace holdfast {

// What becomes of a job that has steps but no parent.
enum class RestoredRoots : uint8_t {
  kSkip,
  kRestart,  // without its steps, and ready unless it is buried
};

// Errors of all methods: those of the calls. A refused job ends the restore.
class QueueRestorer final : public BackupVisitor {
 public:
  struct Counts {
    uint64_t restored = 0;
    uint64_t restored_before = 0;  // by an earlier run of this round
    uint64_t still_there = 0;      // the queue has the original, or a copy with another key
    uint64_t expired = 0;          // the ttl has ended, and the queue deletes such jobs
    uint64_t origins_lost = 0;     // restored jobs whose payload had a Provenance
    uint64_t oversized = 0;        // left out
    uint64_t letters_buried = 0;   // restored jobs that were waiting to become dead letters
    uint64_t were_pending = 0;     // restored as plain jobs, due at their timeout
    uint64_t batches = 0;
    uint64_t were_in_transit = 0;     // restored jobs that may have arrived since the backup
    uint64_t batches_left_alone = 0;  // see RestoredBatch::End
    uint64_t statuses_lost = 0;       // jobs with push statuses, below kLevelOfRestoreKeys
    uint64_t not_pushing = 0;         // push queues that keep other options and do not push
    uint64_t overridden_groups = 0;   // that got their overrides back
    uint64_t paused_groups = 0;       // among these
    uint64_t skipped_roots = 0;
    uint64_t skipped_children = 0;  // also those on their way
    uint64_t skipped_messages = 0;  // results, cancels and ended parents in the outbox
    uint64_t restarted_roots = 0;   // among the restored jobs
  };

  // `census` has seen the whole backup. `cluster_id` and `wall_shift`: from the backup's header.
  // `level`: of the running cluster.
  QueueRestorer(Client* client, FeatureLevel level, const OutboxCensus* census,
                PushRestorer* pushes, std::string cluster_id, LogDuration wall_shift,
                std::set<std::string> names, RestoredRoots roots, uint32_t round)
      : client_(client),
        level_(level),
        census_(census),
        pushes_(pushes),
        cluster_id_(std::move(cluster_id)),
        wall_shift_(wall_shift),
        names_(std::move(names)),
        roots_(roots),
        round_(round),
        key_prefix_(RestoreKeyPrefix(cluster_id_, round)) {}

  absl::Status BeginShard(const ShardSnapshotDescriptor& descriptor) override;
  absl::Status OnQueue(const QueueRecord& queue) override;
  absl::Status OnSchedule(const ScheduleKey& key) override;
  absl::Status OnBatch(BatchId id, const BatchRow& row) override;
  absl::Status OnGroup(const GroupRecord& group) override;
  absl::Status OnJob(const Job& stored, const QueueRecord* queue) override;
  absl::Status OnPayload(JobId id, std::string_view payload) override;
  absl::Status OnOtherRow(Table table, std::string_view key, std::string_view value) override;
  absl::Status EndShard() override;
  // After the last shard: adds the jobs on their way, and completes the batches.
  // FAILED_PRECONDITION after all that if oversized jobs were left out.
  absl::Status Finish();

  const Counts& counts() const { return counts_; }
  const RestoreOmissions& omissions() const { return omissions_; }

 private:
  struct Losses {
    bool origin = false;
    bool letter = false;
    bool steps = false;
    bool key = false;
    bool pending = false;
    bool transit = false;
    RestoredBatch* adopter = nullptr;  // the job joins it in a second call
  };
  struct Target {
    v1::Queue queue;  // as the running cluster has it
    v1::EnqueueRequest request;
    bool is_original = false;                           // the backup is of this very queue
    bool had_jobs = false;                              // before this run
    RestoredBatch* batch = nullptr;                     // of all jobs in the request
    std::vector<Losses> losses;                         // for each job in the request
    std::map<std::string, absl::Duration> held_groups;  // with the delay of their jobs
    std::set<std::string> overridden_groups;            // of the running queue
    std::set<std::string> full_groups;  // their further jobs are left out, to keep their order
  };
  struct SavedOutboxEntry {
    Job job = {};
    std::string lane = {};
    RestoredBatch* batch = nullptr;
    std::string payload = {};
    std::string cluster_id = {};  // that issued its id
    std::string statuses = {};
  };
  struct SavedJob {
    JobId id;
    uint64_t place = 0;  // among the ids
    Target* target = nullptr;
    RestoredBatch* batch = nullptr;
    LogTime created;
    LogTime due;
    LogTime expires;
    LogDuration lease;
    GroupId group;
    uint32_t priority = 0;
    uint32_t keep_seconds = 0;
    JobState state = JobState::kReady;
    DedupScope key_scope = DedupScope::kWindow;
    bool is_adopted = false;
    bool holds_group = false;
    bool is_oversized = false;
    bool awaits_outbox = false;
    bool is_pending = false;
    bool is_child = false;
    bool is_root = false;
    bool still_there = false;
  };

  // Reads the running queue into its target. False if it does not exist.
  absl::StatusOr<bool> OpenTarget(const std::string& name);
  absl::Status FindOverriddenGroups(Target* target);
  // nullptr: the job is in no batch that is restored.
  RestoredBatch* BatchOf(const Job& job) const;
  // False if the running queue has room for a payload of that size while it is empty.
  bool LeaveOutIfOversized(const Target& target, size_t payload_bytes);
  // False if the job is in no workflow, or starts again.
  bool LeaveOutIfInWorkflow(const SavedJob& job);
  void CountWorkflowEntry(const Job& entry, const LaneEnds& lane);
  // nullptr: the job was not chosen.
  SavedJob* Find(JobId id);
  // Marks the jobs that the running queue still has, even if they change state meanwhile.
  absl::Status MarkOriginals(const Target& target);
  // Marks those that the list of one state shows, and appends all ids in it to `listed`.
  absl::Status MarkListed(const Target& target, v1::JobState state, std::vector<uint64_t>* listed);
  // Makes one call for each job that is not marked yet.
  absl::Status MarkById(const Target& target);
  void MarkIfOriginal(const v1::Job& job);
  // The lists can miss a job that changes state. So for a job that they have not shown, this makes
  // one call for each earlier round, unless the queue was empty.
  absl::StatusOr<bool> HasOtherCopy(const Target& target, JobId id) const;
  absl::Status MarkOtherCopies();
  // REQUIRES: the originals are marked.
  void FindHeldGroups();
  absl::Duration DelayOf(const SavedJob& job) const;
  v1::JobSpec ToSpec(const SavedJob& job, const PayloadView& payload) const;
  // `prefix` and `id` make up the restore key.
  void Mark(std::string_view prefix, JobId id, v1::JobSpec* spec) const;
  // Gives the job its own dedup key, its webhook-id and its recipients.
  void KeepIdentity(const SavedJob& job, const PayloadView& payload, std::string_view statuses,
                    v1::JobSpec* spec) const;
  absl::Status OnNote(JobId id, std::string_view row);
  // Adds the job of the last payload, or holds it back.
  absl::Status PlaceLastJob();
  absl::Status AddJob(const SavedJob* job, std::string_view payload);
  // Adds the jobs that were held back for a place before `end`, and those beyond the limit.
  absl::Status AddHeldBack(uint64_t end);
  absl::Status AddOutboxEntry(const SavedOutboxEntry& entry);
  // `payload`: as it is stored.
  absl::Status Add(v1::JobSpec spec, std::string_view payload, Target* target, RestoredBatch* batch,
                   Losses losses);
  void CountRestored(const std::string& queue, const Losses& losses);
  absl::Status Send(Target* target);
  absl::Status SendAll();

  Client* const client_;
  const FeatureLevel level_;
  const OutboxCensus* const census_;
  PushRestorer* const pushes_;
  const std::string cluster_id_;
  const LogDuration wall_shift_;
  const std::set<std::string> names_;
  const RestoredRoots roots_;
  const uint32_t round_;  // from 1
  const std::string key_prefix_;
  Counts counts_;
  absl::Status full_group_;  // the first rejection by one
  RestoreOmissions omissions_;
  std::map<std::string, Target> targets_;
  std::deque<RestoredBatch> batches_;
  std::map<JobId, SavedOutboxEntry> outbox_entries_;
  std::set<std::string> push_queues_;  // all in the backup
  // The ids of which the queues have copies. True: this run's key would not find that copy.
  std::map<JobId, bool> listed_copies_;

  // Of the current shard.
  ShardId shard_;
  Catalog::Rows former_clusters_;
  std::map<JobId, LogTime> window_ends_;  // of the dedup keys whose windows are still open
  std::map<QueueId, Target*> shard_targets_;
  std::map<BatchId, RestoredBatch*> shard_batches_;
  std::deque<SavedJob> jobs_;  // by id
  std::map<GroupId, LogTime> held_until_;
  std::map<uint64_t, std::pair<const SavedJob*, std::string>> held_back_;  // by place
  size_t held_back_bytes_ = 0;
  const SavedJob* last_job_ = nullptr;  // nullptr: it is placed
  std::string last_payload_;
  std::map<JobId, std::string> statuses_;  // of the last job and those that are held back
  absl::Time holds_found_;
  bool originals_marked_ = false;
  size_t unsent_jobs_ = 0;
  size_t unsent_bytes_ = 0;
  size_t largest_unsent_bytes_ = 0;  // of one payload
};

}  // namespace holdfast

#endif  // HOLDFAST_CLI_BACKUP_QUEUE_RESTORER_H_
