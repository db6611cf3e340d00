// The keys of encrypted backups, and the file that holds them. Layout: FORMAT.md.
//
// No error contains a key, or any other text of a key file.
//
// Thread-safety: thread-compatible.

#ifndef HOLDFAST_SERVER_SERVICES_BACKUP_BACKUP_KEYS_H_
#define HOLDFAST_SERVER_SERVICES_BACKUP_BACKUP_KEYS_H_

#include <array>
#include <cstddef>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "absl/status/statusor.h"

namespace holdfast {

// A secret of 32 bytes. Each copy wipes itself when it is destroyed.
class BackupKey {
 public:
  static BackupKey Draw();
  // Accepts only what Text returns.
  static std::optional<BackupKey> FromText(std::string_view text);
  BackupKey(const BackupKey&) = default;
  BackupKey& operator=(const BackupKey&) = default;
  ~BackupKey();

  std::string Text() const;
  // As in Header.key_id. It is not secret.
  std::string Id() const;
  // The key of the one backup that has this salt.
  BackupKey Derive(std::string_view salt) const;
  const unsigned char* data() const { return bytes_.data(); }

 private:
  static constexpr size_t kBytes = 32;

  BackupKey() = default;

  std::array<unsigned char, kBytes> bytes_ = {};
};

// A key's id as commands print it.
std::string BackupKeyIdText(std::string_view id);

// Returns at least one key, in the order of the text. INVALID_ARGUMENT, with the line's number, if
// a line is neither a key, a comment nor blank.
absl::StatusOr<std::vector<BackupKey>> ParseBackupKeys(std::string_view text);

// Reads the file once, so it may be a pipe. An empty path gives no keys. Errors: those of
// ParseBackupKeys and of base/input_file.h.
absl::StatusOr<std::vector<BackupKey>> ReadBackupKeys(const std::string& path);

// What a command may read. Without keys, that is only a plain backup.
struct BackupAccess {
  std::vector<BackupKey> keys;
  bool allow_plain = false;  // although there are keys
};

}  // namespace holdfast

#endif  // HOLDFAST_SERVER_SERVICES_BACKUP_BACKUP_KEYS_H_
