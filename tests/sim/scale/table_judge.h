// Judges each placement table that shard 0 commits or a node stores:
//
//   one table for each version   two tables of one version are equal
//   tables are never lost        the version in the catalog never falls, and neither does a node's
//   a row keeps its voters       a row loses voters only down to the number of replicas, or to the
//                                number of nodes that can have one
//   moves keep zone tolerance    a move for balance or room puts no more replicas into one zone
//   moves are throttled          a node receives one move at a time, and sends two
//
// Thread-safety: thread-compatible. Ownership: the cluster owns it.

#ifndef HOLDFAST_TESTS_SIM_SCALE_TABLE_JUDGE_H_
#define HOLDFAST_TESTS_SIM_SCALE_TABLE_JUDGE_H_

#include <cstdint>
#include <map>
#include <string>
#include <vector>

#include "base/types.h"
#include "queue/machine.h"
#include "server/cluster/placement/placement_table.h"

namespace holdfast::sim::scale {

class Cluster;

class TableJudge {
 public:
  explicit TableJudge(Cluster* cluster) : cluster_(cluster) {}

  void OnSeen(const PlacementTable& table);
  // A replica of shard 0 has this state after the entry `applied`.
  void OnCatalog(LogIndex applied, const Machine& machine);

  // The newest that was seen.
  const PlacementTable& table() const { return tables_.rbegin()->second; }
  int64_t changed_at() const { return changed_at_; }
  uint64_t catalog_version() const { return catalog_version_; }
  // The most of these nodes that share a zone. 0 without zones.
  size_t MostInOneZone(const std::vector<NodeId>& nodes) const;

 private:
  void CheckRow(uint32_t shard, const PlacementRow& before, const PlacementTable& table);
  void CheckThrottle(uint32_t shard, const PlacementTable& table);

  Cluster* const cluster_;
  std::map<uint64_t, PlacementTable> tables_ = {{0, {}}};  // by version
  int64_t changed_at_ = 0;
  LogIndex applied_;
  uint64_t catalog_stamp_ = 0;
  uint64_t catalog_version_ = 0;
};

// "1,2,3".
std::string Describe(const std::vector<NodeId>& nodes);
std::string Describe(const PlacementRow& row);

}  // namespace holdfast::sim::scale

#endif  // HOLDFAST_TESTS_SIM_SCALE_TABLE_JUDGE_H_
