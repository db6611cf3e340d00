// The clients' calls in flight. It ends those of a node that crashes, and judges:
//
//   no call fails in calm   nor takes a second longer than it may wait, whatever the operator does
//
// Thread-safety: thread-compatible. Ownership: the cluster outlives it.

#ifndef HOLDFAST_TESTS_SIM_SCALE_CALLS_H_
#define HOLDFAST_TESTS_SIM_SCALE_CALLS_H_

#include <cstdint>
#include <functional>
#include <map>

#include "absl/status/status.h"
#include "base/types.h"
#include "tests/sim/scale/cluster.h"

namespace holdfast::sim::scale {

class Calls {
 public:
  struct Call {
    NodeId node = {};
    const char* what = "";
    int64_t wait = 0;                         // that it asks for
    std::function<void()> on_lost = nullptr;  // its node has ended, or it has failed
    bool may_fail = false;  // once it has waited, because it names a stopped shard
    int64_t began = 0;
  };

  explicit Calls(Cluster* cluster) : cluster_(cluster) {}

  // Returns its number.
  uint64_t Begin(Call call);
  // False: it has failed, and `on_lost` will run after a pause.
  bool End(uint64_t number, const absl::Status& status);
  bool IsOpen(uint64_t number) const { return calls_.contains(number); }
  void OnExit(NodeId node);
  // nullptr: none is in flight.
  const Call* Oldest() const { return calls_.empty() ? nullptr : &calls_.begin()->second; }

 private:
  void Lose(Call call);

  Cluster* const cluster_;
  std::map<uint64_t, Call> calls_;
  uint64_t numbers_ = 0;
};

}  // namespace holdfast::sim::scale

#endif  // HOLDFAST_TESTS_SIM_SCALE_CALLS_H_
