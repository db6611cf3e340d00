// Passes some shards of a backup to another visitor, and takes the census of all.
//
// Thread-safety: thread-compatible. Ownership: the other visitor outlives it.

#ifndef HOLDFAST_SERVER_SERVICES_BACKUP_CHOSEN_SHARDS_H_
#define HOLDFAST_SERVER_SERVICES_BACKUP_CHOSEN_SHARDS_H_

#include <functional>
#include <string_view>
#include <utility>

#include "absl/status/status.h"
#include "base/status_macros.h"
#include "base/types.h"
#include "server/services/backup/backup_visitor.h"
#include "server/services/backup/outbox_census.h"

namespace holdfast {

class ChosenShards final : public BackupVisitor {
 public:
  ChosenShards(std::function<bool(ShardId)> is_chosen, BackupVisitor* visitor)
      : is_chosen_(std::move(is_chosen)), visitor_(visitor) {}

  absl::Status BeginShard(const ShardSnapshotDescriptor& descriptor) override {
    next_ = is_chosen_(descriptor.shard) ? visitor_ : &nobody_;
    return next_->BeginShard(descriptor);
  }
  absl::Status OnQueue(const QueueRecord& queue) override { return next_->OnQueue(queue); }
  absl::Status OnChannel(const ChannelRow& channel) override {
    RETURN_IF_ERROR(census_.OnChannel(channel));
    return next_->OnChannel(channel);
  }
  absl::Status OnBatch(BatchId id, const BatchRow& batch) override {
    return next_->OnBatch(id, batch);
  }
  absl::Status OnGroup(const GroupRecord& group) override { return next_->OnGroup(group); }
  absl::Status OnJob(const Job& job, const QueueRecord* queue) override {
    RETURN_IF_ERROR(census_.OnJob(job, queue));
    return next_->OnJob(job, queue);
  }
  absl::Status OnPayload(JobId job, std::string_view payload) override {
    return next_->OnPayload(job, payload);
  }
  absl::Status OnOtherRow(Table table, std::string_view key, std::string_view value) override {
    return next_->OnOtherRow(table, key, value);
  }
  absl::Status EndShard() override { return next_->EndShard(); }

  const OutboxCensus& census() const { return census_; }

 private:
  const std::function<bool(ShardId)> is_chosen_;
  BackupVisitor* const visitor_;
  BackupVisitor nobody_;
  BackupVisitor* next_ = &nobody_;
  OutboxCensus census_;
};

}  // namespace holdfast

#endif  // HOLDFAST_SERVER_SERVICES_BACKUP_CHOSEN_SHARDS_H_
