// The files of shard recoveries that wait for the node's next start, beside its untouched replicas.
//
//   DATA_DIR/prepared/N/note.json  says that shard N has such a recovery
//   DATA_DIR/prepared/N/state/     the recovered shard, until it is installed
//   DATA_DIR/recovery-refused      why a start has discarded a recovery, as text
//
//   none ──the command──▶ note + state ──installed──▶ note ──the table has the generation──▶ none
//                              └──refused──▶ none
//
// A folder without a note is a leftover, so a crash leaves a recovery whole or not at all.
// Errors: those of base/errno_status.h. Thread-safety: one call at a time for a directory.

#ifndef HOLDFAST_SERVER_CLUSTER_RECOVERY_PREPARED_RECOVERY_H_
#define HOLDFAST_SERVER_CLUSTER_RECOVERY_PREPARED_RECOVERY_H_

#include <cstdint>
#include <map>
#include <string>

#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "absl/time/time.h"
#include "base/types.h"
#include "server/cluster/data_dir/data_dir.h"

namespace holdfast {

struct PreparedRecovery {
  uint32_t generation = 0;    // that it begins; 0: the note is missing or damaged
  absl::Duration grace = {};  // see RecoveryWatch
  DiskId disk = {};
  // Of the last start that knew of it. A version that ignores these files may have served since.
  uint64_t incarnation = 0;
  bool has_state = true;
  // Which copy on another node makes the start discard it. The numbers are stored.
  enum class YieldsTo : uint8_t { kNone = 0, kNewerCopy = 1, kAnyCopy = 2 };
  YieldsTo yields_to = YieldsTo::kNone;
};
using PreparedRecoveries = std::map<ShardId, PreparedRecovery>;

std::string PreparedFolderOf(const DataDir& data, ShardId shard);
std::string PreparedStateOf(const DataDir& data, ShardId shard);

absl::StatusOr<PreparedRecoveries> ReadPrepared(const DataDir& data);
// Moves the closed store `state` into place, and replaces an earlier recovery of the shard.
absl::Status AddPrepared(const DataDir& data, ShardId shard, const PreparedRecovery& recovery,
                         const std::string& state);
absl::Status RewritePrepared(const DataDir& data, ShardId shard, const PreparedRecovery& recovery);
absl::Status RemovePreparedState(const DataDir& data, ShardId shard);
absl::Status RemovePrepared(const DataDir& data, ShardId shard);

// The warning stays until the operator deletes its file, or prepares another recovery.
absl::Status RememberRefusal(const DataDir& data, const std::string& why);
// "": there is none. From any thread.
std::string RefusalWarning(const DataDir& data);

// Removes a file, or a folder with all in it, if it is there. Not durable.
absl::Status RemoveRecoveryFiles(const std::string& path);

}  // namespace holdfast

#endif  // HOLDFAST_SERVER_CLUSTER_RECOVERY_PREPARED_RECOVERY_H_
