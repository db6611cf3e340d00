// The files by which a data directory remembers damage, and is rebuilt after it.
//
//   DATA_DIR/damaged        what the node found, as text
//   DATA_DIR/rebuild        the node's address and then the other members', one per line
//   DATA_DIR/damaged-data/  the data that the last rebuild has replaced
//
//   damaged ──SetDamageAside──▶ damaged + rebuild ──▶ rebuild ──the node joins, EndRebuild──▶ none
//
// All changes are durable. After a crash in the middle, ResumeRebuild finishes the move.
// Errors: those of base/errno_status.h. Thread-safety: one call at a time for a directory.

#ifndef HOLDFAST_SERVER_CLUSTER_DATA_DIR_DAMAGE_FILES_H_
#define HOLDFAST_SERVER_CLUSTER_DATA_DIR_DAMAGE_FILES_H_

#include <optional>
#include <string>
#include <vector>

#include "absl/status/status.h"
#include "absl/status/statusor.h"

namespace holdfast {

std::string DamageMarkOf(const std::string& data_dir);
std::string DamagedDataOf(const std::string& data_dir);

absl::Status MarkDamaged(const std::string& data_dir, const std::string& what);
// "": there is no mark. A mark for a read error is deleted if the files that it names can be read
// again, since the volume may only have been detached.
absl::StatusOr<std::string> ReadDamage(const std::string& data_dir);

absl::Status ForgetDamage(const std::string& data_dir);

struct RebuildAddresses {
  std::string own = {};
  std::vector<std::string> others = {};  // not empty
};
// Moves the node's data to DamagedDataOf. Other files stay. REQUIRES: that does not exist.
absl::Status SetDamageAside(const std::string& data_dir, const RebuildAddresses& addresses);
bool IsBeingRebuilt(const std::string& data_dir);
// nullopt: no rebuild has begun. Another error: DATA_LOSS, the file has too few addresses.
absl::StatusOr<std::optional<RebuildAddresses>> ResumeRebuild(const std::string& data_dir);
absl::Status EndRebuild(const std::string& data_dir);

}  // namespace holdfast

#endif  // HOLDFAST_SERVER_CLUSTER_DATA_DIR_DAMAGE_FILES_H_
