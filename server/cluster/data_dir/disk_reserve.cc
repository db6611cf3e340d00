#include "server/cluster/data_dir/disk_reserve.h"

#include <algorithm>

#include "absl/strings/str_cat.h"

namespace holdfast {
namespace {

constexpr uint64_t kMiB = 1 << 20;

std::string Text(uint64_t free_bytes, uint64_t reserve) {
  return absl::StrCat(free_bytes / kMiB, " MiB of its disk are free, and it reserves ",
                      reserve / kMiB, " MiB (--min-free-bytes)");
}

}  // namespace

uint64_t DiskReserve::BytesFor(uint64_t wanted, uint64_t disk_bytes) {
  return wanted != 0 ? wanted : std::clamp(disk_bytes / 20, 128 * kMiB, 1024 * kMiB);
}

DiskReserve::Verdict DiskReserve::Judge(const DiskSpace& space) {
  const uint64_t reserve = BytesFor(wanted_, space.total_bytes);
  // What a flush frees is soon used again: without a margin, producers would be let in and refused
  // in turns.
  const uint64_t refuse_below = verdict_ == Verdict::kRefuseJobs ? reserve + reserve / 10 : reserve;
  if (space.free_bytes < refuse_below) {
    verdict_ = Verdict::kRefuseJobs;
  } else {
    verdict_ = space.free_bytes < kWarnAt * reserve ? Verdict::kScarce : Verdict::kEnough;
  }
  text_ = Text(space.free_bytes, reserve);
  return verdict_;
}

bool IsDiskFull(const v1::NodeStatus& status) {
  return status.disk_free_bytes() < status.disk_reserve_bytes();
}

std::string DiskWarning(const v1::Member& member) {
  const v1::NodeStatus& status = member.status();
  if (status.disk_free_bytes() >= DiskReserve::kWarnAt * status.disk_reserve_bytes()) return "";
  return absl::StrCat("node ", member.node_id(),
                      IsDiskFull(status) ? " refuses new jobs: " : " will soon refuse new jobs: ",
                      Text(status.disk_free_bytes(), status.disk_reserve_bytes()));
}

}  // namespace holdfast
