// Limits how many connections all listeners of this process have open together.
//
// A connection takes a place when it is accepted. Its owner returns the place once the socket is
// closed.
//
// Bounds: `max` places.
// Thread-safety: thread-safe.

#ifndef HOLDFAST_SERVER_NET_CONNECTION_LIMIT_H_
#define HOLDFAST_SERVER_NET_CONNECTION_LIMIT_H_

#include <cstdint>
#include <memory>
#include <string>
#include <utility>

#include "absl/base/thread_annotations.h"
#include "absl/synchronization/mutex.h"

namespace holdfast {

class ConnectionLimit {
 public:
  // `set_by`: what an operator can change to have another limit, for messages.
  ConnectionLimit(uint32_t max, std::string set_by) : max_(max), set_by_(std::move(set_by)) {}
  ConnectionLimit(const ConnectionLimit&) = delete;
  ConnectionLimit& operator=(const ConnectionLimit&) = delete;

  // Returns a lower limit for one listener, whose connections also count here. It lives as long as
  // this one. `name` continues "N of them". REQUIRES: called at most once.
  ConnectionLimit* MakePart(uint32_t max, std::string name);

  // False: all places are taken.
  bool Take() ABSL_LOCKS_EXCLUDED(mutex_);
  // Gives a place back. REQUIRES: the connection had taken one, and is closed.
  void Return() ABSL_LOCKS_EXCLUDED(mutex_);
  // The places in use.
  uint32_t CountOpen() ABSL_LOCKS_EXCLUDED(mutex_);

  // "at most 100 connections (--max-connections)"
  std::string Text() const;

 private:
  const uint32_t max_;
  const std::string set_by_;
  ConnectionLimit* whole_ = nullptr;  // if this is a part
  std::unique_ptr<ConnectionLimit> part_;
  mutable absl::Mutex mutex_;
  uint32_t taken_ ABSL_GUARDED_BY(mutex_) = 0;
};

}  // namespace holdfast

#endif  // HOLDFAST_SERVER_NET_CONNECTION_LIMIT_H_
