// The part of the disk that a node keeps free, so that workers, deletes, flushes and a restart
// still work when producers have filled the rest.
//
//   kEnough ── less than kWarnAt reserves are free ──▶ kScarce
//   kScarce ── less than the reserve ──▶ kNearlyFull ── a tenth more than it ──▶ kScarce
//   kNearlyFull ── less than half of it, and no room for a log segment ──▶ kExhausted
//   kExhausted ── half as much again ──▶ kNearlyFull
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
  enum class Verdict : uint8_t { kEnough, kScarce, kNearlyFull, kExhausted };
  static constexpr uint64_t kWarnAt = 3;

  // The reserve for `wanted` (--min-free-bytes) on a disk of this size. 0 stands for a twentieth of
  // the disk, but 128 MiB to 1 GiB.
  static uint64_t BytesFor(uint64_t wanted, uint64_t disk_bytes);

  explicit DiskReserve(uint64_t wanted) : wanted_(wanted) {}

  Verdict Judge(const DiskSpace& space);
  Verdict verdict() const { return verdict_; }
  bool is_full() const { return verdict_ >= Verdict::kNearlyFull; }
  // With less free space, the next verdict is at least kNearlyFull. A node reports this as its
  // reserve, so that all nodes agree on when it has room again. 0 before the first verdict.
  uint64_t full_below_bytes() const { return is_full() ? reserve_ + reserve_ / 10 : reserve_; }
  // What was judged last, for people: "90 MiB of its disk are free, and it reserves 128 MiB".
  const std::string& text() const { return text_; }

 private:
  const uint64_t wanted_;
  uint64_t reserve_ = 0;
  Verdict verdict_ = Verdict::kEnough;
  std::string text_;
};

// A warning about a member whose disk is nearly full or soon will be; "": neither. `view` has the
// statuses of all members and shards, which decide whether jobs are refused.
std::string DiskWarning(const v1::Member& member, const v1::ClusterView& view);

// Whether the member is below its reserve.
bool IsDiskFull(const v1::NodeStatus& status);
// Whether the member has less than DiskReserve::kWarnAt reserves free.
bool IsDiskScarce(const v1::NodeStatus& status);

}  // namespace holdfast

#endif  // HOLDFAST_SERVER_CLUSTER_DATA_DIR_DISK_RESERVE_H_
