#include "server/services/metrics/process_metrics.h"

#include <sys/resource.h>
#include <unistd.h>

#include <cstdint>
#include <ctime>
#include <filesystem>
#include <fstream>
#include <system_error>

namespace holdfast {

void WriteProcessMetrics(MetricsText* text) {
  if (timespec cpu = {}; clock_gettime(CLOCK_PROCESS_CPUTIME_ID, &cpu) == 0) {
    text->Counter("process_cpu_seconds_total", "User and system CPU time.")
        .Micros(cpu.tv_sec * 1'000'000 + cpu.tv_nsec / 1000);
  }
  uint64_t virtual_pages = 0;
  uint64_t resident_pages = 0;
  if (std::ifstream statm("/proc/self/statm"); statm >> virtual_pages >> resident_pages) {
    text->Gauge("process_resident_memory_bytes", "Resident memory.")
        .Value(resident_pages * static_cast<uint64_t>(getpagesize()));
  }
  std::error_code error;
  uint64_t open = 0;
  for (std::filesystem::directory_iterator file("/proc/self/fd", error), end; !error && file != end;
       file.increment(error)) {
    ++open;
  }
  if (!error) text->Gauge("process_open_fds", "Open file descriptors.").Value(open);
  if (rlimit limit = {}; getrlimit(RLIMIT_NOFILE, &limit) == 0) {
    text->Gauge("process_max_fds", "Limit on open file descriptors.").Value(limit.rlim_cur);
  }
}

}  // namespace holdfast
