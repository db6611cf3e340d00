// Keeps the order of a run: the jobs of one group that a queue with group_runs hands out together.
//
// The jobs of a group stand in a line. The first one may start, and the next one follows when the
// server has deleted it. If a job ends in any other way, the rest of its run goes back unrun.
//
// Queues without group_runs need no lines. The worker reads that option only when a job has to
// wait, and keeps the order while the option is unknown.
//
// Bounds: one entry for each of the worker's jobs and queues, and the last 1,000 broken runs.
// Thread-safety: thread-compatible.

#ifndef HOLDFAST_CLIENT_RUNS_H_
#define HOLDFAST_CLIENT_RUNS_H_

#include <cstdint>
#include <deque>
#include <map>
#include <string>
#include <utility>
#include <vector>

#include "absl/status/statusor.h"
#include "absl/time/time.h"
#include "base/monotonic_time.h"
#include "client/settlements.h"
#include "proto/holdfast/v1/job.pb.h"

namespace holdfast {

class Runs {
 public:
  // Each job that was added appears at most once. It may have ended since.
  struct Decisions {
    std::vector<LeaseKey> start;
    std::vector<LeaseKey> give_back;
  };

  // A job has arrived.
  void Add(const v1::Job& job, MonotonicTime now);
  // The server has deleted the job, so the next one may start.
  void Pass(LeaseKey lease);
  // The job has ended in another way, whether it ran or not. The rest of its run goes back.
  void Break(LeaseKey lease, MonotonicTime now);
  // What has been decided since the last call.
  Decisions TakeDecisions() { return std::exchange(decisions_, {}); }

  // The queues whose option must be read now. The caller owes one Learn for each.
  std::vector<std::string> TakeQuestions(MonotonicTime now);
  // Takes a queue's group_runs, or the error of reading it. Reports a missing permission once on
  // standard error.
  void Learn(const std::string& name, const absl::StatusOr<bool>& has_runs, MonotonicTime now);

  // How many jobs stand behind another one, in queues that are known to have runs.
  uint64_t followers() const;
  // Whether one of those stands behind this job, which is the first of its line.
  bool HasFollower(LeaseKey lease) const;

 private:
  struct Member {
    LeaseKey lease;
    absl::Duration handed_out;  // since the epoch, by the node's clock
  };
  using Lines = std::map<std::string, std::vector<Member>>;  // by group; none is empty
  struct QueueLines {
    enum class Option : uint8_t { kUnknown, kOn, kOff } option = Option::kUnknown;
    MonotonicTime known_until = {};
    bool is_asked = false;
    bool has_warned = false;
    Lines lines;
    uint64_t behind = 0;              // members that are not the first of their line
    std::vector<LeaseKey> undecided;  // of broken runs: they start if the queue has no runs
  };
  struct Place {
    QueueLines* queue = nullptr;
    Lines::iterator line;
  };
  using GroupKey = std::pair<const QueueLines*, std::string>;

  // Takes a member out of its line, and starts the next one if it was the first.
  void Remove(Place place, LeaseKey lease);
  // For a job of a broken run that is in no line.
  void Reject(QueueLines* queue, LeaseKey lease, MonotonicTime now);

  std::map<std::string, QueueLines> queues_;
  std::map<LeaseKey, Place> places_;
  // When each group's last broken run was handed out. A large run arrives in several messages.
  std::map<GroupKey, absl::Duration> broken_;
  std::deque<GroupKey> broken_order_;
  Decisions decisions_;
};

}  // namespace holdfast

#endif  // HOLDFAST_CLIENT_RUNS_H_
