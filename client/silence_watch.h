// Finds out whether the node of a quiet stream is frozen, rather than idle or slow.
//
//   1 s without a message ──▶ probe the node ──it responds──▶ as if a message had come
//                                 │ 0.25 s
//                                 ▼
//                           probe another node ──it responds quickly──▶ frozen, 0.5 s later
//
// A probe needs neither a disk nor a quorum. If all nodes are slow, none responds quickly.
//
// Bounds: two probes in flight.
// Thread-safety: thread-compatible. It must be destroyed like a BackgroundCall.

#ifndef HOLDFAST_CLIENT_SILENCE_WATCH_H_
#define HOLDFAST_CLIENT_SILENCE_WATCH_H_

#include <cstddef>
#include <memory>

#include "absl/time/time.h"
#include "base/monotonic_time.h"
#include "client/background_call.h"
#include "client/nodes.h"
#include "proto/holdfast/v1/admin.pb.h"

namespace holdfast {

class SilenceWatch {
 public:
  // Call it several times a second, with the time of the stream's last message. It does not block.
  // After true, `nodes` uses the node that has responded.
  bool IsFrozen(const Node& node, MonotonicTime heard, Nodes* nodes);
  // False while a probe is in flight.
  bool is_idle() const;

 private:
  using Probe = BackgroundCall<v1::NodeInfo>;

  static std::unique_ptr<Probe> StartProbe(const Node& node, absl::Duration timeout);
  // True: another node has responded quickly. Otherwise it probes the next one, if that is due.
  bool HasWitness(const Node& node, MonotonicTime now, Nodes* nodes);

  std::unique_ptr<Probe> own_;  // of the stream's node
  MonotonicTime own_sent_;
  MonotonicTime responded_;
  std::unique_ptr<Probe> other_;
  MonotonicTime other_sent_;
  Node* other_node_ = nullptr;
  size_t others_probed_ = 0;  // during this silence
};

}  // namespace holdfast

#endif  // HOLDFAST_CLIENT_SILENCE_WATCH_H_
