// The backups that a node is serving, and its shares of the backups of a placed cluster. Each pin
// holds the state store as of one flush.
//
//   all shards are here:   Begin ─▶ find a cut (backup_cut.h) ─▶ Read ... ─▶ End
//   the cluster is placed: Begin ─▶ find a cut (cluster_cut.h) ─▶ Read ... ─▶ End
//                                       ▼                          ▼          ▼
//     on each source:                PinShare                  ReadShare   HoldShare
//
// Bounds: a pin keeps deleted rows on disk. So there are at most kSessionsMax, and each ends when
// it is idle or old, or when the disk is nearly full. A backup and this node's share of it count as
// one. Requests and errors: backup.proto.
// Thread-safety: thread-compatible; blocks on the disk. Ownership: what Parts points to outlives
// it.

#ifndef HOLDFAST_SERVER_SERVICES_BACKUP_BACKUP_SESSIONS_H_
#define HOLDFAST_SERVER_SERVICES_BACKUP_BACKUP_SESSIONS_H_

#include <cstddef>
#include <cstdint>
#include <functional>
#include <map>
#include <memory>
#include <string>
#include <utility>

#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "base/types.h"
#include "proto/holdfast/backup/v1/backup.pb.h"
#include "server/engine/shard/snapshot/snapshot_pins.h"
#include "server/services/backup/backup_cut.h"
#include "server/services/backup/backup_peers.h"
#include "server/services/backup/cluster_cut.h"
#include "server/services/backup/store_pin.h"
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
    std::function<bool()> is_placed = [] { return false; };
    // The next two are used only while it is placed. Calls to this node must be posted.
    BackupPeers* peers = nullptr;
    std::function<ClusterCut::Sources()> sources = nullptr;
  };
  explicit BackupSessions(Parts parts) : parts_(std::move(parts)) {}

  absl::Status Begin(const backup::v1::BeginBackupRequest& request,
                     backup::v1::BeginBackupResponse* response);
  // A relayed chunk comes later, on any thread.
  void Read(const backup::v1::ReadBackupRequest& request,
            BackupPeers::Done<backup::v1::ReadBackupResponse> done);
  void End(uint64_t backup_id);

  absl::StatusOr<backup::v1::PinShareResponse> PinShare(const backup::v1::PinShareRequest& request);
  absl::StatusOr<backup::v1::ReadBackupResponse> ReadShare(
      const backup::v1::ReadShareRequest& request);
  void HoldShare(const backup::v1::HoldShareRequest& request);

  // Ends the backups that are over a limit. Call it about once a second.
  void Expire();

 private:
  // What is pinned on this node.
  struct Pinned {
    std::shared_ptr<const StateSnapshot> rows;  // nullptr: nothing
    // The shard that is being read, and the cursors of its last chunk and its next one. They stay
    // here because the pin trusts them.
    std::unique_ptr<PinnedSnapshot> shard;
    std::map<uint64_t, std::string> cursors;
  };
  struct Session {
    void Abandon();
    bool has_client() const { return own_cut != nullptr || cluster_cut != nullptr; }

    int64_t begun_micros = 0;
    int64_t used_micros = 0;
    Pinned pinned;

    // For a client. At most one of the cuts is set.
    backup::v1::Header header;
    std::unique_ptr<BackupCut> own_cut;
    std::unique_ptr<ClusterCut> cluster_cut;
    bool is_cut = false;

    // For a share.
    uint64_t attempt = 0;
    std::unique_ptr<StorePin> share;
    uint64_t pin_id = 0;  // 0: not pinned yet
  };

  // Finds or adds the session, and marks it as used.
  absl::StatusOr<Session*> Open(uint64_t backup_id);
  absl::Status MakeRoom();
  void BeginCut(const backup::v1::BeginBackupRequest& request, Session* session) const;
  static absl::Status PollCut(Session* session);
  absl::Status CheckShare(const backup::v1::PinShareRequest& request) const;
  absl::Status StartShard(const backup::v1::ReadBackupRequest& request, Pinned* pinned) const;
  absl::StatusOr<backup::v1::ReadBackupResponse> ReadPinned(
      const backup::v1::ReadBackupRequest& request, Pinned* pinned) const;

  const Parts parts_;
  std::map<uint64_t, Session> sessions_;  // by backup id
  uint64_t last_pin_id_ = 0;
};

}  // namespace holdfast

#endif  // HOLDFAST_SERVER_SERVICES_BACKUP_BACKUP_SESSIONS_H_
