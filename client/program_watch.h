// Warns if a worker runs other programs, and systemd would signal them when it stops the service.
//
// A program cannot be attributed to a job, so this watches the whole process: once a second, and
// when it is destroyed. Outside a systemd service, it does nothing.
//
// Bounds: one thread, and one run of systemctl, for which the destructor may wait 2 s.
// Thread-safety: thread-compatible.

#ifndef HOLDFAST_CLIENT_PROGRAM_WATCH_H_
#define HOLDFAST_CLIENT_PROGRAM_WATCH_H_

#include <functional>
#include <future>

#include "client/client_warnings.h"

namespace holdfast {

class ProgramWatch {
 public:
  // `is_busy`: whether a handler is running. It is called on another thread.
  ProgramWatch(ClientWarnings* warnings, const std::function<bool()>& is_busy);
  ~ProgramWatch();

 private:
  std::promise<void> stop_;
  std::future<void> thread_;  // Its destructor joins the thread.
};

}  // namespace holdfast

#endif  // HOLDFAST_CLIENT_PROGRAM_WATCH_H_
