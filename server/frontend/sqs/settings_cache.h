// The settings of queues as this node last read them.
//
// An entry may be stale. So a command that depends on it must require its revision, and no request
// may be refused because of it without reading the queue again.
//
// Bounds: kQueuesMax. A full cache starts over. Thread-safety: thread-safe.

#ifndef HOLDFAST_SERVER_FRONTEND_SQS_SETTINGS_CACHE_H_
#define HOLDFAST_SERVER_FRONTEND_SQS_SETTINGS_CACHE_H_

#include <cstddef>
#include <optional>
#include <string>

#include "absl/base/thread_annotations.h"
#include "absl/container/flat_hash_map.h"
#include "absl/synchronization/mutex.h"
#include "server/frontend/sqs/queue_attributes.h"

namespace holdfast::sqs {

class SettingsCache {
 public:
  static constexpr size_t kQueuesMax = 25'000;

  std::optional<QueueSettings> Find(const std::string& queue) const {
    absl::MutexLock lock(&mutex_);
    const auto found = settings_.find(queue);
    if (found == settings_.end()) return std::nullopt;
    return found->second;
  }

  void Put(const std::string& queue, const QueueSettings& settings) {
    absl::MutexLock lock(&mutex_);
    if (settings_.size() >= kQueuesMax && !settings_.contains(queue)) settings_.clear();
    settings_[queue] = settings;
  }

  void Forget(const std::string& queue) {
    absl::MutexLock lock(&mutex_);
    settings_.erase(queue);
  }

 private:
  mutable absl::Mutex mutex_;
  absl::flat_hash_map<std::string, QueueSettings> settings_ ABSL_GUARDED_BY(mutex_);
};

}  // namespace holdfast::sqs

#endif  // HOLDFAST_SERVER_FRONTEND_SQS_SETTINGS_CACHE_H_
