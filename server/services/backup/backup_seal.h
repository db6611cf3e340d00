// Turns the bodies of one backup's frames into those of format 2, or back. Layout: FORMAT.md.
//
// Invariant: Seal never uses a counter twice. So a key and a nonce never repeat, as long as each
// writer has its own salt. Bounds: one frame in memory, sealed and unsealed.
// Thread-safety: thread-compatible.

#ifndef HOLDFAST_SERVER_SERVICES_BACKUP_BACKUP_SEAL_H_
#define HOLDFAST_SERVER_SERVICES_BACKUP_BACKUP_SEAL_H_

#include <cstdint>
#include <string>
#include <string_view>

#include "absl/status/statusor.h"
#include "proto/holdfast/backup/v1/backup.pb.h"
#include "server/services/backup/backup_format.h"
#include "server/services/backup/backup_keys.h"

namespace holdfast {

// A node's header as format 2 has it: with the key's id and a new salt.
backup::v1::Header SealedBackupHeader(backup::v1::Header header, const BackupKey& key);

// One object either seals a backup or opens one.
class BackupSeal {
 public:
  // `backup_key`: from BackupKey::Derive. `header_body`: the body of the header's frame.
  BackupSeal(const BackupKey& backup_key, std::string_view header_body);

  // Compresses and encrypts the next frame. The result is valid until the next call.
  std::string_view Seal(BackupFrameKind kind, std::string_view body);

  // Reverses Seal. The result is valid until the next call. DATA_LOSS if the frame or the header
  // has changed, or if the frame is not the next one. A trailer may also come first, so that a
  // reader can skip all chunks.
  absl::StatusOr<std::string_view> Open(BackupFrameKind kind, std::string_view sealed);

 private:
  std::string AssociatedData(BackupFrameKind kind) const;

  BackupKey key_;
  std::string header_hash_;
  uint64_t counter_ = 0;  // of the next frame
  std::string frame_;     // encrypted or decrypted in place
  std::string inflated_;
};

}  // namespace holdfast

#endif  // HOLDFAST_SERVER_SERVICES_BACKUP_BACKUP_SEAL_H_
