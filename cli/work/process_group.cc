#include "cli/work/process_group.h"

#include <signal.h>

#include <algorithm>
#include <cerrno>
#include <cstdlib>
#include <filesystem>
#include <fstream>
#include <sstream>
#include <system_error>

#include "absl/strings/ascii.h"

namespace holdfast {

bool HasSigtermIn(pid_t pid, const std::string& set) {
  std::string status;
  std::getline(std::ifstream("/proc/" + std::to_string(pid) + "/status"), status, '\0');
  const std::string key = "\n" + set + ":";
  const size_t at = status.find(key);
  if (at == std::string::npos) return false;
  return (std::strtoull(&status[at + key.size()], nullptr, 16) & (1U << (SIGTERM - 1))) != 0;
}

void ProcessGroup::Signal(int number) const { kill(-id_, number); }

bool ProcessGroup::IsRunning() {
  if (kill(-id_, 0) != 0 && errno == ESRCH) return false;
  if (!last_member_.empty() && MemberAt(last_member_) == Found::kRunning) return true;
  // A scan misses hidden members, and the child of one that forks and exits meanwhile.
  if (Scan() != Found::kZombies) return true;
  return Scan() != Found::kZombies;
}

ProcessGroup::Found ProcessGroup::Scan() {
  Found found = Found::kNothing;
  std::error_code error;
  for (std::filesystem::directory_iterator entry("/proc", error), end;
       !error && entry != end && found != Found::kRunning; entry.increment(error)) {
    if (!absl::ascii_isdigit(entry->path().filename().native().front())) continue;
    last_member_ = entry->path();
    found = std::max(found, MemberAt(last_member_));
  }
  return found;
}

ProcessGroup::Found ProcessGroup::MemberAt(const std::string& folder) const {
  // The file begins with "PID (NAME) STATE PARENT GROUP", and NAME may contain any character.
  std::string stat;
  std::getline(std::ifstream(folder + "/stat"), stat, '\0');
  std::istringstream fields(stat.substr(stat.rfind(')') + 1));
  char state = 0;
  pid_t parent = 0;
  pid_t group = 0;
  if (!(fields >> state >> parent >> group) || group != id_) return Found::kNothing;
  return state == 'Z' ? Found::kZombies : Found::kRunning;
}

}  // namespace holdfast
