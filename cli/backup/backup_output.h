// Describes a backup, for programs and for people.
//
// Thread-safety: functions without state; a QueueCatalog is thread-compatible.

#ifndef HOLDFAST_CLI_BACKUP_BACKUP_OUTPUT_H_
#define HOLDFAST_CLI_BACKUP_BACKUP_OUTPUT_H_

#include <array>
#include <cstdint>
#include <map>
#include <nlohmann/json.hpp>
#include <string>

#include "absl/status/status.h"
#include "proto/holdfast/backup/v1/backup.pb.h"
#include "queue/job.h"
#include "queue/records.h"
#include "server/services/backup/backup_visitor.h"

namespace holdfast {

nlohmann::json BackupJson(const backup::v1::Header& header, const backup::v1::Trailer& trailer);
std::string BackupText(const backup::v1::Header& header, const backup::v1::Trailer& trailer);

// Collects the names and counts of a backup's queues.
class QueueCatalog final : public BackupVisitor {
 public:
  absl::Status OnQueue(const QueueRecord& queue) override;

  bool Has(const std::string& name) const { return counts_.contains(name); }
  nlohmann::json Json() const;
  std::string Text() const;

 private:
  std::map<std::string, std::array<uint64_t, kJobStates>> counts_;
};

}  // namespace holdfast

#endif  // HOLDFAST_CLI_BACKUP_BACKUP_OUTPUT_H_
