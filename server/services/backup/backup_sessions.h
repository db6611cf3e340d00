// The backups that a node is serving. Each one pins the state store as of one flush.
//
//   Begin ─▶ find a cut (backup_cut.h) ─▶ pinned ─▶ Read ... ─▶ End
//
// Bounds: a pin keeps deleted rows on disk. So there are at most kSessionsMax, and each ends when
// it is idle or old, or when the disk is nearly full. Requests and errors: backup.proto.
// Thread-safety: thread-compatible; blocks on the disk. Ownership: what Parts points to outlives
// it.

#ifndef HOLDFAST_SERVER_SERVICES_BACKUP_BACKUP_SESSIONS_H_
#define HOLDFAST_SERVER_SERVICES_BACKUP_BACKUP_SESSIONS_H_

#include <cstddef>
#include <cstdint>
#include <functional>
#include <map>
#include <memory>
#include <optional>
#include <string>
#include <utility>
#include <vector>

#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "base/types.h"
#include "proto/holdfast/backup/v1/backup.pb.h"
#include "server/engine/shard/snapshot/snapshot_pins.h"
#include "server/services/backup/backup_cut.h"
#include "storage/state_store.h"

namespace holdfast {

class BackupSessions {
 public:
  static constexpr size_t kSessionsMax = 4;
  static constexpr int64_t kIdleMicrosMax = 120'000'000;
  // At the limit, a new backup replaces one that is idle for this long: its client was killed.
  static constexpr int64_t kYieldMicros = 10'000'000;
  static constexpr int64_t kAgeMicrosMax = int64_t{6} * 3600 * 1'000'000;

  struct Parts {
    BackupCut::Parts cut;
    // Describes the node and its cluster.
    std::function<backup::v1::Header()> describe;
    std::function<bool()> disk_has_room;
  };
  explicit BackupSessions(Parts parts) : parts_(std::move(parts)) {}

  absl::Status Begin(const backup::v1::BeginBackupRequest& request,
                     backup::v1::BeginBackupResponse* response);
  absl::Status Read(const backup::v1::ReadBackupRequest& request,
                    backup::v1::ReadBackupResponse* response);
  void End(uint64_t backup_id);
  // Ends the backups that are over a limit. Call it about once a second.
  void Expire();

 private:
  struct Session {
    backup::v1::Header header;
    int64_t begun_micros = 0;
    int64_t used_micros = 0;
    std::unique_ptr<BackupCut> cut;
    std::shared_ptr<const StateSnapshot> rows;  // nullptr: not pinned yet
    // The shard that is being read, and the cursors of its last chunk and its next one. They stay
    // here because the pin trusts them.
    std::unique_ptr<PinnedSnapshot> shard;
    std::map<uint64_t, std::string> cursors;
  };

  absl::Status Open(const backup::v1::BeginBackupRequest& request);
  static absl::Status TryToPin(Session* session);
  static absl::Status StartShard(ShardId shard, Session* session);

  const Parts parts_;
  std::map<uint64_t, Session> sessions_;  // by backup id
};

}  // namespace holdfast

#endif  // HOLDFAST_SERVER_SERVICES_BACKUP_BACKUP_SESSIONS_H_
