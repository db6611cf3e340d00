// Turns the chunks of one shard back into rows, which pass a ShardAudit on their way to a visitor.
// Notices chunks that are missing, repeated, reordered or from another backup.
//
// Bounds: one row in memory, beside what the audit keeps.
// Thread-safety: thread-compatible. Ownership: the visitor outlives it.

#ifndef HOLDFAST_SERVER_SERVICES_BACKUP_SHARD_DECODER_H_
#define HOLDFAST_SERVER_SERVICES_BACKUP_SHARD_DECODER_H_

#include <string>
#include <string_view>

#include "absl/status/status.h"
#include "base/types.h"
#include "proto/holdfast/backup/v1/backup.pb.h"
#include "server/engine/shard/snapshot/chunk_codec.h"
#include "server/services/backup/backup_visitor.h"
#include "server/services/backup/shard_audit.h"

namespace holdfast {

class ShardDecoder {
 public:
  ShardDecoder(SnapshotId backup_id, ShardId shard, BackupVisitor* visitor)
      : backup_id_(backup_id), shard_(shard), visitor_(visitor), audit_(shard, visitor) {}

  // Takes the next chunk. Errors: DATA_LOSS; FAILED_PRECONDITION for a layout that this version
  // does not read; those of the visitor. REQUIRES: !complete(), and no earlier error.
  absl::Status Add(std::string_view bytes);

  bool complete() const { return complete_; }
  // REQUIRES: complete().
  const backup::v1::ShardSummary& summary() const { return summary_; }

 private:
  absl::Status Begin(const ShardSnapshotDescriptor& descriptor);
  absl::Status AddPiece(const SnapshotPiece& piece);
  absl::Status End(const SnapshotChunk& last);

  const SnapshotId backup_id_;
  const ShardId shard_;
  BackupVisitor* const visitor_;
  ShardAudit audit_;
  SnapshotCursor cursor_;
  std::string cut_value_;  // the start of a row that spans chunks
  backup::v1::ShardSummary summary_;
  bool complete_ = false;
};

}  // namespace holdfast

#endif  // HOLDFAST_SERVER_SERVICES_BACKUP_SHARD_DECODER_H_
