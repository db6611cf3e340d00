// The ways in which a command names its request, so that a repeat is not executed again.
//
// Pure.

#ifndef HOLDFAST_QUEUE_MODEL_REQUEST_IDS_H_
#define HOLDFAST_QUEUE_MODEL_REQUEST_IDS_H_

#include <cstdint>

#include "base/types.h"

namespace holdfast {

inline constexpr LogDuration kRequestLifetimeMax = LogDuration::Seconds(300);
inline constexpr LogDuration kSeriesLifetimeMax = LogDuration::Seconds(int64_t{30} * 86'400);

// A client sends one request at a time in a slot, each with a higher number. One row remembers the
// slot's highest number and its answer, and lower numbers are refused with kOutcomeForgotten.
struct RequestSlot {
  uint64_t digest_high = 0;  // of the slot's name; not 0
  uint64_t digest_low = 0;
  uint64_t number = 0;  // 0: no slot

  bool operator==(const RequestSlot&) const = default;
};

// Makes a repeated request answer what the first one answered, without doing it again.
// At most one of the two ways is used.
struct RequestIdentity {
  // A session's request: `sequence` rises by one with each new request; outcomes of requests up
  // to and including `floor` will not be asked for again.
  SessionId session;
  uint64_t sequence = 0;
  uint64_t floor = 0;
  // A bare request id, as a 128-bit digest made by the frontend; remembered for `lifetime` of log
  // time from its first execution. Both 0: none. With a `sequence`, the id names a series: only its
  // highest number is remembered, and lower ones are refused with kOutcomeForgotten.
  uint64_t digest_high = 0;
  uint64_t digest_low = 0;
  // At most kRequestLifetimeMax. In a series, and from kLevelOfGuards on, kSeriesLifetimeMax.
  LogDuration lifetime = kRequestLifetimeMax;
  // Only with a digest, and not in a series. The digest then finds an execution that was logged
  // without the slot, below kLevelOfRequestSlots.
  RequestSlot slot = {};

  bool has_session() const { return session != SessionId(); }
  bool has_digest() const { return (digest_high | digest_low) != 0; }
  bool in_slot() const { return slot.number != 0; }
  bool in_series() const { return sequence != 0 && has_digest() && !has_session(); }
};

}  // namespace holdfast

#endif  // HOLDFAST_QUEUE_MODEL_REQUEST_IDS_H_
