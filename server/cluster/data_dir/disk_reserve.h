// The part of the disk that a node keeps free, so that workers, deletes, flushes and a restart
// still work when producers have filled the rest.
//
//   kEnough ── less than kWarnAt reserves are free ──▶ kScarce
//   kScarce ── less than the reserve ──▶ kRefuseJobs ── a tenth more than it ──▶ kScarce
//
// Thread-safety: thread-compatible.

#ifndef HOLDFAST_SERVER_CLUSTER_DATA_DIR_DISK_RESERVE_H_
#define HOLDFAST_SERVER_CLUSTER_DATA_DIR_DISK_RESERVE_H_

#include <cstdint>
#include <string>

#include "base/disk_space.h"
#include "proto/holdfast/v1/admin.pb.h"

namespace holdfast {

class DiskReserve {
 public:
  enum class Verdict : uint8_t { kEnough, kScarce, kRefuseJobs };
  static constexpr uint64_t kWarnAt = 3;

  // The reserve for `wanted` (--min-free-bytes) on a disk of this size. 0 stands for a twentieth of
  // the disk, but 128 MiB to 1 GiB.
  static uint64_t BytesFor(uint64_t wanted, uint64_t disk_bytes);

  explicit DiskReserve(uint64_t wanted) : wanted_(wanted) {}

  Verdict Judge(const DiskSpace& space);
  Verdict verdict() const { return verdict_; }
  // What was judged last, for people: "90 MiB of its disk are free, and it keeps 128 MiB".
  const std::string& text() const { return text_; }

 private:
  const uint64_t wanted_;
  Verdict verdict_ = Verdict::kEnough;
  std::string text_;
};

// Whether a member refuses new jobs, or soon will, as "node 3 refuses new jobs: ..."; "": neither.
std::string DiskWarning(const v1::Member& member);

// Whether `member` is below its reserve.
bool IsDiskFull(const v1::NodeStatus& status);

}  // namespace holdfast

#endif  // HOLDFAST_SERVER_CLUSTER_DATA_DIR_DISK_RESERVE_H_
