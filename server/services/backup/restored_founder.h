// The first start of a node that was restored as one of several.
//
//   each node: restore ─▶ restored.json ─▶ serve: bootstrap.h ─▶ name the replicas ─▶ no such file
//
// A restore cannot name a shard's replicas, because it does not know the other nodes' disks. So the
// nodes found a cluster as empty nodes do, and each then writes the replicas into its shards. They
// found it only if all have the same origin. A disk that is restored again later is another disk,
// and the cluster refuses it.
//
// Nor can the restores agree on a time for id_clock.h. So the new cluster's id carries one, by
// which each node advances its shards as it names their replicas.
//
// Thread-safety: functions without state.

#ifndef HOLDFAST_SERVER_SERVICES_BACKUP_RESTORED_FOUNDER_H_
#define HOLDFAST_SERVER_SERVICES_BACKUP_RESTORED_FOUNDER_H_

#include <cstdint>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "base/types.h"
#include "queue/model/feature_level.h"
#include "server/cluster/data_dir/data_dir.h"
#include "server/config/serve_config.h"

namespace holdfast {

inline constexpr char kRestoredFile[] = "restored.json";

struct RestoredFounder {
  std::vector<NodeId> nodes = {};  // ascending
  uint32_t shards = 0;
  FeatureLevel level = kFirstLevel;
  // For people. Equal on two nodes only if they have restored the same backup in the same way.
  std::string origin = {};
  uint32_t steps = 0;  // by which the restore has advanced the ids. 0: it knew no id_clock.h
  uint64_t backup_micros = 0;  // since the Unix epoch

  bool operator==(const RestoredFounder&) const = default;
};

// The text of the file. nullopt: it is damaged.
std::string EncodeRestoredFounder(const RestoredFounder& founder);
std::optional<RestoredFounder> DecodeRestoredFounder(std::string_view text);

// Durably. Errors: those of base/errno_status.h.
absl::Status WriteRestoredFounder(const RestoredFounder& founder, const std::string& folder);

// nullopt: the data directory does not wait for such a start. Errors: FAILED_PRECONDITION if
// `config` names other nodes or another number of shards; DATA_LOSS; those of base/errno_status.h.
absl::StatusOr<std::optional<RestoredFounder>> ReadRestoredFounder(const ServeConfig& config);

// Advances each restored shard, names its replicas, and removes the file. Safe to interrupt and
// repeat. Errors: those of FinishRestoredShard.
// REQUIRES: `data` has its cluster, and its stores are not open.
absl::Status FinishRestoredFounder(const RestoredFounder& founder, const DataDir& data);

}  // namespace holdfast

#endif  // HOLDFAST_SERVER_SERVICES_BACKUP_RESTORED_FOUNDER_H_
