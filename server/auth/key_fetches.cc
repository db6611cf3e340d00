#include "server/auth/key_fetches.h"

#include <algorithm>

#include "server/auth/secret.h"

namespace holdfast::auth {

bool KeyFetches::BeginIfDue(MonotonicTime now) {
  absl::MutexLock lock(&mutex_);
  const absl::Duration pause = is_wanted_ ? std::min(kPause, interval_) : interval_;
  if (begun_ > ended_ || (begun_ > 0 && now < last_begin_ + pause)) return false;
  ++begun_;
  last_begin_ = now;
  is_wanted_ = false;
  return true;
}

void KeyFetches::End(const absl::Status& result) {
  absl::MutexLock lock(&mutex_);
  ++ended_;
  if (result.ok()) {
    last_success_ = ended_;
  } else {
    is_wanted_ = true;
  }
}

uint64_t KeyFetches::ended() const {
  absl::MutexLock lock(&mutex_);
  return ended_;
}

bool KeyFetches::AskFor(const std::string& key_id) {
  const std::string digest = DigestOf(key_id);
  absl::MutexLock lock(&mutex_);
  is_wanted_ = true;
  if (awaited_.size() >= kKeyIdsMax) awaited_.clear();
  return last_success_ < awaited_.try_emplace(digest, begun_ + 1).first->second;
}

}  // namespace holdfast::auth
