// What `holdfast cluster recover` prints: text as it goes, or one JSON object at the end. Warnings
// go to standard error in both formats.
//
// Thread-safety: thread-compatible. Ownership: the node outlives it.

#ifndef HOLDFAST_SERVER_DAEMON_RECOVER_REPORT_H_
#define HOLDFAST_SERVER_DAEMON_RECOVER_REPORT_H_

#include <nlohmann/json.hpp>
#include <string>
#include <vector>

#include "base/types.h"
#include "server/cluster/recovery/recovery_survey.h"
#include "server/config/recover_config.h"
#include "server/daemon/recover_stakes.h"
#include "server/daemon/stopped_node.h"

namespace holdfast {

class RecoverReport {
 public:
  // Begins with the node's positions in `shards`.
  RecoverReport(RecoverConfig::Format format, const StoppedNode* node, std::vector<ShardId> shards);

  const std::vector<ShardId>& shards() const { return shards_; }

  // The nodes that have a copy of one of the shards.
  void AddCopies(const RecoverySurvey& survey);
  void AddStakes(const RecoveryStakes& stakes);
  void AddLostTransfers(const std::vector<LostTransfers>& lost);

  void Say(const std::string& lines) const;         // only as text
  void Set(const char* key, nlohmann::json value);  // only as JSON
  void Warn(const std::string& sentence);
  void Finish() const;

 private:
  void AddPositions();

  const bool is_json_;
  const StoppedNode* const node_;
  const std::vector<ShardId> shards_;
  nlohmann::json json_;
};

}  // namespace holdfast

#endif  // HOLDFAST_SERVER_DAEMON_RECOVER_REPORT_H_
