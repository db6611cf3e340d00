#include "server/daemon/stop_limit.h"

#include <spdlog/spdlog.h>
#include <unistd.h>

#include <utility>

namespace holdfast {

StopLimit::StopLimit(absl::Duration limit, std::string why)
    : thread_([this, limit, why = std::move(why)] {
        if (stopped_.WaitForNotificationWithTimeout(limit)) return;
        spdlog::critical(
            "holdfast did not stop within {} s, because it is still waiting for {}. It exits as in "
            "a crash, which loses nothing acknowledged",
            absl::ToDoubleSeconds(limit), what_.load(std::memory_order_relaxed));
        if (!why.empty()) spdlog::critical("holdfast exits: {}", why);
        _exit(1);
      }) {}

StopLimit::~StopLimit() {
  stopped_.Notify();
  thread_.join();
}

}  // namespace holdfast
