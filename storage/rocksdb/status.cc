#include "storage/rocksdb/status.h"

#include <cerrno>
#include <cstring>
#include <string>

#include "absl/strings/match.h"
#include "absl/strings/str_cat.h"
#include "base/disk_full.h"
#include "base/mutant.h"

namespace holdfast {
namespace {

bool Says(const rocksdb::Status& status, int error) {
  return absl::StrContains(status.ToString(), std::strerror(error));
}

absl::StatusCode CodeOf(const rocksdb::Status& status) {
  if (status.IsNoSpace() || status.subcode() == rocksdb::Status::kSpaceLimit ||
      Says(status, ENOSPC) || Says(status, EDQUOT)) {
    return absl::StatusCode::kResourceExhausted;
  }
  if (status.IsCorruption() || status.IsPathNotFound() || status.IsNotFound() ||
      Says(status, ENOENT)) {
    return absl::StatusCode::kDataLoss;
  }
  // RocksDB's text says which call failed. A failed write or sync damages nothing.
  const bool is_unreadable =
      Says(status, EIO) && (absl::StrContains(status.ToString(), "While pread") ||
                            absl::StrContains(status.ToString(), "While reading"));
  if (is_unreadable && !MutantIs(Mutant::kReadErrorIsHarmless)) return absl::StatusCode::kDataLoss;
  if (Says(status, EROFS)) return absl::StatusCode::kUnavailable;
  if (status.IsIOError() && absl::StrContains(status.ToString(), "lock")) {
    return absl::StatusCode::kFailedPrecondition;
  }
  if (status.IsInvalidArgument()) return absl::StatusCode::kDataLoss;
  return absl::StatusCode::kInternal;
}

absl::Status MakeStatus(absl::StatusCode code, const std::string& message) {
  const bool is_full = code == absl::StatusCode::kResourceExhausted;
  return is_full ? DiskFullError(message) : absl::Status(code, message);
}

}  // namespace

absl::Status FromRocksDb(const rocksdb::Status& status, const std::string& what) {
  if (status.ok()) return absl::OkStatus();
  return MakeStatus(CodeOf(status), absl::StrCat("could not ", what, ": ", status.ToString()));
}

absl::Status FromErrno(int error, const std::string& what, const std::string& path) {
  absl::StatusCode code = absl::StatusCode::kInternal;
  if (error == ENOSPC || error == EDQUOT) code = absl::StatusCode::kResourceExhausted;
  if (error == EROFS) code = absl::StatusCode::kUnavailable;
  return MakeStatus(code, absl::StrCat("could not ", what, ": ", path, ": ", std::strerror(error)));
}

}  // namespace holdfast
