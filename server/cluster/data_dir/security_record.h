// The file in which a data directory remembers its cluster's safeguards (server/cluster/FORMAT.md).
//
// Thread-safety: functions without state. One writer at a time.

#ifndef HOLDFAST_SERVER_CLUSTER_DATA_DIR_SECURITY_RECORD_H_
#define HOLDFAST_SERVER_CLUSTER_DATA_DIR_SECURITY_RECORD_H_

#include <optional>
#include <string>
#include <string_view>

#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "server/config/safeguards.h"

namespace holdfast {

inline constexpr char kSecurityFile[] = "security.json";
// The same bytes. They lie among the jobs, so that no copy of the jobs leaves them behind.
inline constexpr char kSecurityCopy[] = "state/SECURITY";

struct SecurityRecord {
  // The cluster that last served the data. After a recovery or a restore, that is the old one.
  std::string cluster_id = {};
  Safeguards required = 0;  // by the whole cluster. It only grows
  Safeguards presumed = 0;  // this node enforces them, and knows of no member that does not
  bool operator==(const SecurityRecord&) const = default;

  // What the next start must enforce or waive.
  Safeguards needed() const { return required | presumed; }
};

std::string EncodeSecurityRecord(const SecurityRecord& record);
std::optional<SecurityRecord> DecodeSecurityRecord(std::string_view text);

// Reads the file, or else its copy. An empty record if neither exists. Errors: those of
// base/errno_status.h; FAILED_PRECONDITION if the file is damaged.
absl::StatusOr<SecurityRecord> ReadSecurityRecord(const std::string& data_dir);
// Durably, and with the copy if the state store exists. Errors: those of base/errno_status.h.
absl::Status WriteSecurityRecord(const std::string& data_dir, const SecurityRecord& record);
// Writes whichever of the two files is missing or behind. Call it once the state store exists.
// Errors: those of ReadSecurityRecord.
absl::Status MirrorSecurityRecord(const std::string& data_dir);

}  // namespace holdfast

#endif  // HOLDFAST_SERVER_CLUSTER_DATA_DIR_SECURITY_RECORD_H_
