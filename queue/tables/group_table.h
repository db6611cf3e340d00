// The groups in memory, and which of them have changed.
//
// Groups are hot or cold as jobs are. A live job is never in memory without its group: the group is
// loaded with the job and evicted after it. So any command can change a job's group without asking
// for another row.
//
// Thread-safety: thread-compatible. Ownership: GroupTable owns the nodes; a node stays where it is
// until it is removed or evicted.

#ifndef HOLDFAST_QUEUE_TABLES_GROUP_TABLE_H_
#define HOLDFAST_QUEUE_TABLES_GROUP_TABLE_H_

#include <array>
#include <cstddef>
#include <cstdint>
#include <memory>
#include <optional>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "absl/container/btree_map.h"
#include "absl/container/flat_hash_map.h"
#include "absl/container/flat_hash_set.h"
#include "base/types.h"
#include "queue/model/change_sink.h"
#include "queue/model/group_record.h"
#include "queue/model/job.h"
#include "queue/tables/paged_set.h"

namespace holdfast {

struct GroupNode {
  GroupRecord record;
  GroupPlaces listed;  // where the sets have it: `record.places`, except during a change
  uint64_t hash = 0;   // its part of GroupTotals::hash
  PagedSet ready;      // kGroupReady. Its window keeps no job in memory
  PagedSet buried;     // kGroupBuried, likewise
  // The hot members of kGroupDelayed, kGroupReserved and kGroupRetries, which only queries read.
  std::array<PagedSet::Tree, 3> others;
  uint32_t change = 0;     // 1 + its place in the list of undrained changes; 0: unchanged
  bool unflushed = false;  // its latest change is not known to be durable
  // How many more ready jobs than needed the next scan fetches. It grows with each scan, and starts
  // again when a job leaves memory unused.
  uint16_t read_ahead = 0;

  // REQUIRES: one of the kinds in `others`.
  static size_t IndexOf(SetKind kind) {
    if (kind == SetKind::kGroupRetries) return 2;
    return static_cast<size_t>(kind) - static_cast<size_t>(SetKind::kGroupDelayed);
  }
  // REQUIRES: kGroupReady..kGroupRetries.
  const PagedSet::Tree& hot(SetKind kind) const {
    if (kind == SetKind::kGroupBuried) return buried.tree();
    return kind == SetKind::kGroupReady ? ready.tree() : others[IndexOf(kind)];
  }
  bool has_hot_jobs() const;
  // A live job of the group that is not ready comes into its sets, or leaves them.
  void AddOther(const Job& job);
  void RemoveOther(const Job& job);
};

// The ordered sets of one queue's groups. A queue has them only while it has groups.
struct QueueGroups {
  // All members are cold.
  static QueueGroups Cold(const GroupTotals& totals);

  PagedSet all;    // kGroups
  PagedSet turns;  // kTurns
  PagedSet wakes;  // kGroupWakes
  // The hot groups, and those among them that have a turn, by its number.
  absl::btree_map<std::string_view, GroupNode*> by_name;
  absl::flat_hash_map<uint64_t, GroupNode*> by_turn;

  GroupNode* Find(std::string_view name) const {
    const auto found = by_name.find(name);
    return found == by_name.end() ? nullptr : found->second;
  }
};

class GroupTable {
 public:
  size_t size() const { return nodes_.size(); }
  // How many of them have a change that is not durable.
  size_t unflushed() const { return unflushed_; }
  // nullptr if it is not in memory.
  GroupNode* Find(GroupId id) const {
    const auto found = nodes_.find(id);
    return found == nodes_.end() ? nullptr : found->second.get();
  }
  // Visits every node, in no particular order.
  template <class Visitor>
  void ForEach(Visitor visit) const {
    for (const auto& [id, node] : nodes_) visit(*node);
  }

  // --- What commands do.
  GroupNode* Create(GroupRecord record);
  // Call before a record changes. The group then stays in memory until it is flushed.
  void Changing(GroupNode* node);
  // The group ends, and so does the node.
  void Remove(GroupNode* node);
  // Reports each changed group with its latest state.
  void DrainChanges(ChangeSink* sink);

  // --- Hot and cold.
  // REQUIRES: the group is not in memory.
  GroupNode* Load(GroupRecord record);
  // REQUIRES: the node has no change that is not durable. The node ends.
  void Evict(GroupNode* node);
  // The group's latest change is durable. Returns nullptr if it is gone or has changed again.
  GroupNode* SetFlushed(GroupId id);
  // True if the group has ended since the last drain, so that its row may still be fetched.
  bool WasRemoved(GroupId id) const { return removed_.contains(id); }
  // The name was looked for, and no group has it.
  void NoteAbsent(QueueId queue, std::string name) { absent_.emplace(queue, std::move(name)); }
  // True if no group has the name, in memory or on disk. False: unknown.
  bool IsAbsent(QueueId queue, std::string_view name) const;

 private:
  using Name = std::pair<QueueId, std::string>;
  struct Change {
    GroupNode* node = nullptr;
    std::unique_ptr<GroupNode> ended;   // owns `node` once the group is gone
    std::optional<GroupPlaces> before;  // nullopt: it is new since the last drain
  };

  absl::flat_hash_map<GroupId, std::unique_ptr<GroupNode>> nodes_;
  std::vector<Change> changes_;
  absl::flat_hash_set<GroupId> removed_;
  absl::flat_hash_set<Name> absent_;
  size_t unflushed_ = 0;
};

}  // namespace holdfast

#endif  // HOLDFAST_QUEUE_TABLES_GROUP_TABLE_H_
