// Copies a backup from a node to a writer, checks it on the way, and limits its rate.
//
// It uses the first node that can begin a backup, and names it in every later call, so a proxy may
// send those to any member. After a broken connection it resumes at the same chunk.
//
// Thread-safety: thread-compatible. Ownership: the destructor releases the node's state.

#ifndef HOLDFAST_CLI_BACKUP_BACKUP_DOWNLOAD_H_
#define HOLDFAST_CLI_BACKUP_BACKUP_DOWNLOAD_H_

#include <cstdint>
#include <memory>
#include <string>
#include <utility>
#include <vector>

#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "absl/time/time.h"
#include "base/monotonic_time.h"
#include "base/types.h"
#include "client/credentials.h"
#include "proto/holdfast/backup/v1/backup.grpc.pb.h"
#include "server/services/backup/backup_reader.h"
#include "server/services/backup/backup_visitor.h"
#include "server/services/backup/backup_writer.h"

namespace holdfast {

class BackupDownload {
 public:
  struct Options {
    std::vector<std::string> endpoints;  // at least one
    absl::Duration timeout;              // of each step, including retries
    uint64_t bytes_per_second = 0;       // 0: no limit
    bool stale = false;
    ClientCredentials credentials = {};
  };
  explicit BackupDownload(Options options) : options_(std::move(options)) {}
  ~BackupDownload() { Release(); }
  BackupDownload(const BackupDownload&) = delete;
  BackupDownload& operator=(const BackupDownload&) = delete;

  // Once. Errors: those of backup.proto and of the writer; DATA_LOSS if the node's rows do not fit
  // together; FAILED_PRECONDITION if this version is too old for the node.
  absl::StatusOr<backup::v1::Trailer> Run(BackupWriter* writer, BackupVisitor* visitor,
                                          const BackupProgress& progress);

 private:
  absl::Status Begin();
  absl::Status BeginAt(const std::string& endpoint);
  absl::StatusOr<std::string> ReadChunk(ShardId shard, uint64_t number);
  void Release();

  const Options options_;
  std::unique_ptr<backup::v1::Backup::Stub> stub_;
  uint64_t backup_id_ = 0;  // 0: the node holds nothing
  uint64_t node_id_ = 0;
  backup::v1::Header header_;
  MonotonicTime next_read_;
};

// Tells the cluster that this backup is complete and stored. Tries all endpoints until the timeout.
// Errors: those of RecordBackup in backup.proto.
absl::Status RecordStoredBackup(const BackupDownload::Options& options,
                                const backup::v1::Header& header);

}  // namespace holdfast

#endif  // HOLDFAST_CLI_BACKUP_BACKUP_DOWNLOAD_H_
