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

// An empty record if there is no file. Errors: those of base/errno_status.h; FAILED_PRECONDITION if
// the file is damaged.
absl::StatusOr<SecurityRecord> ReadSecurityRecord(const std::string& data_dir);
// Durably. Errors: those of base/errno_status.h.
absl::Status WriteSecurityRecord(const std::string& data_dir, const SecurityRecord& record);

}  // namespace holdfast

#endif  // HOLDFAST_SERVER_CLUSTER_DATA_DIR_SECURITY_RECORD_H_
