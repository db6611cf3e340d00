// Notices that a shard has no leader because too few of its voters are reached, and tells it once,
// then rarely, and when it is over.
//
//   leader lost ──▶ an election, a second or two ──▶ leader: nothing is told
//              └──▶ half of the voters or more are away for Options::patience ──▶ kLost ──▶ kBack
//
// Thread-safety: thread-compatible.

#ifndef HOLDFAST_SERVER_CLUSTER_STATUS_QUORUM_WATCH_H_
#define HOLDFAST_SERVER_CLUSTER_STATUS_QUORUM_WATCH_H_

#include <cstddef>
#include <cstdint>
#include <string>
#include <vector>

#include "base/types.h"

namespace holdfast {

class QuorumWatch {
 public:
  static constexpr int64_t kPatienceMicros = 2'000'000;
  static constexpr int64_t kTellAgainMicros = 600'000'000;

  // A shard's replicas as one of them sees them.
  struct View {
    bool has_leader = false;
    size_t voters = 0;
    std::vector<NodeId> unreached;  // of the voters, ascending
  };
  enum class Change : uint8_t { kNone, kLost, kStillLost, kBack };

  // `now_micros`: monotonic, > 0.
  Change Observe(const View& view, int64_t now_micros);

  // Such as "2 of 3 members cannot be reached (nodes 2, 3)"; "": there is a quorum, as far as is
  // known.
  const std::string& loss() const { return loss_; }
  // For how long there has been no quorum; after kBack, for how long there was none.
  int64_t lasted_micros() const { return lasted_micros_; }

 private:
  int64_t since_ = 0;    // 0: a quorum is reached
  int64_t told_at_ = 0;  // 0: it was not told
  int64_t lasted_micros_ = 0;
  std::string loss_;
};

// What a node says of its own view, of shard 0.
struct QuorumReport {
  QuorumWatch::Change change = QuorumWatch::Change::kNone;
  std::string loss;
  int64_t lasted_micros = 0;
  int64_t since_wall_micros = 0;  // when it was lost, since the Unix epoch
};

// For people: "no quorum since 2026-01-02T03:04:05Z: 2 of 3 members cannot be reached (nodes 2,
// 3)".
std::string QuorumText(const QuorumReport& report);

}  // namespace holdfast

#endif  // HOLDFAST_SERVER_CLUSTER_STATUS_QUORUM_WATCH_H_
