// Counts what one connection makes the node buffer, and finds the client that has stalled with it:
// in the middle of a body, or with replies that it does not read.
//
// A client may leave replies unread for any time, as one does that reserves jobs ahead. It is
// disconnected only if the unread replies of all such clients exceed their limit.
//
// Thread-safety: loop-bound with its session. Ownership: the budgets outlive it.

#ifndef HOLDFAST_SERVER_FRONTEND_BEANSTALK_BUFFER_WATCH_H_
#define HOLDFAST_SERVER_FRONTEND_BEANSTALK_BUFFER_WATCH_H_

#include <cstdint>
#include <utility>

#include "server/net/byte_budget.h"

namespace holdfast::beanstalk {

struct BufferLimits {
  // For the bodies that are arriving on all connections, and as much again for unread replies.
  uint64_t bytes_max = 128 << 20;
  int64_t look_every_micros = 2'000'000;
  int silent_looks_max = 30;  // for a body that has begun
};

// What all connections share.
struct BufferBudgets {
  explicit BufferBudgets(const BufferLimits& given)
      : limits(given), bodies(given.bytes_max), replies(given.bytes_max) {}

  const BufferLimits limits;
  ByteBudget bodies;
  ByteBudget replies;
};

class BufferWatch {
 public:
  enum class Verdict : uint8_t { kIdle, kLookAgain, kBodyStalled, kRepliesUnread };
  struct State {
    bool awaits_body = false;  // a part of it has come
    uint64_t unsent = 0;
    uint64_t sent_ever = 0;
  };

  explicit BufferWatch(BufferBudgets* budgets)
      : silent_looks_max_(budgets->limits.silent_looks_max),
        bodies_(&budgets->bodies),
        replies_(&budgets->replies) {}

  // Input was taken, and `bytes` of bodies are kept now. False: there is no room for them.
  bool CountBodies(uint64_t bytes) {
    silent_looks_ = 0;
    return bodies_.Set(bytes);
  }
  // True if the caller is to call Look after look_every_micros; false if that is planned already.
  bool PlanLook() { return !std::exchange(look_planned_, true); }
  Verdict Look(const State& state) {
    look_planned_ = false;
    const bool reads = std::exchange(sent_ever_, state.sent_ever) != state.sent_ever;
    if (!replies_.Set(reads ? 0 : state.unsent)) return Verdict::kRepliesUnread;
    if (state.awaits_body && ++silent_looks_ > silent_looks_max_) return Verdict::kBodyStalled;
    return state.awaits_body || state.unsent > 0 ? Verdict::kLookAgain : Verdict::kIdle;
  }
  // The connection has closed.
  void Leave() {
    bodies_.Set(0);
    replies_.Set(0);
  }

 private:
  const int silent_looks_max_;
  int silent_looks_ = 0;
  bool look_planned_ = false;
  uint64_t sent_ever_ = 0;  // at the last look
  ByteBudget::Share bodies_;
  ByteBudget::Share replies_;
};

}  // namespace holdfast::beanstalk

#endif  // HOLDFAST_SERVER_FRONTEND_BEANSTALK_BUFFER_WATCH_H_
