#include "server/config/cgroup_limits.h"

#include <algorithm>
#include <cstddef>
#include <utility>
#include <vector>

#include "absl/status/statusor.h"
#include "absl/strings/match.h"
#include "absl/strings/numbers.h"
#include "absl/strings/str_cat.h"
#include "absl/strings/str_replace.h"
#include "absl/strings/str_split.h"
#include "base/input_file.h"

namespace holdfast {
namespace {

// For no limit, version 1 shows a number near 2^63 or -1, and version 2 shows "max".
constexpr uint64_t kNoCgroupLimit = uint64_t{1} << 60;
constexpr size_t kKernelFileBytesMax = 16 << 20;

std::vector<std::string> LinesOfKernelFile(const std::string& path) {
  absl::StatusOr<InputFile> file = InputFile::Open(path);
  if (!file.ok()) return {};
  const std::string text = file->ReadAll(kKernelFileBytesMax).value_or("");
  return absl::StrSplit(text, '\n', absl::SkipEmpty());
}

// The number after `key` at the start of a line.
uint64_t CgroupLimitIn(const std::string& path, absl::string_view key = "") {
  for (const std::string& line : LinesOfKernelFile(path)) {
    uint64_t bytes = 0;
    if (absl::StartsWith(line, key) && absl::SimpleAtoi(line.substr(key.size()), &bytes)) {
      return bytes;
    }
  }
  return kNoCgroupLimit;
}

uint64_t MemoryLimitOfVersion1(const std::string& folder) {
  // The second also covers the ancestors that a container cannot see.
  return std::min(CgroupLimitIn(folder + "/memory.limit_in_bytes"),
                  CgroupLimitIn(folder + "/memory.stat", "hierarchical_memory_limit "));
}

uint64_t MemoryLimitOfVersion2(const std::string& folder) {
  // Above memory.high, the kernel all but stops the process.
  return std::min(CgroupLimitIn(folder + "/memory.max"), CgroupLimitIn(folder + "/memory.high"));
}

struct CpuQuota {
  uint64_t micros = 0;
  uint64_t period_micros = 0;

  uint64_t Cores() const {
    const auto [low, high] = std::minmax(micros, period_micros);
    return low == 0 || high >= kNoCgroupLimit ? kNoCgroupLimit : (micros - 1) / period_micros + 1;
  }
};

uint64_t CoreLimitOfVersion1(const std::string& folder) {
  const CpuQuota quota = {.micros = CgroupLimitIn(folder + "/cpu.cfs_quota_us"),
                          .period_micros = CgroupLimitIn(folder + "/cpu.cfs_period_us")};
  return quota.Cores();
}

uint64_t CoreLimitOfVersion2(const std::string& folder) {
  for (const std::string& line : LinesOfKernelFile(folder + "/cpu.max")) {
    const std::pair<std::string, std::string> words = absl::StrSplit(line, ' ');
    CpuQuota quota;
    if (absl::SimpleAtoi(words.first, &quota.micros) &&
        absl::SimpleAtoi(words.second, &quota.period_micros)) {
      return quota.Cores();
    }
  }
  return kNoCgroupLimit;
}

struct CgroupController {
  const char* name;
  // The limit of one group.
  uint64_t (*limit_of_version_1)(const std::string& folder);
  uint64_t (*limit_of_version_2)(const std::string& folder);

  bool IsIn(const std::string& list) const {
    return absl::StrContains(absl::StrCat(",", list, ","), absl::StrCat(",", name, ","));
  }
};

struct CgroupMount {
  bool is_version_2 = false;
  std::string group;  // the one that `folder` shows
  std::string folder;
};

// A line is: ID PARENT DEVICE GROUP FOLDER OPTIONS... - TYPE SOURCE CONTROLLERS
std::vector<CgroupMount> CgroupMountsOf(const CgroupController& controller,
                                        const std::string& root) {
  const auto unescaped = [](const std::string& path) {
    return absl::StrReplaceAll(path, {{"\\040", " "}, {"\\011", "\t"}, {"\\134", "\\"}});
  };
  std::vector<CgroupMount> mounts;
  for (const std::string& line : LinesOfKernelFile(root + "/proc/self/mountinfo")) {
    const std::vector<std::string> words = absl::StrSplit(line, ' ');
    if (words.size() < 10) continue;
    const std::string& type = words[words.size() - 3];
    if (type == "cgroup2" || (type == "cgroup" && controller.IsIn(words.back()))) {
      mounts.push_back({type == "cgroup2", unescaped(words[3]), root + unescaped(words[4])});
    }
  }
  return mounts;
}

uint64_t LowestCgroupLimit(const CgroupController& controller, const CgroupMount& mount,
                           const std::string& group) {
  const std::string top = mount.group == "/" ? "" : mount.group;
  const std::string path = group + "/";
  if (!path.starts_with(top + "/") || absl::StrContains(path, "/../")) return kNoCgroupLimit;
  uint64_t lowest = kNoCgroupLimit;
  for (size_t end = top.size(); end != std::string::npos; end = path.find('/', end + 1)) {
    const std::string folder = mount.folder + path.substr(top.size(), end - top.size());
    lowest = std::min(lowest, mount.is_version_2 ? controller.limit_of_version_2(folder)
                                                 : controller.limit_of_version_1(folder));
  }
  return lowest;
}

uint64_t CgroupLimitOf(const CgroupController& controller, const std::string& root) {
  const std::vector<CgroupMount> mounts = CgroupMountsOf(controller, root);
  uint64_t lowest = kNoCgroupLimit;
  for (const std::string& line : LinesOfKernelFile(root + "/proc/self/cgroup")) {
    // ID:CONTROLLERS:GROUP
    const std::vector<std::string> parts = absl::StrSplit(line, absl::MaxSplits(':', 2));
    if (parts.size() != 3) continue;
    for (const CgroupMount& mount : mounts) {
      if (mount.is_version_2 ? parts[1].empty() : controller.IsIn(parts[1])) {
        lowest = std::min(lowest, LowestCgroupLimit(controller, mount, parts[2]));
      }
    }
  }
  return lowest == kNoCgroupLimit ? 0 : lowest;
}

}  // namespace

uint64_t CgroupMemoryBytes(const std::string& root) {
  return CgroupLimitOf({"memory", MemoryLimitOfVersion1, MemoryLimitOfVersion2}, root);
}

uint64_t CgroupCores(const std::string& root) {
  return CgroupLimitOf({"cpu", CoreLimitOfVersion1, CoreLimitOfVersion2}, root);
}

}  // namespace holdfast
