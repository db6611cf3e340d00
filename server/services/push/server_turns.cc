#include "server/services/push/server_turns.h"

#include <algorithm>
#include <cstddef>
#include <cstdint>
#include <memory>
#include <string>
#include <string_view>

#include "absl/strings/ascii.h"
#include "absl/synchronization/mutex.h"
#include "base/url.h"

namespace holdfast {
namespace {

constexpr int64_t kColdServerStepMicrosMax = 6'000'000;
constexpr int64_t kServerIdleMicros = 1'000'000;
constexpr int64_t kServerWaiterMicros = 1'000'000;
// Requests that began closer together can arrive in any order.
constexpr int64_t kServerLeadMicros = 100'000;
constexpr int64_t kConcurrentServerMicros = 3'600'000'000;
// Further subscribers wait without a place.
constexpr size_t kServerWaitersMax = 256;

}  // namespace

bool SharedServer::TryBegin(const Asker& asker, int64_t now) {
  const absl::MutexLock lock(&mutex_);
  std::erase_if(waiters_, [now](const Waiter& w) { return now - w.asked > kServerWaiterMicros; });
  if (in_flight_ == 0 && now - progress_ > kServerIdleMicros) step_ = 0;
  const auto own = std::ranges::find(waiters_, asker.id, &Waiter::id);
  if (!asker.never_waits && !HasRoom(asker, static_cast<size_t>(own - waiters_.begin()), now)) {
    if (own != waiters_.end()) {
      own->asked = now;
    } else if (waiters_.size() < kServerWaitersMax) {
      waiters_.push_back({.id = asker.id, .asked = now, .timeout = asker.timeout});
    }
    return false;
  }
  if (own != waiters_.begin() && (asker.never_waits || waiters_.front().timeout < asker.timeout)) {
    waiters_.front().passed = std::min(waiters_.front().passed, now);
  }
  if (own != waiters_.end()) waiters_.erase(own);
  if (in_flight_++ == 0) progress_ = now;
  last_begin_ = now;
  return true;
}

bool SharedServer::HasRoom(const Asker& asker, size_t waiters_ahead, int64_t now) const {
  const auto ahead = static_cast<int64_t>(in_flight_ + waiters_ahead);
  if (ahead == asker.in_flight || now < concurrent_until_) return true;
  const int64_t budget = asker.timeout / 5 * 4;
  // The requests ahead may hang, and have a much longer timeout.
  if (now - std::max(progress_, last_begin_) >= budget) return true;
  // Subscribers with a longer timeout may never leave room for this one.
  const bool is_first = waiters_ahead == 0 && !waiters_.empty();
  if (is_first && waiters_.front().passed <= now - budget) return true;
  const int64_t step =
      step_ > 0 ? step_ : std::min(asker.timeout / 5 * 3, kColdServerStepMicrosMax);
  const int64_t served = in_flight_ == 0 ? 0 : std::clamp<int64_t>(now - progress_, 0, step);
  // Otherwise, a quick path would wait for each job of a slow one, and so never overtake it.
  const int64_t own = step_ == 0 && asker.latency > 0 ? std::min(step, 2 * asker.latency) : step;
  return ahead * step + own - served <= budget;
}

void SharedServer::End(int64_t began, bool is_served, int64_t now) {
  const absl::MutexLock lock(&mutex_);
  --in_flight_;
  if (newest_served_ - began >= kServerLeadMicros)
    concurrent_until_ = now + kConcurrentServerMicros;
  if (is_served) {
    newest_served_ = std::max(newest_served_, began);
    const int64_t step = std::max<int64_t>(now - std::max(began, progress_), 1);
    step_ = step_ == 0 ? step : (step_ + step) / 2;
  }
  progress_ = std::max(progress_, now);
}

std::shared_ptr<SharedServer> SharedServers::Find(std::string_view url) {
  const std::string origin = absl::AsciiStrToLower(SplitUrl(url).origin());
  const absl::MutexLock lock(&mutex_);
  if (servers_.size() >= sweep_at_) {
    std::erase_if(servers_, [](const auto& entry) { return entry.second.expired(); });
    sweep_at_ = 2 * servers_.size() + 1;
  }
  std::weak_ptr<SharedServer>& known = servers_[origin];
  std::shared_ptr<SharedServer> server = known.lock();
  if (server == nullptr) known = server = std::make_shared<SharedServer>();
  return server;
}

}  // namespace holdfast
