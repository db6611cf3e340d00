// The schedules of one shard, by name and by their next tick.
//
// The machine knows no calendar. The leader works out the times, and a TickCommand compares and
// sets them, so replicas with different time zone data cannot diverge.
//
// Bounds: all schedules are in memory: kShardBytesMax, of which a queue may take kQueueBytesMax.
// Thread-safety: thread-compatible. Pointers are valid until the next command.

#ifndef HOLDFAST_QUEUE_TABLES_SCHEDULE_TABLE_H_
#define HOLDFAST_QUEUE_TABLES_SCHEDULE_TABLE_H_

#include <cstddef>
#include <cstdint>
#include <map>
#include <string_view>
#include <utility>
#include <vector>

#include "absl/container/btree_map.h"
#include "absl/container/btree_set.h"
#include "base/types.h"
#include "queue/model/records.h"
#include "queue/tables/changed_keys.h"

namespace holdfast {

class ScheduleTable {
 public:
  static constexpr uint64_t kQueueBytesMax = 64 << 20;
  static constexpr uint64_t kShardBytesMax = 128 << 20;

  using ByName = std::map<ScheduleKey, ScheduleRow>;
  using Item = ByName::value_type;
  using Place = std::pair<LogTime, uint64_t>;  // next tick, version
  using ByTime = absl::btree_map<Place, const Item*>;

  // A schedule's size for the bounds, including its bookkeeping.
  static uint64_t BytesOf(const ScheduleKey& key, std::string_view spec) {
    return 256 + key.queue.size() + key.name.size() + spec.size();
  }

  // nullptr if there is none.
  const ScheduleRow* Find(const ScheduleKey& key) const;
  // The first `limit` queues that have a schedule with this name.
  std::vector<std::string> QueuesWith(const std::string& name, size_t limit) const;
  const ByName& by_name() const { return by_name_; }
  // Paused schedules come last.
  const ByTime& by_time() const { return by_time_; }
  // Never() if there is no tick to come.
  LogTime Earliest() const {
    return by_time_.empty() ? LogTime::Never() : by_time_.begin()->first.first;
  }
  uint64_t bytes() const { return bytes_; }
  // The sum of the rows' hashes.
  uint64_t hash() const { return hash_; }

  // Adds or replaces a row. REQUIRES: no other schedule has its version.
  void Put(const ScheduleKey& key, ScheduleRow row);
  void Restore(const ScheduleKey& key, ScheduleRow row);
  // REQUIRES: it exists.
  void Remove(const ScheduleKey& key);
  void RemoveAllOf(std::string_view queue);

  std::vector<ScheduleKey> TakeChanged() { return changed_.Take(); }

 private:
  struct NameFirst {
    bool operator()(const ScheduleKey* a, const ScheduleKey* b) const {
      return a->name != b->name ? a->name < b->name : a->queue < b->queue;
    }
  };

  void Unindex(const Item& item);
  ByName::iterator Erase(ByName::iterator item);

  ByName by_name_;
  ByTime by_time_;
  absl::btree_set<const ScheduleKey*, NameFirst> namesakes_;  // the keys of by_name_
  ChangedKeys<ScheduleKey> changed_;
  uint64_t bytes_ = 0;
  uint64_t hash_ = 0;
};

}  // namespace holdfast

#endif  // HOLDFAST_QUEUE_TABLES_SCHEDULE_TABLE_H_
