// The placement table that this node follows.
//
//   offered ──▶ stored durably ──▶ followed ──▶ adopted: the node may advertise its version
//
// Leaders add this node to a group because of the version that it advertises. After a crash it
// must not follow an earlier table, or it would drop that replica. A table that cannot be stored is
// followed but not adopted, since dropping replicas may be the only way to make room. The save is
// retried every second.
//
// Thread-safety: loop-bound. Ownership: it outlives the tasks of the loop.

#ifndef HOLDFAST_SERVER_CLUSTER_MOVES_TABLE_HOLDER_H_
#define HOLDFAST_SERVER_CLUSTER_MOVES_TABLE_HOLDER_H_

#include <cstdint>
#include <functional>
#include <memory>
#include <string>
#include <utility>
#include <vector>

#include "absl/functional/any_invocable.h"
#include "absl/status/status.h"
#include "base/executor.h"
#include "server/cluster/placement/placement_table.h"

namespace holdfast {

// The forced recoveries of shard 0 that the table knows of. Such a recovery may lose tables, whose
// versions are then given again.
inline uint32_t RecoveriesKnownTo(const PlacementTable& table) {
  return table.is_placed() ? table.rows.front().generation : 0;
}

class TableHolder {
 public:
  using Table = std::shared_ptr<const PlacementTable>;
  using Saved = absl::AnyInvocable<void(const absl::Status&) &&>;
  struct Parts {
    Executor* loop = nullptr;
    std::function<void(std::string, Saved)> save = nullptr;  // calls back on any thread
    std::function<void()> on_followed = nullptr;
    std::function<void()> on_adopted = nullptr;
    std::function<void(const absl::Status&)> on_problem = nullptr;
  };

  TableHolder(PlacementTable stored, uint32_t shards, Parts parts);

  // Ignores a table that is no later than latest(), by its version and then by RecoveriesKnownTo.
  // Errors: FAILED_PRECONDITION if it has another number of rows than there are shards.
  absl::Status Offer(const PlacementTable& table);
  // Runs `done` once latest() is adopted, or a save has failed. That may be at once.
  void AfterSave(Task done);
  void Stop();

  // adopted()->version <= followed()->version <= latest()->version.
  const Table& adopted() const { return adopted_; }
  const Table& followed() const { return followed_; }
  const Table& latest() const { return latest_; }
  const std::string& adopted_bytes() const { return adopted_bytes_; }

 private:
  void Save();
  void OnSaved(const Table& table, std::string bytes, const absl::Status& status);

  const uint32_t shards_;
  const Parts parts_;
  Table adopted_;
  Table followed_;
  Table latest_;
  std::string adopted_bytes_;
  bool is_saving_ = false;  // also while it waits to retry
  bool stopped_ = false;
  std::vector<std::pair<uint64_t, Task>> waiting_;  // each for a version
};

}  // namespace holdfast

#endif  // HOLDFAST_SERVER_CLUSTER_MOVES_TABLE_HOLDER_H_
