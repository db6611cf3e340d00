#include "server/daemon/exhaustion.h"

#include <poll.h>
#include <pthread.h>
#include <signal.h>
#include <unistd.h>

#include <atomic>
#include <cerrno>
#include <cstdio>
#include <cstring>
#include <ctime>
#include <initializer_list>
#include <new>

#include "absl/base/config.h"
#include "absl/time/civil_time.h"

namespace holdfast {
namespace {

#if defined(ABSL_HAVE_ADDRESS_SANITIZER) || defined(ABSL_HAVE_THREAD_SANITIZER)
constexpr bool kSanitizerHandlesFaults = true;
#else
constexpr bool kSanitizerHandlesFaults = false;
#endif

std::atomic<bool> exits_on_exhaustion = false;
std::atomic<bool> logs_exhaustion_as_json = false;

// Bypasses the logger, which allocates, and whose lock this thread may hold.
[[noreturn]] void ExitExhausted(const char* why, const char* note = "") {
  static std::atomic<bool> is_exiting = false;
  if (is_exiting.exchange(true)) {
    const timespec wait = {.tv_sec = 5, .tv_nsec = 0};
    nanosleep(&wait, nullptr);  // for the thread that writes the message
    _exit(1);
  }
  const absl::CivilSecond now = absl::CivilSecond(1970) + std::time(nullptr);
  const bool is_json = logs_exhaustion_as_json;
  char line[1024];
  std::snprintf(line, sizeof(line), "%s%04d-%02d-%02dT%02d:%02d:%02d.000%sholdfast exits: %s%s%s\n",
                is_json ? R"({"time":")" : "", static_cast<int>(now.year()), now.month(), now.day(),
                now.hour(), now.minute(), now.second(),
                is_json ? R"(Z","level":"critical","message":")" : "+00:00 critical ", why, note,
                is_json ? "\"}" : "");
  if (pollfd room = {STDERR_FILENO, POLLOUT, 0}; poll(&room, 1, 1000) != 0) {
    [[maybe_unused]] const ssize_t written = write(STDERR_FILENO, line, std::strlen(line));
  }
  _exit(1);
}

[[noreturn]] void ExitWithoutMemory(const char* note) {
  ExitExhausted(
      "it cannot get more memory. Raise its limits (ulimit -v and -d, LimitAS), free memory on "
      "this machine, or lower --memory",
      note);
}

// After a failed malloc, C libraries abort or use the null pointer. errno may be older than
// the fault, so the message names the signal.
void ExplainFatalSignal(int number) {
  if (errno == ENOMEM) {
    ExitWithoutMemory(number == SIGABRT ? " (SIGABRT after ENOMEM)" : " (SIGSEGV after ENOMEM)");
  }
  signal(number, SIG_DFL);
  raise(number);
}

}  // namespace

void ExitOnExhaustion(std::string_view log_format) {
  logs_exhaustion_as_json = log_format == "json";
  exits_on_exhaustion = true;
  std::set_new_handler([] { ExitWithoutMemory(""); });
  if (kSanitizerHandlesFaults) return;
  for (const int number : {SIGABRT, SIGSEGV}) signal(number, ExplainFatalSignal);
}

}  // namespace holdfast

// The linker's --wrap (see BUILD) sends every call of pthread_create to the second function, and
// resolves the first to glibc's or a sanitizer's. A call from a shared library would bypass it.
extern "C" int RealCreateThread(pthread_t* thread, const pthread_attr_t* attributes,
                                void* (*run)(void*), void* argument) asm("__real_pthread_create");
extern "C" int CreateThreadOrExit(pthread_t* thread, const pthread_attr_t* attributes,
                                  void* (*run)(void*), void* argument) asm("__wrap_pthread_create");

[[gnu::used]] int CreateThreadOrExit(pthread_t* thread, const pthread_attr_t* attributes,
                                     void* (*run)(void*), void* argument) {
  const int error = RealCreateThread(thread, attributes, run, argument);
  if (error == EAGAIN && holdfast::exits_on_exhaustion) {
    holdfast::ExitExhausted(
        "it cannot start a thread. Raise its limit on threads (ulimit -u, TasksMax, pids.max), or "
        "on the memory for their stacks (ulimit -v and -d, LimitAS)");
  }
  return error;
}
