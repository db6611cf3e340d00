#include "cli/process_group.h"

#include <signal.h>

#include <cerrno>
#include <filesystem>
#include <fstream>
#include <sstream>
#include <system_error>

#include "absl/strings/ascii.h"

namespace holdfast {

void ProcessGroup::Signal(int number) const { kill(-id_, number); }

bool ProcessGroup::IsRunning() {
  if (kill(-id_, 0) != 0 && errno == ESRCH) return false;
  if (!last_member_.empty() && IsRunningMember(last_member_)) return true;
  std::error_code error;
  if (!std::filesystem::exists("/proc/self", error)) return true;
  for (std::filesystem::directory_iterator entry("/proc", error), end; !error && entry != end;
       entry.increment(error)) {
    if (!absl::ascii_isdigit(entry->path().filename().native().front())) continue;
    last_member_ = entry->path();
    if (IsRunningMember(last_member_)) return true;
  }
  return static_cast<bool>(error);
}

bool ProcessGroup::IsRunningMember(const std::string& folder) const {
  // The file begins with "PID (NAME) STATE PARENT GROUP", and NAME may contain any character.
  std::string stat;
  std::getline(std::ifstream(folder + "/stat"), stat, '\0');
  std::istringstream fields(stat.substr(stat.rfind(')') + 1));
  char state = 0;
  pid_t parent = 0;
  pid_t group = 0;
  return fields >> state >> parent >> group && group == id_ && state != 'Z';
}

}  // namespace holdfast
