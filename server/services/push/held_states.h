// Two parts of a HeldJob's state that others read, but only the job changes.

#ifndef HOLDFAST_SERVER_SERVICES_PUSH_HELD_STATES_H_
#define HOLDFAST_SERVER_SERVICES_PUSH_HELD_STATES_H_

#include <algorithm>
#include <cstdint>

#include "queue/model/command.h"

namespace holdfast {

// How far the pusher has let go of a job. Each stage includes the earlier ones.
class HeldStage {
 public:
  void Close() { stage_ = std::max(stage_, Stage::kClosed); }
  void LoseLease() { stage_ = std::max(stage_, Stage::kLeaseLost); }
  void Abandon() { stage_ = Stage::kAbandoned; }

  bool is_closed() const { return stage_ >= Stage::kClosed; }
  bool has_lease() const { return stage_ < Stage::kLeaseLost; }
  bool is_abandoned() const { return stage_ == Stage::kAbandoned; }

 private:
  enum class Stage : uint8_t { kOpen, kClosed, kLeaseLost, kAbandoned };

  Stage stage_ = Stage::kOpen;
};

// A job's place in a chain (copy_order.h).
struct CopyTurn {
  bool is_given = false;
  bool follows = false;    // its revision depends on the entry of the job before it
  bool is_passed = false;  // its entry in flight names the next job
  LeaseRef next = {};
};

}  // namespace holdfast

#endif  // HOLDFAST_SERVER_SERVICES_PUSH_HELD_STATES_H_
