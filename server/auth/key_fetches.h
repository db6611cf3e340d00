// Decides when to fetch the provider's keys: at intervals, after a failure, and when a JWT names an
// unknown key. The caller does the fetching.
//
// Bounds: one fetch at a time. Clients cannot cause more than one in kPause. It remembers
// kKeyIdsMax unknown key ids.
// Thread-safety: thread-safe.

#ifndef HOLDFAST_SERVER_AUTH_KEY_FETCHES_H_
#define HOLDFAST_SERVER_AUTH_KEY_FETCHES_H_

#include <cstddef>
#include <cstdint>
#include <string>
#include <unordered_map>

#include "absl/base/thread_annotations.h"
#include "absl/status/status.h"
#include "absl/synchronization/mutex.h"
#include "absl/time/time.h"
#include "base/monotonic_time.h"

namespace holdfast::auth {

class KeyFetches {
 public:
  static constexpr absl::Duration kPause = absl::Seconds(5);
  static constexpr size_t kKeyIdsMax = 1000;

  explicit KeyFetches(absl::Duration interval) : interval_(interval) {}

  // True: fetch the keys now, and then call End.
  bool BeginIfDue(MonotonicTime now);
  void End(const absl::Status& result);
  uint64_t ended() const;

  // Asks for an early fetch. Returns true while the key may be a new one: no fetch that began after
  // the first request for it has succeeded.
  bool AskFor(const std::string& key_id);

 private:
  const absl::Duration interval_;
  mutable absl::Mutex mutex_;
  // Fetches are numbered from 1.
  uint64_t begun_ ABSL_GUARDED_BY(mutex_) = 0;
  uint64_t ended_ ABSL_GUARDED_BY(mutex_) = 0;
  uint64_t last_success_ ABSL_GUARDED_BY(mutex_) = 0;
  MonotonicTime last_begin_ ABSL_GUARDED_BY(mutex_);
  bool is_wanted_ ABSL_GUARDED_BY(mutex_) = false;
  // By the digest of a key id: the first fetch that would have the key.
  std::unordered_map<std::string, uint64_t> awaited_ ABSL_GUARDED_BY(mutex_);
};

}  // namespace holdfast::auth

#endif  // HOLDFAST_SERVER_AUTH_KEY_FETCHES_H_
