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
#include "queue/model/job.h"
#include "queue/model/records.h"
#include "server/services/backup/outbox_census.h"

namespace holdfast {

// `on_their_way`: OutboxCensus::Total. The trailer does not have it, so 0 is not shown.
nlohmann::json BackupJson(const backup::v1::Header& header, const backup::v1::Trailer& trailer,
                          uint64_t on_their_way);
std::string BackupText(const backup::v1::Header& header, const backup::v1::Trailer& trailer,
                       uint64_t on_their_way);

// All that an encrypted backup shows without its key.
nlohmann::json LockedBackupJson(const backup::v1::Header& header);
std::string LockedBackupText(const backup::v1::Header& header);

// Collects the names and counts of a backup's queues, including those that only jobs on their way
// would create.
class QueueCatalog final : public OutboxCensus {
 public:
  absl::Status OnQueue(const QueueRecord& queue) override;
  absl::Status OnBatch(BatchId id, const BatchRow& batch) override;

  bool Has(const std::string& name) const;
  // The number of records of finished jobs.
  uint64_t FinishedIn(const std::string& name) const;
  nlohmann::json Json() const;
  std::string Text() const;

 private:
  struct Row {
    std::array<uint64_t, kJobStates> counts = {};
    uint64_t on_their_way = 0;
    uint64_t suspended = 0;
    bool pushes = false;
    OverrideTotals overridden = {};
  };
  std::map<std::string, Row> Rows() const;

  std::map<std::string, Row> queues_;  // without the jobs on their way
  std::map<std::string, uint64_t> finished_;
};

}  // namespace holdfast

#endif  // HOLDFAST_CLI_BACKUP_BACKUP_OUTPUT_H_
