// Reads all queues from this node's replicas, without a quorum and in short slices, so that
// commands run in between. In a placed cluster it leaves out vacant and incomplete replicas.
//
// No index orders ready jobs by age. The survey looks at the first jobs of a queue's most urgent
// priorities, and counts a job that came back from the first survey that saw it. The jobs of paused
// groups are left out. They tend to be the first, so the survey then adds those that are in turn.
// It also goes through the groups that wait, a page each time, and keeps watching the oldest.
//
// Bounds: a slice has 256 queues. A survey reads the disk for at most 256 queues whose next job is
// not in memory, and remembers the results while these queues do not change. It reads 100 waiting
// groups each for at most 16 queues. The reads that are left go to queues without workers, to learn
// whether they hold dead letters. Thread-safety: Cancel from any thread; the rest from one
// thread that may block and is not the engine's. Ownership: the engine runs until the last Run has
// returned.

#ifndef HOLDFAST_SERVER_SERVICES_METRICS_QUEUE_SURVEY_H_
#define HOLDFAST_SERVER_SERVICES_METRICS_QUEUE_SURVEY_H_

#include <atomic>
#include <cstddef>
#include <cstdint>
#include <optional>
#include <string>
#include <utility>
#include <vector>

#include "absl/container/flat_hash_map.h"
#include "server/engine/node/node_engine.h"
#include "server/engine/routing/shard_role.h"
#include "server/services/metrics/queue_sample.h"

namespace holdfast {

class QueueSurvey {
 public:
  struct Result {
    std::vector<QueueSample> queues = {};
    // Both are empty unless the cluster is placed.
    std::vector<ShardId> shards = {};   // those that it covers
    std::vector<ShardRole> roles = {};  // of all shards
  };

  explicit QueueSurvey(NodeEngine* engine) : engine_(engine) {}

  // nullopt: a shard did not answer within 2 s, there are too many queues, or Cancel was called.
  std::optional<Result> Run(size_t queues_max);
  // Makes Run return soon, now and from now on.
  void Cancel() { cancelled_ = true; }

 private:
  // A ready job, and how often it has been handed out.
  using Stay = std::pair<JobId, LeaseToken>;
  struct Sighting {
    Stay stay;
    std::optional<LogTime> since;
    bool may_be_approval = false;
  };
  struct Row {
    QueueSample sample;
    std::optional<Stay> came_back;      // the first job whose record lacks the time
    std::optional<uint64_t> cold_hash;  // of the ready jobs, if the first one is only on disk
    bool needs_workers = false;         // it has had some, or a job is not an approval
    bool may_hide_groups = false;       // it has paused jobs, and other groups that wait
  };
  struct GroupSearch {
    std::string after;   // where the next page begins
    std::string oldest;  // the group with the oldest job so far
  };
  struct Slice {
    LogTime now;
    std::vector<Row> rows;
    ShardRole role;
    bool is_covered = false;
  };
  struct LetterCheck {
    uint64_t ready_hash = 0;
    bool holds_letters = false;
  };
  // What one survey leaves for the next.
  struct Memory {
    absl::flat_hash_map<Stay, LogTime> first_seen;
    absl::flat_hash_map<uint64_t, Sighting> cold_heads;
    absl::flat_hash_map<std::string, GroupSearch> searches;  // by queue
    absl::flat_hash_map<std::string, LetterCheck> letters;   // likewise
    std::vector<bool> covered;                               // by shard
  };

  // These two run on the shard's loop.
  static Slice ReadSlice(NodeEngine* engine, ShardId id, const std::string& after);
  static void ReadAge(const Machine& machine, const QueueRecord& queue, LogTime now, Row* row);
  static void Note(const Sighting& job, LogTime now, Row* row);
  void CompleteAge(LogTime now, Row* row, Memory* next);
  std::optional<Sighting> ColdHead(const QueueSample& queue, uint64_t hash);
  GroupSearch SearchWaitingGroups(GroupSearch search, LogTime now, Row* row);
  void CheckForLetters(QueueSample* queue, Memory* next);
  // The result is empty if the survey has no reads left, or the shard does not respond.
  QueryResult Read(Query query);

  NodeEngine* const engine_;
  std::atomic<bool> cancelled_{false};
  Memory memory_;
  size_t reads_left_ = 0;
};

}  // namespace holdfast

#endif  // HOLDFAST_SERVER_SERVICES_METRICS_QUEUE_SURVEY_H_
