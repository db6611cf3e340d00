#include "server/daemon/serve_signals.h"

#include <poll.h>
#include <signal.h>
#include <spdlog/spdlog.h>
#include <sys/eventfd.h>
#include <sys/signalfd.h>
#include <unistd.h>

#include <cstdint>
#include <initializer_list>
#include <utility>

#include "base/check.h"

namespace holdfast {
namespace {

// REQUIRES: the signals are blocked.
int OpenSignals(std::initializer_list<int> numbers) {
  sigset_t signals;
  sigemptyset(&signals);
  for (const int number : numbers) sigaddset(&signals, number);
  CHECK_EQ(pthread_sigmask(SIG_BLOCK, &signals, nullptr), 0);
  const int fd = signalfd(-1, &signals, SFD_CLOEXEC);
  CHECK_GE(fd, 0);
  return fd;
}

int OpenStopEvent() {
  const int fd = eventfd(0, EFD_CLOEXEC);
  CHECK_GE(fd, 0);
  return fd;
}

void RaiseStopEvent(int event) {
  const uint64_t one = 1;
  CHECK_EQ(write(event, &one, sizeof(one)), static_cast<ssize_t>(sizeof(one)));
}

}  // namespace

StopReasons::StopReasons()
    : signals_(OpenSignals({SIGTERM, SIGINT, SIGUSR1, SIGHUP})), wake_(OpenStopEvent()) {
  signal(SIGPIPE, SIG_IGN);
}

StopReasons::~StopReasons() {
  close(signals_);
  close(wake_);
}

void StopReasons::Fail(const absl::Status& status) {
  {
    absl::MutexLock lock(&mutex_);
    if (!failure_.ok()) return;
    failure_ = status;
  }
  spdlog::critical("this node cannot continue: {}",
                   status.ToString(absl::StatusToStringMode::kWithNoExtraData));
  RaiseStopEvent(wake_);
}

absl::Status StopReasons::failure() const {
  absl::MutexLock lock(&mutex_);
  return failure_;
}

void StopReasons::Post(std::function<void()> task) {
  {
    absl::MutexLock lock(&mutex_);
    tasks_.push_back(std::move(task));
  }
  RaiseStopEvent(wake_);
}

bool StopReasons::TakeSignal(const std::function<void()>& on_drain) {
  signalfd_siginfo signal = {};
  CHECK_EQ(read(signals_, &signal, sizeof(signal)), static_cast<ssize_t>(sizeof(signal)));
  switch (signal.ssi_signo) {
    case SIGUSR1:
      if (on_drain) on_drain();
      return false;
    case SIGHUP:
      if (reload_ && reload_()) return false;
      spdlog::warn("ignored SIGHUP: this node has neither certificates nor a configuration file");
      return false;
    default:
      return true;
  }
}

absl::Status StopReasons::Wait(const std::function<void()>& on_drain) {
  pollfd fds[] = {{signals_, POLLIN, 0}, {wake_, POLLIN, 0}};
  for (;;) {
    if (poll(fds, 2, -1) < 0) continue;
    if (fds[1].revents != 0) {
      uint64_t count = 0;
      CHECK_EQ(read(wake_, &count, sizeof(count)), static_cast<ssize_t>(sizeof(count)));
      std::vector<std::function<void()>> tasks;
      {
        absl::MutexLock lock(&mutex_);
        if (!failure_.ok()) return failure_;
        tasks = std::exchange(tasks_, {});
      }
      for (const auto& task : tasks) task();
    }
    if (fds[0].revents != 0 && TakeSignal(on_drain)) return failure();
  }
}

bool StopReasons::WaitFor(absl::Duration at_most) {
  pollfd fd = {signals_, POLLIN, 0};
  if (poll(&fd, 1, static_cast<int>(absl::ToInt64Milliseconds(at_most))) <= 0) return false;
  return TakeSignal(nullptr);
}

StopWhileStarting::StopWhileStarting()
    : started_(OpenStopEvent()), thread_([this] {
        const int signals = OpenSignals({SIGTERM, SIGINT});
        pollfd fds[] = {{signals, POLLIN, 0}, {started_, POLLIN, 0}};
        while (poll(fds, 2, -1) < 0) continue;
        if (fds[1].revents == 0) {
          spdlog::info("stopped: asked to stop before the node started");
          spdlog::default_logger()->flush();
          _exit(0);
        }
        close(signals);
      }) {}

StopWhileStarting::~StopWhileStarting() {
  RaiseStopEvent(started_);
  thread_.join();
  close(started_);
}

}  // namespace holdfast
